#pragma once
// The identity home: where a person's identities live on this machine (--home, SIGNET_HOME, default ~/.signet).
//
//   HOME/identities/NAME/v1, v2…        published versions (serialised IdentityVersion)
//   HOME/identities/NAME/*.seed         keys: update-K, sign-K, encrypt-K for the version K that brought them; 0600
//   HOME/identities/NAME/lanes/C-R      lane of this device in cluster C to recipient R (lane_codec.hpp)
//   HOME/contacts/PERMALINK/v1…         identities of others, checked when they were fetched
//   HOME/aliases.json                   names given to permalinks of others
//   HOME/clusters.json                  URL → cluster id and node key, pinned at first use
//
// Nothing is overwritten: keys are new files, lanes are replaced whole (temporary file, fsync, rename, fsync).

#include "messages/envelope/batch.hpp"
#include "messages/envelope/identity.hpp"
#include "messages/envelope/reader.hpp"
#include "messages/util/bounded_input.hpp"

#include <filesystem>
#include <map>

namespace signet::client_core {

struct own_identity {
  std::string name;
  std::filesystem::path directory;
  std::vector<identity_version> versions;  ///< oldest first
  const identity_version& newest() const { return versions.back(); }
  permalink who() const { return versions.front().permalink(); }
};

struct pinned_node {
  cluster_id cluster;
  public_key node_key;
};

/// Messages of a lane that are signed and not known to be accepted, and where the lane stands.
struct lane_file {
  lane_tail tail;                  ///< of the last message signed
  struct pending {
    lane_number n{};
    signet::link link;
    bytes body;
    log_index index{};  ///< at which a node has accepted it
    std::string tag{};  ///< see unsigned_message::tag
  };
  std::vector<pending> waiting;    ///< oldest first, dense, ending at the tail
  /// The newest messages before those. A node has said that it took them, which is no proof: if one does not have them, they are
  /// sent again. At most taken_max, of taken_bytes_max.
  std::vector<pending> taken;
  /// The newest messages that a node refused, whose numbers are free again. If one turns out to be in use, they were accepted.
  std::vector<pending> refused;
  /// To whom the newest private messages were encrypted. Those that were signed together share a key, which must never encrypt two contents
  /// for one place in the lane. A message that gets another number therefore gets a new key for these readers.
  /// Stored data: empty in the lanes of 0.4.0 and earlier, where each message has a key of its own.
  std::vector<encryption_key> readers{};
  static constexpr std::size_t taken_max = 256, taken_bytes_max = 1 << 20;
  /// The first `count` of `waiting` were taken.
  void take(std::size_t count);
  /// Puts the messages from number n on back in front of `waiting`. How many; 0: it is not here any more.
  std::size_t take_back(lane_number n);
  /// The last `count` of `waiting` were refused: the lane ends before them.
  void refuse(std::size_t count);
};

class home {
public:
  explicit home(std::filesystem::path directory) : directory_{std::move(directory)} {}
  /// --home, else SIGNET_HOME, else ~/.signet.
  static home find(const std::string& flag);
  const std::filesystem::path& directory() const { return directory_; }
  /// Treats the other identities of this home as contacts. Otherwise each lookup by permalink reads and verifies all of them.
  void restrict_to(std::string name) { only_identity_ = std::move(name); }

  /// New keys and a first version. already_exists: nothing is touched.
  result<own_identity> make_identity(const std::string& name) const;
  /// New update, sign and encryption keys; the version is written, and the caller publishes it.
  result<own_identity> rotate(const own_identity& from) const;
  /// Throws away the newest version and its keys: the node refused it.
  status forget_newest(const own_identity& from) const;
  result<own_identity> load(const std::string& name) const;
  std::vector<std::string> names() const;
  /// The key of this purpose that the newest version holds, or an older one of `whose`.
  result<signing_key> load_key(const own_identity& whose, key_purpose purpose) const;
  result<signing_key> load_key(const own_identity& whose, const identity_version& of, key_purpose purpose) const;
  /// Signed messages of this device in any lane whose receipt was not seen.
  std::size_t count_waiting(const own_identity& whose, const public_key& device) const;

