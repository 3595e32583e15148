#pragma once
// Checks who wrote a message: the signing key must be a sign key of the author's identity, whose chain is checked too.

#include "clients/cpp/client.hpp"
#include "messages/envelope/cutoff.hpp"
#include "messages/envelope/delivery.hpp"

namespace signet::client_core {

enum class authorship : std::uint8_t { verified, unknown_author, foreign_key };

/// The device that signed a message, according to the newest version of its author that the home has seen.
enum class device_status : std::uint8_t {
  not_removed,
  removed,  ///< The message may be older than the removal. A key rotation also removes a device.
  excluded, ///< The cutoff of the removal shows that the message was signed afterwards.
};

class author_verifier {
public:
  /// Without a node, only the identities that the home has stored are known.
  author_verifier(const home& where, client* node) : where_{where}, node_{node} {}

  /// Call it for each delivery. Another connection or process may have stored a removal in the home since the last one.
  void begin_delivery() { up_to_date_.clear(); }
  authorship verify(const delivered_message& message);
  /// Call verify() first.
  device_status status_of_signer(const delivered_message& message);
  /// Why the last lookup got no answer. In that case a negative verdict says nothing about the node or the author.
  const status& last_lookup() const { return last_lookup_; }

private:
  struct known_author {
    std::vector<identity_version> chain;
    std::set<public_key> sign_keys, removed_keys;
    std::map<std::pair<public_key, permalink>, lane_cutoff> cutoffs; // by removed key and recipient
  };
  void fetch_chain(const permalink& who);
  known_author load_author(const permalink& who) const;
  cutoff_reader load_reader(const permalink& who) const;

  const home& where_;
  client* node_;
  std::map<permalink, known_author> known_;
  std::set<permalink> up_to_date_; // compared with the home during this delivery
  status last_lookup_;
};

} // namespace signet::client_core
