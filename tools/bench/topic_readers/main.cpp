// The subscribers of tools/bench/topics: libmosquitto clients with MQTT 3.1.1, QoS 1 and persistent sessions.
//
//   topic_readers PORT FILTER CLIENT_ID_PREFIX
//
// Standard input has a line "USER PASSWORD" for each connection. It prints "ready" when all are subscribed, and one
// JSON object when messages have come and then none for three seconds.
#include <mosquitto.h>
#include <poll.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

using steady = std::chrono::steady_clock;

struct tally {
  std::size_t subscribed = 0, delivered = 0;
  steady::time_point first, last;
};

void require(int code, const std::string& action) {
  if (code != MOSQ_ERR_SUCCESS)
    throw std::runtime_error{"cannot " + action + ": " + mosquitto_strerror(code)};
}

void count_message(mosquitto*, void* data, const mosquitto_message*) {
  auto& seen = *static_cast<tally*>(data);
  seen.last = steady::now();
  if (seen.delivered++ == 0)
    seen.first = seen.last;
}

void count_subscription(mosquitto*, void* data, int, int, const int*) { ++static_cast<tally*>(data)->subscribed; }

/// False: nothing has come in time.
bool serve(const std::vector<mosquitto*>& clients, int timeout_ms) {
  std::vector<pollfd> sockets;
  for (auto* const each : clients)
    sockets.push_back(
        {mosquitto_socket(each), static_cast<short>(mosquitto_want_write(each) ? POLLIN | POLLOUT : POLLIN), 0});
  if (poll(sockets.data(), sockets.size(), timeout_ms) <= 0)
    return false;
  for (std::size_t at = 0; at < clients.size(); ++at) {
    if ((sockets[at].revents & ~POLLOUT) != 0)
      require(mosquitto_loop_read(clients[at], 1), "read");
    if ((sockets[at].revents & POLLOUT) != 0)
      require(mosquitto_loop_write(clients[at], 1), "write");
  }
  return true;
}

void read_topics(int port, const std::string& filter, const std::string& prefix) {
  constexpr int no_keep_alive_s = 3'600, patience_ms = 60'000, silence_ms = 3'000;
  tally seen;
  std::vector<mosquitto*> clients;
  for (std::string user, password; std::cin >> user >> password;) {
    auto* const added =
        clients.emplace_back(mosquitto_new((prefix + std::to_string(clients.size())).c_str(), false, &seen));
    require(mosquitto_username_pw_set(added, user.c_str(), password.c_str()), "set the login");
    require(mosquitto_int_option(added, MOSQ_OPT_TCP_NODELAY, 1), "set TCP_NODELAY");
    mosquitto_message_callback_set(added, count_message);
    mosquitto_subscribe_callback_set(added, count_subscription);
    require(mosquitto_connect(added, "127.0.0.1", port, no_keep_alive_s), "connect");
    require(mosquitto_loop(added, patience_ms, 1), "log in");
    require(mosquitto_subscribe(added, nullptr, filter.c_str(), 1), "subscribe");
    while (seen.subscribed < clients.size())
      require(mosquitto_loop(added, patience_ms, 1), "subscribe");
  }
  std::cout << "ready" << std::endl;
  for (bool is_active = true; is_active;)
    is_active = serve(clients, seen.delivered == 0 ? patience_ms : silence_ms);
  std::cout << R"({"delivered":)" << seen.delivered << R"(,"seconds":)"
            << std::chrono::duration<double>{seen.last - seen.first}.count() << "}\n";
  std::ranges::for_each(clients, mosquitto_destroy);
}

} // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> words{argv + 1, argv + argc};
  if (words.size() != 3)
    throw std::runtime_error{"expected the arguments PORT FILTER CLIENT_ID_PREFIX"};
  require(mosquitto_lib_init(), "initialize libmosquitto");
  read_topics(std::stoi(words[0]), words[1], words[2]);
  return 0;
} catch (const std::exception& problem) {
  std::cerr << "topic_readers: " << problem.what() << "\n";
  return 1;
}
