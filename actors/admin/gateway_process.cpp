#include "actors/admin/gateway_process.hpp"

#include "actors/admin/live_settings.hpp"
#include "actors/admin/node_status.hpp"
#include "actors/listeners/client_listeners.hpp"
#include "messages/actors.hpp"
#include "messages/admin/gateway_replication.hpp"
#include "messages/entries/entry_kinds.hpp"
#include "messages/envelope/secret_file.hpp"
#include "messages/util/child_process.hpp"
#include "storage/setup/addresses.hpp"
#include "storage/setup/cluster_keys.hpp"
#include "storage/views/gateways.hpp"

#include <caf/send.hpp>
#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>
#include <sys/wait.h>

namespace signet {
namespace {

constexpr std::string_view gateway_cache_name = "gateway-cache";
constexpr auto memory_home_prefix = "/dev/shm/signet-gateway-";

status make_gateway_directory(const std::filesystem::path& path) {
  struct stat found {};
  if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST)
    return fail_with_errno("cannot create " + path.string(), errno);
  if (::lstat(path.c_str(), &found) != 0 || !S_ISDIR(found.st_mode) || found.st_uid != ::geteuid() ||
      (found.st_mode & 077U) != 0)
    return fail(ec::configuration,
                path.string() + " must be a directory that only the node's user can open; delete it");
  return {};
}

/// The home has the keys of the accounts in plain files, so with encryption at rest it is kept in memory.
std::filesystem::path find_memory_home(const running_node& at) {
  return at.settings.encrypted_by ? memory_home_prefix + at.key.public_half().hex().substr(0, 16) : "";
}

status make_gateway_home(const std::filesystem::path& home, const std::filesystem::path& in_memory) {
  std::error_code problem;
  if (std::filesystem::is_symlink(home, problem) || !in_memory.empty())
    std::filesystem::remove_all(home, problem);
  const auto made = make_gateway_directory(in_memory.empty() ? home : in_memory);
  if (made && !in_memory.empty() && ::symlink(in_memory.c_str(), home.c_str()) != 0)
    return fail_with_errno("cannot create " + home.string(), errno);
  return made.and_then([&] { return make_gateway_directory(home / "gateway"); });
}

status write_gateway_files(const running_node& at, const std::filesystem::path& directory, const std::string& url,
                           const signing_key& key) {
  const nlohmann::json pins{{url, {{"cluster", at.cluster.hex()}, {"node_key", at.key.public_half().hex()}}}};
  const admin::gateway_replication replication{
      .nodes = {url}, .cache = std::filesystem::absolute(at.settings.data / gateway_cache_name), .is_in_node = true};
  const auto write = [&](std::string_view name, const std::string& text) {
    return write_secret_file(directory / name, as_bytes(text), standing_file::is_replaced);
  };
  return key.save(directory / "gateway.seed", nullptr, standing_file::is_replaced)
      .and_then([&] { return write("clusters.json", pins.dump()); })
      .and_then([&] { return write(admin::gateway_replication_file, to_json_text(replication)); });
}

std::vector<std::string> gateway_words(const node_settings& settings, const std::string& url) {
  std::vector<std::string> out{"signet",
                               "gateway",
                               "run",
                               "--supervised",
                               "--home=" + std::filesystem::absolute(settings.data / admin::node_gateway_home).string(),
                               "--node=" + url,
                               "--log-level=" + settings.log_level,
                               "--log-format=" + settings.log_format};
  const auto& own = settings.gateway;
  for (const auto& [scheme, address] : own.all())
    out.push_back(fmt::format("--{}={}", scheme, address));
  for (const auto& each : own.origins)
    out.push_back("--origin=" + each);
  if (!(own.mqtts + own.wss + own.https).empty())
    out.insert(out.end(), {"--certificate=" + settings.listen.certificate, "--key=" + settings.listen.key});
  if (!own.client_ca.empty())
    out.push_back("--client-ca=" + own.client_ca);
  if (const auto listener = settings.gateway_link(settings.link_listener()); !listener.empty())
    out.insert(out.end(), {"--link=" + settings.gateway_link(settings.own()->link), "--link-listen=" + listener});
  return out;
}

/// The service manager must hear only from the node.
std::map<std::string, std::string> gateway_variables() {
  std::map<std::string, std::string> out;
  for (char** each = environ; *each != nullptr; ++each)
    if (const std::string_view pair{*each}; !pair.starts_with("NOTIFY_SOCKET=") && !pair.starts_with("WATCHDOG_"))
      out.emplace(pair.substr(0, pair.find('=')), pair.substr(pair.find('=') + 1));
  return out;
}

} // namespace

