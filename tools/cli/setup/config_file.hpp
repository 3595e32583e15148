#pragma once
// cluster.conf and the files that it names, as the commands for set-up and restore write them.

#include "storage/s3/access.hpp"
#include "storage/setup/settings.hpp"

namespace signet::cli {

/// As a string of TOML.
std::string quoted_setting(const std::string& text);
/// Sets one key, and keeps all other lines. It adds the section if no line begins it.
std::string with_setting(const std::string& config, const std::string& section, const std::string& key,
                         const std::string& content);
result<std::string> with_link_key(const std::string& config, const std::string& node, const public_key& key);

/// The cluster.id in this file. Empty if there is none, or no file.
std::string cluster_of_config(const std::filesystem::path& file);
/// Fails if the file describes another cluster, or might because it cannot be read.
status check_config_replaceable(const std::filesystem::path& file, const std::string& cluster);
/// Atomic. A file without a cluster.id, such as that of the package, is kept as FILE.orig.
status write_config(const std::filesystem::path& file, const std::string& text);
/// It replaces no file. already_exists: the file has other contents.
status write_node_secret(const std::filesystem::path& file, bytes_view content);
/// Unless the file exists, stores the credentials of this command for the node. It refuses temporary ones.
status write_credentials(const std::filesystem::path& file, const storage::s3::access& from,
                         const std::string& profile = {});
/// Copies the certificates that `from` trusts, if it names any, so that the node can read them.
status copy_authority(const std::filesystem::path& file, const storage::s3::access& from);
/// If root has written a secret, lets the group of the service read it.
status share_with_service(const std::filesystem::path& file);
/// If root has created a data directory below another user's directory, gives it to that user.
status hand_over_data(const std::filesystem::path& data);

} // namespace signet::cli
