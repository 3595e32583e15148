// many_identities NODE COUNT: COUNT identities on one thread. Each sends a private batch to the next one, and receives
// and acknowledges that of the one before.

#include <iostream>
#include <iterator>
#include <signet/client.hpp>
#include <sys/resource.h>

namespace {

using namespace signet::clients;

constexpr std::size_t batch_size = 5;

void require(bool condition, const std::string& what) {
  if (!condition)
    throw std::runtime_error{"expected: " + what};
}

std::string body_of(std::size_t sender, std::size_t number) {
  return std::to_string(sender) + "/" + std::to_string(number);
}

void raise_open_file_limit() {
  rlimit limit{};
  require(::getrlimit(RLIMIT_NOFILE, &limit) == 0, "a limit of open files");
  limit.rlim_cur = limit.rlim_max;
  require(::setrlimit(RLIMIT_NOFILE, &limit) == 0, "to raise the limit of open files");
}

void send_batches(std::vector<client>& clients) {
  for (std::size_t i = 0; i < clients.size(); ++i) {
    std::vector<outgoing> batch;
    for (std::size_t number = 0; number < batch_size; ++number)
      batch.push_back({.body = body_of(i, number)});
    for (const auto& each : clients[i].send_batch(clients[(i + 1) % clients.size()].id(), batch))
      require(each.status == send_status::accepted, "an accepted message, not: " + each.reason);
  }
}

/// Returns how many messages were acknowledged.
std::size_t receive_batches(std::vector<client>& clients) {
  std::vector<client*> all;
  for (auto& each : clients)
    all.push_back(&each);
  std::vector<std::size_t> received(clients.size());
  std::size_t total = 0;
  while (total < clients.size() * batch_size) {
    const auto ready = client::wait(all, std::chrono::seconds{60});
    require(!ready.empty(), "more messages");
    for (auto* each : ready) {
      const auto index = static_cast<std::size_t>(each - clients.data());
      const auto sender = (index + clients.size() - 1) % clients.size();
      const auto messages = each->receive({});
      for (const auto& message : messages) {
        require(message.is_private && message.author == clients[sender].id(), "a private message of the sender");
        require(message.body == body_of(sender, received[index]++), "each message once and in order");
      }
      if (!messages.empty())
        each->acknowledge(messages.back());
      total += messages.size();
    }
  }
  return total;
}

} // namespace

int main(int argc, char** argv) {
  if (argc != 3)
    return 2;
  raise_open_file_limit();
  std::vector<client> clients;
  for (std::size_t i = 0; i < std::stoul(argv[2]); ++i)
    clients.emplace_back(options{.name = "device" + std::to_string(i), .nodes = {argv[1]}});
  send_batches(clients);
  const auto acknowledged = receive_batches(clients);
  const auto threads = std::distance(std::filesystem::directory_iterator{"/proc/self/task"}, {});
  std::cout << clients.size() << " identities, " << acknowledged << " messages acknowledged, " << threads
            << " thread\n";
}
