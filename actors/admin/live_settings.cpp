#include "actors/admin/live_settings.hpp"

#include "actors/links/peering.hpp"
#include "actors/listeners/client_listeners.hpp"
#include "storage/setup/renamed_keys.hpp"

#include <spdlog/spdlog.h>
#include <sys/stat.h>

namespace signet {
namespace {

/// Another text: the file has been written, replaced, or given other rights. Empty: it is not there.
std::string version_of(const std::filesystem::path& file) {
  struct stat found {};
  if (::stat(file.c_str(), &found) != 0)
    return {};
  return fmt::format("{} {} {}.{};", found.st_ino, found.st_size, found.st_ctim.tv_sec, found.st_ctim.tv_nsec);
}

std::string version_of(const listener_settings& listen) {
  return version_of(listen.certificate) + version_of(listen.key);
}

bool is_reloaded(const std::string& key) {
  if (key.starts_with("limits.")) // buffers and status reports are cut to these two
    return key != "limits.outbound_packet_bytes" && key != "limits.output_buffer_bytes";
  return key == "log.level" || key == "listen.certificate" || key == "listen.key" || key == "listen.proxies";
}

std::vector<std::string> keys_that_differ(const node_settings& before, const node_settings& after) {
  std::vector<std::string> out;
  const auto old = list_settings(before);
  for (const auto& each : list_settings(after))
    if (std::ranges::none_of(old, [&](const setting& was) { return was.path == each.path && was.value == each.value; }))
      out.push_back(each.path);
  return out;
}

} // namespace

std::vector<admin::settings::entry> setting_entries(const node_settings& settings) {
  std::vector<admin::settings::entry> out;
  for (const auto& each : list_settings(settings))
    out.push_back({.key = former_key_name(each.path), .value = {each.value}, .source = each.source});
  return out;
}

live_settings::live_settings(node_settings settings, std::filesystem::path file, client_listeners& listeners,
                             peering* peers)
    : file_{std::move(file)}, listeners_{listeners}, peers_{peers}, now_{std::move(settings)},
      file_seen_{version_of(file_)}, certificate_seen_{version_of(now_.listen)} {}

node_settings live_settings::now() const {
  const std::lock_guard lock{mutex_};
  return now_;
}

std::string live_settings::certificate_version() const {
  const std::lock_guard lock{mutex_};
  return certificate_served_ + version_of(now_.gateway.client_ca);
}

result<node_settings> live_settings::read() const {
  return file_.empty() ? now_ : load_settings(file_, now_.name, signet_environment());
}

/// A file that is being written may be empty for a moment. Where this node listens stays.
void live_settings::apply_node_table(const node_settings& from) {
  if (!peers_ || !from.own())
    return;
  const auto link = now_.own()->link;
  now_.nodes = from.nodes;
  std::ranges::find(now_.nodes, now_.name, &cluster_node::name)->link = link;
  take_settings(now_, from, [](const std::string& key) { return key.starts_with("nodes."); });
  peers_->set_table(now_.nodes);
  if (std::exchange(now_.member_urls, from.member_urls) != from.member_urls)
    (void)listeners_.reload(now_); // after an error, the next reload tells the clients
}

result<admin::settings::reloaded> live_settings::reload() {
  const std::lock_guard lock{mutex_};
  const auto written = read();
  auto next = now_;
  const auto taken = written.and_then([&](const node_settings& from) {
    take_settings(next, from, is_reloaded);
    return listeners_.reload(next);
  });
  if (!taken) {
    spdlog::error("not_reloaded problem=\"{}\" next=\"fix the configuration and reload again; the node keeps its "
                  "previous settings\"",
                  taken.error().context);
    return std::unexpected(taken.error());
  }
  const auto before = std::exchange(now_, std::move(next));
  certificate_served_ = version_of(now_.listen);
  apply_node_table(*written);
  const auto changed = keys_that_differ(before, now_);
  auto need_restart = keys_that_differ(now_, *written);
  spdlog::set_level(spdlog::level::from_str(now_.log_level));
  spdlog::log(need_restart.empty() ? spdlog::level::info : spdlog::level::warn, "reloaded changed={} need_restart={}",
              fmt::join(changed, ","), fmt::join(need_restart, ","));
  std::ranges::transform(need_restart, need_restart.begin(), former_key_name); // no renamed key is reloaded
  return admin::settings::reloaded{.changed = changed, .need_restart = need_restart};
}

void live_settings::follow_files() {
  const std::lock_guard lock{mutex_};
  if (const auto version = version_of(file_);
      peers_ && !version.empty() && std::exchange(file_seen_, version) != version) {
    if (const auto written = read())
      apply_node_table(*written);
    else
      spdlog::warn("node_table_not_read file={0} problem=\"{1}\" next=\"signet config check {0}\"", file_.string(),
                   render(written.error()));
  }
  // Certificate and key are written one after the other: they are read when both have stood still since the last look.
  const auto version = version_of(now_.listen);
  const bool moves = std::exchange(certificate_seen_, version) != version;
  if (!std::exchange(is_certificate_pending_, moves) || moves)
    return;
  certificate_served_ = version;
  if (const auto taken = listeners_.reload(now_))
    spdlog::info("certificate_renewed file={}", now_.listen.certificate);
  else
    spdlog::error("certificate_not_read problem=\"{}\" next=\"fix the certificate files; the previous certificate is "
                  "still served\"",
                  taken.error().context);
}

} // namespace signet
