#pragma once
// Simulated users: their identities, sessions, messages and inboxes.

#include "messages/entries/actor_request.hpp"
#include "tools/cli/world/simulated_node.hpp"

namespace signet::world {

struct person_identity {
  permalink id;
  public_key device;
  bytes first_version;
};
/// The same in every environment.
const person_identity& identity_of_person(const std::string& name);

class person {
public:
  /// Publishes the identity.
  person(simulated_node& node, std::string name);

  const permalink& id() const { return identity_.id; }

  /// Needs only the content of the draft. Returns the link of the message.
  link send(const hosted_bot& to, message_draft draft);
  void send_file(const hosted_bot& to, const std::string& name, bytes content);
  /// Throws failure if the bot has not opened that type to this person.
  void request(const hosted_bot& to, const actor_request& request);
  /// Lets the bots finish. Throws failure if the callback has expired or was used.
  void use_callback(const hosted_bot& usual, std::string_view url, std::string body);
  /// The number of devices changes by this.
  void connect(int change);
  void erase();

  /// What this bot has sent and the test has not taken, oldest first.
  std::deque<json>& inbox(const hosted_bot& from);

private:
  link send_request(const hosted_bot& to, const actor_request& request);

  simulated_node& node_;
  std::string name_;
  const person_identity& identity_;
  int devices_ = 0;
  bool is_erased_ = false;
  inbox_position read_up_to_{};
  std::map<permalink, std::deque<json>> inboxes_;
};

} // namespace signet::world
