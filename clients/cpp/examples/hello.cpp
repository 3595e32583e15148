#include <iostream>
#include <signet/client.hpp>

// hello NODE FILE: Alice sends Bob a private message with a file, and Bob receives both.
int main(int argc, char** argv) {
  using namespace signet::clients;
  if (argc != 3)
    return 2;
  client alice{{.name = "alice", .nodes = {argv[1]}}};
  client bob{{.name = "bob", .nodes = {argv[1]}}};
  const auto sent = alice.send(bob.id(), {.body = "hello", .file = argv[2]});
  if (sent.status != send_status::accepted)
    throw std::runtime_error{sent.reason};
  for (const auto& message : bob.receive(std::chrono::seconds{10})) {
    std::cout << message.body << (message.is_private ? " (private)\n" : "\n");
    if (message.file)
      std::cout << "saved " << bob.download(*message.file, "downloads") << "\n";
    bob.acknowledge(message);
  }
}
