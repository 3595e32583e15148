#include "storage/setup/bucket_variables.hpp"

#include "storage/s3/location.hpp"

namespace signet {

storage::s3::variables bucket_variables(const s3_settings& settings, storage::s3::variables out) {
  const auto set = [&](const char* name, const std::string& to) {
    if (!to.empty())
      out[name] = to;
  };
  set("AWS_ENDPOINT_URL_S3", settings.endpoint);
  set("AWS_REGION", settings.region);
  set("AWS_SHARED_CREDENTIALS_FILE", settings.credentials_file);
  set("AWS_CONFIG_FILE", settings.credentials_file);
  set("SIGNET_S3_ADDRESSING", settings.addressing);
  // A credential_process inherits these variables, and must not apply the next two to its own requests.
  set("SIGNET_S3_PROFILE", settings.profile);
  set("SIGNET_S3_CA_FILE", settings.ca_file);
  set("AWS_MAX_ATTEMPTS", settings.max_attempts != 0 ? std::to_string(settings.max_attempts) : "");
  if (!settings.credentials_file.empty())
    out.erase("AWS_ACCESS_KEY_ID");
  return out;
}

void check_bucket_settings(const node_settings& settings, std::vector<std::string>& problems) {
  if (const auto& style = settings.s3.addressing; !style.empty() && style != "path" && style != "virtual")
    problems.push_back("s3.addressing must be path, virtual or empty, not \"" + style + "\"");
  if (const auto& url = settings.files.location; !url.empty())
    if (const auto where = storage::s3::parse_location(url); !where)
      problems.push_back("files.location: " + where.error().context);
  const auto& backup = settings.backup;
  if (backup.location.empty())
    return;
  if (const auto where = storage::s3::parse_location(backup.location); !where && !backup.location.starts_with('/'))
    problems.push_back("backup.location: " + where.error().context +
                       (storage::s3::is_location(backup.location) ? "" : ", or as the absolute path of a directory"));
  if (backup.passphrase_file.empty() && settings.storage.key_file.empty())
    problems.emplace_back("backup.location needs backup.passphrase_file, because scheduled backups are encrypted");
  if (backup.passphrase_file == "-" || settings.storage.key_file == "-")
    problems.emplace_back("a scheduled backup cannot prompt for a passphrase; backup.passphrase_file and "
                          "storage.key_file must name files");
}

} // namespace signet
