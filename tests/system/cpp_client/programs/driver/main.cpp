// driver NAME required|off NODE...: one client that runs a command for each line of standard input.
// Each answer is some lines of words, followed by an empty line. The first answer is the identity's permalink.
// The variable CA_FILE names the authority for TLS.

#include <array>
#include <cstdlib>
#include <iostream>
#include <signet/client.hpp>
#include <sstream>

namespace {

using namespace signet::clients;

class driver {
public:
  explicit driver(options settings) : client_{std::move(settings)} { std::cout << client_.id() << "\n"; }

  void run(const std::string& line) {
    std::istringstream words{line};
    std::string command, first, second;
    words >> command >> first;
    if (command == "send") {
      std::vector<outgoing> batch;
      for (std::string body; words >> body;)
        batch.push_back({.body = body});
      print(client_.send_batch(first, batch));
    } else if (command == "attach" && words >> second) {
      print({client_.send(first, {.body = "caption", .file = second})});
    } else if (command == "flush") {
      print(client_.flush());
    } else if (command == "receive" || command == "wait") {
      receive(received_.size() + std::stoul(first), command == "wait");
    } else if (command == "acknowledge") {
      client_.acknowledge(received_.at(std::stoul(first)));
    } else if (command == "download" && words >> second) {
      std::cout << client_.download(received_.at(std::stoul(first)).file.value(), second).string() << "\n";
    } else if (command == "query" && words >> second) {
      std::string text, actor;
      words >> text >> actor;
      std::cout << client_.query(first, second, text, actor) << "\n";
    } else {
      throw std::invalid_argument{"unknown command: " + line};
    }
  }

private:
  static void print(const std::vector<receipt>& receipts) {
    for (const auto& each : receipts) {
      const auto* word = each.status == send_status::accepted ? "accepted"
                         : each.status == send_status::queued ? "queued"
                                                              : "refused";
      std::cout << word << " " << each.link << " " << each.reason << "\n";
    }
  }

  void receive(std::size_t total, bool uses_wait) {
    constexpr std::chrono::seconds timeout{60};
    while (received_.size() < total) {
      if (uses_wait && client::wait(std::array{&client_}, timeout).empty())
        return;
      const auto some = client_.receive(uses_wait ? std::chrono::seconds{} : timeout);
      if (!uses_wait && some.empty())
        return;
      for (const auto& each : some) {
        std::cout << (each.unreadable.empty() ? each.body : each.unreadable) << " "
                  << (each.is_private ? "private " : "clear ") << each.link << " " << each.author << "\n";
        received_.push_back(each);
      }
    }
  }

  client client_;
  std::vector<message> received_;
};

void print_error(const error& problem) { std::cout << "error " << problem.code() << " " << problem.what() << "\n"; }

} // namespace

int main(int argc, char** argv) try {
  if (argc < 4)
    return 2;
  const char* ca_file = std::getenv("CA_FILE");
  driver commands{{.name = argv[1],
                   .nodes = {argv + 3, argv + argc},
                   .ca_file = ca_file ? ca_file : "",
                   .privacy = argv[2] == std::string{"off"} ? privacy_mode::off : privacy_mode::required,
                   .on_warning = [](const std::string& text) { std::cerr << "warning: " << text << "\n"; }}};
  for (std::string line; std::cout << std::endl, std::getline(std::cin, line);) {
    try {
      commands.run(line);
    } catch (const error& problem) {
      print_error(problem);
    }
  }
} catch (const error& problem) {
  print_error(problem);
  std::cout << std::endl;
  return 1;
}