status prepare_gateway(const node_settings& settings) {
  // Erasure would no longer reach the keys in it.
  if (std::error_code absent; settings.gateway.all().empty()) {
    const auto home = settings.data / admin::node_gateway_home;
    if (const auto target = std::filesystem::read_symlink(home, absent);
        target.string().starts_with(memory_home_prefix))
      std::filesystem::remove_all(target, absent);
    std::filesystem::remove_all(home, absent);
    std::filesystem::remove_all(settings.data / gateway_cache_name, absent);
  }
  for (const auto& [key, address] : settings.listeners())
    if (const auto problem = key.starts_with("gateway.") ? parse_listener(address).transform(try_listening) : 0;
        problem.value_or(0) != 0)
      return fail(ec::io, fmt::format("cannot listen on {} ({}); set {} to another port or address", address,
                                      std::generic_category().message(*problem), key));
  return {};
}

void gateway_process::poll(const running_node& at) {
  const std::lock_guard lock{mutex_};
  const auto url = at.listeners.gateway_url();
  if (is_stopped_ || url.empty())
    return;
  note_exit();
  const auto now = at.live.now();
  if (child_ != 0 && words_ != gateway_words(now, url))
    end_child();
  if (const auto version = at.live.certificate_version();
      std::exchange(certificate_, version) != version && child_ != 0)
    ::kill(child_, SIGHUP);
  const auto started = start(at, url);
  if (const auto text = started ? "" : render(started.error()); std::exchange(problem_, text) != text && !started)
    spdlog::error("gateway_not_started problem=\"{}\"", text);
}

status gateway_process::start(const running_node& at, const std::string& url) {
  const auto key = load_cluster_secret(at.settings.keys()).transform(derive_gateway_key);
  if (!key) // a node that joins receives the secret shortly
    return key.error().code == ec::not_found ? status{} : std::unexpected(key.error());
  if (!std::ranges::contains(storage::read_gateways(at.store.read()), key->public_half())) {
    if (check_ready(at))
      caf::anon_send(caf::actor_cast<replica_actor>(at.child("replica")),
                     propose_entry{share(gateway_changed_entry({key->public_half(), true})), true, true});
    return {};
  }
  if (child_ != 0 || std::chrono::steady_clock::now() < next_start_)
    return {};
  next_start_ = std::chrono::steady_clock::now() + std::chrono::seconds{1};

  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail_with_errno("cannot start the gateway", errno);
  const descriptor theirs{ends[0]};
  input_ = descriptor{ends[1]};
  words_ = gateway_words(at.live.now(), url);
  memory_home_ = find_memory_home(at);
  const auto home = at.settings.data / admin::node_gateway_home;
  return make_gateway_home(home, memory_home_)
      .and_then([&] { return write_gateway_files(at, home / "gateway", url, *key); })
      .and_then([&] {
        return spawn_process({.program = "/proc/self/exe",
                              .words = words_,
                              .descriptors = {{theirs.get(), STDIN_FILENO}, {-1, STDOUT_FILENO}},
                              .variables = gateway_variables(),
                              .is_isolated = true});
      })
      .transform([&](pid_t child) {
        child_ = child;
        spdlog::info("gateway_started process={}", child);
      });
}

void gateway_process::note_exit() {
  int outcome = 0;
  if (child_ == 0 || ::waitpid(child_, &outcome, WNOHANG) == 0)
    return;
  spdlog::warn("gateway_ended process={} {}={}", std::exchange(child_, 0), WIFEXITED(outcome) ? "exit" : "signal",
               WIFEXITED(outcome) ? WEXITSTATUS(outcome) : WTERMSIG(outcome));
}

void gateway_process::end_child() {
  using namespace std::chrono_literals;
  if (child_ == 0)
    return;
  ::kill(child_, SIGTERM);
  for (const auto until = std::chrono::steady_clock::now() + 8s; ::waitpid(child_, nullptr, WNOHANG) == 0;) {
    if (std::chrono::steady_clock::now() > until)
      ::kill(child_, SIGKILL);
    std::this_thread::sleep_for(10ms);
  }
  child_ = 0;
}

void gateway_process::stop() {
  const std::lock_guard lock{mutex_};
  is_stopped_ = true;
  end_child();
  if (std::error_code absent; !memory_home_.empty())
    std::filesystem::remove_all(memory_home_, absent);
}

} // namespace signet
