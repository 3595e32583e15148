// signet cluster init
#include "storage/s3/access.hpp"
#include "storage/s3/credentials.hpp"
#include "storage/s3/location.hpp"
#include "storage/setup/founding.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/setup/config_file.hpp"
#include "tools/cli/unlocking.hpp"

#include <fmt/format.h>
#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

namespace fs = std::filesystem;

struct init_flags {
  std::vector<std::string> hosts;
  std::string config, data = "/var/lib/signet", secrets, backup, metrics = "127.0.0.1:9100";

  std::string secret(const char* name) const {
    return (secrets.empty() ? fs::absolute(config).parent_path() : fs::absolute(secrets)) / name;
  }
};

/// [NAME=]HOST[:PORT]
cluster_node node_at(const std::string& host, std::size_t number) {
  const auto equals = host.find('=');
  cluster_node out;
  out.name = equals == host.npos ? "node-" + std::to_string(number) : host.substr(0, equals);
  out.link = host.substr(equals + 1);
  if (std::ranges::count(out.link, ':') > 1 && !out.link.starts_with('['))
    out.link = "[" + out.link + "]";
  if (out.link.ends_with(']') || out.link.find(':') == out.link.npos)
    out.link += ":7000";
  return out;
}

std::string setting_line(const char* key, const std::string& content) {
  return key + (" = " + quoted_setting(content)) + "\n";
}

/// A node does not have the variables of this command.
std::string optional_s3_settings(const init_flags& flags, const storage::s3::access& bucket) {
  std::string out;
  // A file that this command writes has only the default profile.
  if (bucket.profile != "default" && fs::exists(flags.secret("s3-credentials")) &&
      storage::s3::has_credentials(flags.secret("s3-credentials"), bucket.profile))
    out += setting_line("profile", bucket.profile);
  if (!bucket.ca_file.empty())
    out += setting_line("ca_file", flags.secret("s3-ca.pem"));
  if (const auto attempts = storage::s3::process_variables()["AWS_MAX_ATTEMPTS"]; !attempts.empty())
    out += "max_attempts = " + attempts + "\n";
  return out;
}

std::string backup_sections(const init_flags& flags, const std::optional<storage::s3::access>& bucket) {
  if (flags.backup.empty())
    return {};
  auto out = "\n[backup]\n" + setting_line("location", flags.backup) +
             setting_line("passphrase_file", flags.secret("recovery.key")) + "interval_s = 86400\nverify = true\n";
  if (bucket)
    out += "\n[s3]\n" + setting_line("endpoint", bucket->scheme + "://" + bucket->host) +
           setting_line("region", bucket->region) +
           setting_line("addressing", bucket->virtual_hosted ? "virtual" : "path") +
           setting_line("credentials_file", flags.secret("s3-credentials")) + optional_s3_settings(flags, *bucket);
  return out;
}

std::string new_config(const init_flags& flags, const std::optional<storage::s3::access>& bucket) {
  auto out = "# Use the same file on all nodes. `signet config show` lists all other settings.\n[cluster]\n" +
             setting_line("id", new_cluster_id(flags.hosts.size()).hex()) + setting_line("admission", "invitation");
  const std::string any = node_at(flags.hosts.front(), 1).link.starts_with('[') ? "[::]" : "0.0.0.0";
  out += "\n[listen]\n" + setting_line("mqtts", any + ":8883") + setting_line("wss", any + ":8084") +
         setting_line("certificate", flags.secret("tls.crt")) + setting_line("key", flags.secret("tls.key"));
  out += "\n# For unmodified MQTT and HTTP clients. The nodes hold the keys of their accounts.\n[gateway]\n" +
         setting_line("mqtts", any + ":8884") + setting_line("https", any + ":8443");
  out += "\n[admin]\n" + setting_line("listen", flags.metrics) + backup_sections(flags, bucket);
  for (std::size_t i = 0; i < flags.hosts.size(); ++i) {
    const auto node = node_at(flags.hosts[i], i + 1);
    const bool is_bare = !node.name.empty() && std::ranges::all_of(node.name, [](unsigned char c) {
      return std::isalnum(c) != 0 || c == '-' || c == '_';
    });
    out += fmt::format("\n[nodes.{}]\n{}{}", is_bare ? node.name : quoted_setting(node.name),
                       setting_line("link", node.link), setting_line("data", fs::absolute(flags.data) / node.name));
  }
  return out;
}

