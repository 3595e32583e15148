#pragma once
// Keeps the accounts, keys and names of a replicated home equal to those in the cluster. The cluster's version wins,
// and a file that only this home has is uploaded. All processes of a home share its index, under a lock.

#include "gateway/replication/mirror_index.hpp"
#include "gateway/replication/row_codec.hpp"

namespace signet::gateway {

/// One thread at a time. Its functions block. The references must outlive it.
class home_mirror {
public:
  home_mirror(gateway_home home, state_link& link, const row_codec& codec);

  status pull();
  /// Uploads the files of these accounts that have changed here, or those of all.
  status push(const std::optional<std::set<std::string>>& names = {});
  /// Stores the accounts with their identities, and adds or replaces these names.
  /// version_conflict: somebody else has changed one of the accounts since pull().
  status save(std::span<const account_config_ptr> accounts, const std::map<std::string, permalink>& names);

  /// The last edit that the home has.
  std::uint64_t edited() const { return index_.edited; }
  const mirror_index& index() const { return index_; }

private:
  using edit_plan = std::function<result<std::vector<file_changes>>(home_comparison&)>;
  struct download;

  std::filesystem::path index_file() const { return home_.directory() / "mirror.json"; }
  result<client_core::home::lock> lock();
  status save_index();
  status follow_cluster();
  result<download> fetch(const admin::gateway_status& now, bool is_new_origin) const;
  status write_files(const download& from) const;
  status delete_files(const download& from) const;
  status edit(const edit_plan& plan);
  status write_edits(const std::vector<file_changes>& groups);

  const gateway_home home_;
  state_link& link_;
  const row_codec& codec_;
  mirror_index index_;
  std::filesystem::file_time_type index_time_{};
  std::map<std::string, mirrored_file> pulled_; // as of the last pull()
};

} // namespace signet::gateway
