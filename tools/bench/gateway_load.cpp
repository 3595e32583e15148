// The load of tools/bench/gateway: libmosquitto clients that publish with MQTT 3.1.1 and QoS 1 to a loopback port.
//
//   gateway_load PORT SECONDS IN_FLIGHT PAYLOAD_BYTES TOPIC...
//
// The messages go to the topics in turn.
// Standard input has a line "USER PASSWORD" for each connection. The result is one JSON object on standard output.
#include <mosquitto.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <deque>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <unordered_map>
#include <vector>

namespace {

using steady = std::chrono::steady_clock;
using seconds = std::chrono::duration<double>;

struct workload {
  int port;
  std::vector<std::string> topics;
  seconds duration;
  std::size_t in_flight;
  std::string payload;
};

void require(int code, const std::string& action) {
  if (code != MOSQ_ERR_SUCCESS)
    throw std::runtime_error{"cannot " + action + ": " + mosquitto_strerror(code)};
}

class publisher {
public:
  publisher(const workload& load, const std::string& user, const std::string& password, std::vector<seconds>& latencies)
      : load_{load}, latencies_{latencies}, client_{mosquitto_new(nullptr, true, this), mosquitto_destroy} {
    require(mosquitto_username_pw_set(client_.get(), user.c_str(), password.c_str()), "set the login");
    require(mosquitto_int_option(client_.get(), MOSQ_OPT_TCP_NODELAY, 1), "set TCP_NODELAY");
    require(mosquitto_int_option(client_.get(), MOSQ_OPT_SEND_MAXIMUM, static_cast<int>(load.in_flight)),
            "set the window");
    mosquitto_publish_callback_set(
        client_.get(), [](mosquitto*, void* self, int id) { static_cast<publisher*>(self)->take_puback(id); });
    constexpr int no_keep_alive_s = 3'600;
    require(mosquitto_connect(client_.get(), "127.0.0.1", load.port, no_keep_alive_s), "connect");
    constexpr int connack_timeout_ms = 30'000;
    require(mosquitto_loop(client_.get(), connack_timeout_ms, 1), "log in");
  }
  publisher(const publisher&) = delete;
  publisher& operator=(const publisher&) = delete;
  ~publisher() { mosquitto_disconnect(client_.get()); }

  void fill_window(std::size_t size) {
    if (sent_at_.size() >= size)
      return;
    set_corked(true);
    while (sent_at_.size() < size) {
      const auto now = steady::now();
      static std::size_t turn = 0;
      const auto& topic = load_.topics[turn++ % load_.topics.size()];
      int id = 0;
      require(mosquitto_publish(client_.get(), &id, topic.c_str(), static_cast<int>(load_.payload.size()),
                                load_.payload.data(), 1, false),
              "publish");
      sent_at_[id] = now;
    }
    set_corked(false);
  }

  pollfd poll_request() const {
    const short events = mosquitto_want_write(client_.get()) ? POLLIN | POLLOUT : POLLIN;
    return {mosquitto_socket(client_.get()), events, 0};
  }

  void handle(short events) {
    if ((events & ~POLLOUT) != 0)
      require(mosquitto_loop_read(client_.get(), 1), "read");
    if ((events & POLLOUT) != 0)
      require(mosquitto_loop_write(client_.get(), 1), "write");
  }

  bool is_idle() const { return sent_at_.empty(); }

private:
  /// With a TCP segment for each publish, the generator would use more CPU time than mosquitto, and limit its rate.
  void set_corked(int is_corked) const {
    if (setsockopt(mosquitto_socket(client_.get()), IPPROTO_TCP, TCP_CORK, &is_corked, sizeof is_corked) != 0)
      require(MOSQ_ERR_ERRNO, "set TCP_CORK");
  }

  void take_puback(int id) { latencies_.emplace_back(steady::now() - sent_at_.extract(id).mapped()); }

  const workload& load_;
  std::vector<seconds>& latencies_;
  std::unique_ptr<mosquitto, void (*)(mosquitto*)> client_;
  std::unordered_map<int, steady::time_point> sent_at_;
};

/// Keeps the windows full for the duration, and returns when every publish is acknowledged.
void publish(std::deque<publisher>& publishers, std::size_t window, seconds duration) {
  constexpr int silence_max_ms = 60'000;
  const auto end = steady::now() + duration;
  for (auto& each : publishers)
    each.fill_window(window);
  std::vector<pollfd> sockets(publishers.size());
  while (!std::ranges::all_of(publishers, &publisher::is_idle)) {
    std::ranges::transform(publishers, sockets.begin(), &publisher::poll_request);
    if (poll(sockets.data(), sockets.size(), silence_max_ms) <= 0)
      throw std::runtime_error{"no PUBACK has arrived for a minute"};
    for (std::size_t at = 0; at < sockets.size(); ++at) {
      publishers[at].handle(sockets[at].revents);
      if (steady::now() < end)
        publishers[at].fill_window(window);
    }
  }
}

void measure(const workload& load) {
  std::vector<seconds> latencies;
  std::deque<publisher> publishers;
  for (std::string user, password; std::cin >> user >> password;)
    publishers.emplace_back(load, user, password, latencies);
  if (publishers.empty())
    throw std::runtime_error{"standard input has no login"};

  // The first message of an account makes the gateway log in at a node, so it is not timed.
  publish(publishers, 1, {});
  latencies.clear();

  const auto began = steady::now();
  const auto cpu_before = std::clock();
  publish(publishers, load.in_flight, load.duration);
  const double took_s = seconds{steady::now() - began}.count();
  const double cpu_s = static_cast<double>(std::clock() - cpu_before) / CLOCKS_PER_SEC;

  std::ranges::sort(latencies);
  const auto percentile_ms = [&](std::size_t percent) {
    return 1'000 * latencies[latencies.size() * percent / 100].count();
  };
  std::cout << R"({"acknowledged":)" << latencies.size() + publishers.size() << R"(,"rate":)"
            << static_cast<double>(latencies.size()) / took_s << R"(,"p50_ms":)" << percentile_ms(50) << R"(,"p99_ms":)"
            << percentile_ms(99) << R"(,"seconds":)" << took_s << R"(,"generator_cores":)" << cpu_s / took_s << "}\n";
}

} // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> words{argv + 1, argv + argc};
  if (words.size() < 5)
    throw std::runtime_error{"expected the arguments PORT SECONDS IN_FLIGHT PAYLOAD_BYTES TOPIC..."};
  require(mosquitto_lib_init(), "initialize libmosquitto");
  measure({std::stoi(words[0]),
           {words.begin() + 4, words.end()},
           seconds{std::stod(words[1])},
           std::stoul(words[2]),
           std::string(std::stoul(words[3]), 'x')});
  return 0;
} catch (const std::exception& problem) {
  std::cerr << "gateway_load: " << problem.what() << "\n";
  return 1;
}