  /// A permalink in hex, the name of an identity here, or the name of a contact.
  result<permalink> resolve(const std::string& who) const;
  /// Calls somebody else by a name. configuration: not a name, or the name of an own identity.
  status set_alias(const std::string& name, const permalink& who) const;
  /// The same for many names, with one write.
  status set_aliases(const std::map<std::string, permalink>& added) const;
  status remove_alias(const std::string& name) const;
  /// It fails if their file exists and cannot be read.
  result<std::map<std::string, permalink>> read_aliases() const;
  /// For showing names: none after a failure.
  std::map<std::string, permalink> aliases() const { return read_aliases().value_or(std::map<std::string, permalink>{}); }
  /// For people: the name, if this home knows one, else the permalink.
  std::string name_of(const permalink& who) const;

  /// Checks the chain, then keeps it. An older chain than the one here is refused (version_conflict).
  status save_contact(const permalink& who, std::span<const bytes> chain) const;
  /// Own identities too. not_found.
  result<std::vector<identity_version>> load_chain(const permalink& who) const;
  /// Whether this version of the identity is stored. It is not read or checked.
  bool has_version(const permalink& who, std::size_t number) const;

  std::optional<pinned_node> find_pin(const std::string& url) const;
  /// All nodes that an identity of this home has logged in to.
  std::vector<pinned_node> pins() const;
  /// configuration: another node, or another cluster, was pinned under this URL. Says what to do.
  /// `vouched`: by the one known there, whose place it takes.
  status pin(const std::string& url, const pinned_node& node, bool vouched = false) const;

  /// Remembers the URLs that a node has given for the members of its cluster. A new one is pinned to that node, so that
  /// its own key needs a voucher.
  status note_members(const pinned_node& told_by, const std::vector<std::string>& urls) const;
  std::vector<std::string> member_urls(const cluster_id& cluster) const;

  /// Lanes belong to the device key, so a rotated identity starts new ones.
  result<lane_file> load_lane(const own_identity& whose, const public_key& device, const cluster_id& cluster,
                              const permalink& recipient) const;
  status save_lane(const own_identity& whose, const public_key& device, const cluster_id& cluster,
                   const permalink& recipient, const lane_file& lane) const;
  /// The recipients to which this device has a lane in this cluster.
  result<std::vector<permalink>> lane_recipients(const own_identity& whose, const public_key& device, const cluster_id& cluster) const;
  /// One process at a time works on an identity's lanes. Held until destroyed.
  class lock {
  public:
    explicit lock(int descriptor) : descriptor_{descriptor} {}
    lock(lock&& from) noexcept : descriptor_{std::exchange(from.descriptor_, -1)} {}
    ~lock();

  private:
    int descriptor_;
  };
  result<lock> lock_lanes(const own_identity& whose) const;
  /// Locks a directory that exists. It does not block its thread, on which the holder of the lock may run too.
  static result<lock> lock_briefly(const std::filesystem::path& path);
  static result<lock> lock_file(const std::filesystem::path& file);

private:
  /// For reading this file and writing it back. Fails if that would lose entries that cannot be read.
  result<lock> lock_json_file(const std::string& name) const;
  std::filesystem::path identity_directory(const std::string& name) const { return directory_ / "identities" / name; }
  std::string look_for_name(const permalink& who) const;

  std::filesystem::path directory_;
  std::optional<std::string> only_identity_;
  mutable std::map<permalink, std::string> names_found_;  // looking reads and verifies every identity of this home
};

/// Fails if root would write below this path of another user, who could not read the new files.
status check_same_user(const std::filesystem::path& path);
/// Whole files: temporary file, fsync, rename, fsync of the directory.
status write_file(const std::filesystem::path& file, bytes_view content, bool replace);
/// Like read_file, for text that a person has saved, without a byte order mark. configuration: it is not UTF-8.
result<bytes> read_saved_text(const std::filesystem::path& file, std::size_t bytes_max);

} // namespace signet::client_core