result<std::optional<storage::s3::access>> find_bucket_access(const init_flags& flags) {
  if (!storage::s3::is_location(flags.backup))
    return std::nullopt;
  auto variables = storage::s3::process_variables();
  variables.try_emplace("AWS_SHARED_CREDENTIALS_FILE", flags.secret("s3-credentials"));
  if (!fs::exists(variables["AWS_SHARED_CREDENTIALS_FILE"]))
    variables = storage::s3::process_variables();
  return storage::s3::parse_location(flags.backup)
      .and_then([&](const auto& where) { return storage::s3::read_access(variables, where.bucket); })
      .transform([](const storage::s3::access& found) { return std::optional{found}; });
}

status make_recovery_key(const fs::path& file) {
  if (fs::exists(file))
    return read_operator_key(file, "recovery secret", true).transform([](const auto&) {});
  std::error_code reported_by_the_write;
  fs::create_directories(file.parent_path(), reported_by_the_write);
  return operator_key::make_key_file(file, system_random()).and_then([&] { return share_with_service(file); });
}

void print_new_config(const init_flags& flags, const node_settings& first, const common_flags& common) {
  if (common.json)
    return print({{"config", fs::absolute(flags.config).string()}, {"cluster", first.cluster}});
  std::cout << paint(colour::green, "wrote") << "  " << flags.config << "\n";
  if (!flags.backup.empty())
    std::cout << "The recovery secret is in " << first.backup.passphrase_file
              << ". Keep a copy away from the nodes and the backups.\n";
  std::cout << "Each machine needs its TLS certificate in " << first.listen.certificate << ", and the key in "
            << first.listen.key << ".\nnext, on the machine of " << first.name << ":  signet cluster invite --config "
            << flags.config << " --name " << first.name << "\n";
}

status init_cluster(const init_flags& flags, const common_flags& common) {
  if (flags.hosts.size() % 2 == 0)
    return fail(ec::configuration,
                "an even number of nodes tolerates no more failures than one fewer; name 1, 3 or 5 hosts");
  const auto bucket = find_bucket_access(flags);
  if (!bucket)
    return std::unexpected(bucket.error());
  const auto text = new_config(flags, *bucket);
  const auto first = parse_settings(text, "the file for these arguments", node_at(flags.hosts.front(), 1).name, {});
  if (first && storage::replica_store::present(first->data))
    return fail(
        ec::configuration,
        first->data.string() +
            " already has a store; give another --data, or see Grow from one node to three in docs/operate/cluster.md");
  return first.and_then([&](const node_settings& made) { return check_config_replaceable(flags.config, made.cluster); })
      .and_then([&] { return *bucket ? write_credentials(first->s3.credentials_file, **bucket) : status{}; })
      .and_then([&] { return *bucket ? copy_authority(first->s3.ca_file, **bucket) : status{}; })
      .and_then([&] { return flags.backup.empty() ? status{} : make_recovery_key(first->backup.passphrase_file); })
      .and_then([&] { return write_config(flags.config, text); })
      .transform([&] { print_new_config(flags, *first, common); });
}

} // namespace

void add_cluster_init_command(CLI::App& cluster, invocation& call) {
  auto flags = std::make_shared<init_flags>();
  auto* command = cluster.add_subcommand(
      "init", "Write cluster.conf for a new cluster with TLS, admission by invitation, a gateway, metrics and backups");
  command
      ->add_option("HOSTS", flags->hosts,
                   "Each node as [NAME=]HOST[:PORT]; the defaults are node-1, node-2 and so on, and port 7000")
      ->required();
  command->add_option("--config", flags->config, "Path of the file to write")->required()->option_text("FILE");
  command
      ->add_option("--backup", flags->backup,
                   "Schedule daily backups to this shared directory, or to s3://BUCKET/PREFIX with the AWS_ variables "
                   "of this command")
      ->check(not_empty())
      ->option_text("LOCATION");
  command->add_option("--data", flags->data, "Directory below which each node gets its data directory")
      ->check(not_empty())
      ->option_text("DIR");
  command
      ->add_option("--secrets", flags->secrets,
                   "Directory of tls.crt, tls.key, recovery.key and the files for S3 (default: that of --config)")
      ->option_text("DIR");
  command
      ->add_option("--metrics", flags->metrics,
                   "Address at which each node serves metrics and its status, without a login")
      ->option_text("ADDRESS:PORT");
  add_json(*command, call);
  example(*command, "signet cluster init a.example.org b.example.org c.example.org --config new-cluster.conf");
  command->callback([flags, &call] {
    const auto done = init_cluster(*flags, call.flags);
    call.code = done ? exit_good : report(done.error(), call.flags);
  });
}

} // namespace signet::cli
