#pragma once
// What a home knows of the files that the cluster stores for it (mirror.json), and how its own files differ from them.
//
// A path is relative to HOME/gateway. Two kinds are no files: names/NAME, whose owner is the identity that it names,
// and `guard`, which every edit replaces, so that edits exclude each other.

#include "gateway/accounts/gateway_home.hpp"

namespace signet::gateway {

inline constexpr std::string_view guard_path = "guard", names_prefix = "names/";

struct mirrored_file {
  std::string owner{}, hash{};
  std::uint64_t index = 0; ///< of the entry that wrote it
  SIGNET_JSON_FIELDS(owner, hash, index)
};

struct mirror_index {
  std::string origin{};     ///< the gateway's key, the cluster and its last restore
  std::uint64_t edited = 0; ///< see storage::gateway_lease_row
  std::map<std::string, mirrored_file> files{};
  SIGNET_JSON_FIELDS(origin, edited, files)

  /// 0: there is no such file.
  std::uint64_t index_of(const std::string& path) const;
};

/// Without content, the file is erased.
struct file_change {
  std::string path;
  permalink owner;
  std::optional<bytes> content{};
};
/// They take effect together.
using file_changes = std::vector<file_change>;

std::string hash_of_file(bytes_view content);
std::string account_path(const std::string& name);
/// The account to which a path belongs. Empty: it is no file of a home.
std::string account_of_path(const std::string& path);

/// Compares the files of a home with an index.
class home_comparison {
public:
  static result<home_comparison> begin(const gateway_home& home, const mirror_index& index);

  /// Of the accounts that exist or were removed, here or in the cluster.
  result<std::set<std::string>> account_names() const;
  /// `saved` stands for the account's file. It may be null.
  result<file_changes> find_changes(const std::string& name, const account_config* saved);

  /// Files of the cluster that this home has lost for no known reason.
  std::vector<std::string> missing;

private:
  home_comparison(const gateway_home& home, const mirror_index& index) : home_{home}, index_{index} {}
  result<std::map<std::string, bytes>> read_files(const std::string& name, const account_config* saved) const;
  bool is_deleted_on_purpose(const std::string& name, const std::string& path) const;

  const gateway_home& home_;
  const mirror_index& index_;
  std::multimap<std::string, std::string> removals_; // name → path
};

} // namespace signet::gateway
