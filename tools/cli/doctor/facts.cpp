#include "tools/cli/doctor/facts.hpp"

#include "actors/admin/admin_server.hpp"
#include "actors/bridge/stream.hpp"
#include "messages/util/descriptor.hpp"
#include "storage/lmdb/data_file.hpp"
#include "storage/setup/encryption.hpp"
#include "storage/setup/founding.hpp"
#include "storage/setup/kept_keys.hpp"

#include <fcntl.h>
#include <openssl/ssl.h>

#include <chrono>
#include <cstring>
#include <fstream>
#include <grp.h>
#include <map>
#include <pwd.h>
#include <sstream>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/timex.h>
#include <sys/vfs.h>

namespace signet {
namespace {
namespace fs = std::filesystem;
using namespace std::chrono_literals;
using steady = std::chrono::steady_clock;

constexpr auto probe_patience = 2s, measure_patience = 1s;
constexpr std::size_t commits_max = 100, foreign_files_shown = 3;

std::uint32_t owner_of(const fs::path& file) {
  struct stat about {};
  return ::lstat(file.c_str(), &about) == 0 ? about.st_uid : 0;
}

std::string name_of(std::uint32_t user) {
  const auto* who = ::getpwuid(user);
  return who ? who->pw_name : std::to_string(user);
}

/// The data directory, or the nearest one above it that stands.
fs::path standing_part(const fs::path& data) {
  auto at = data;
  std::error_code ignored;
  while (!fs::is_directory(at, ignored) && at.has_relative_path())
    at = at.parent_path();
  return at;
}

/// Who will run the node there. What root has made within the directory of somebody else, he has made by mistake.
std::uint32_t user_of(const fs::path& place) {
  if (const auto caller = ::geteuid(); caller != 0)
    return caller;
  const auto owner = owner_of(place);
  return owner != 0 ? owner : owner_of(place.parent_path());
}

std::vector<std::string> find_foreign_files(const fs::path& data, std::uint32_t user) {
  std::vector<std::string> out;
  const auto look = [&](const fs::path& file) {
    if (out.size() < foreign_files_shown && owner_of(file) != user)
      out.push_back(file.string());
  };
  look(data);
  std::error_code gone;
  for (fs::recursive_directory_iterator each{data, fs::directory_options::skip_permission_denied, gone}, end; !gone && each != end;
       each.increment(gone))
    look(each->path());
  return out;
}

status take_rights_of(std::uint32_t user) {
  if (user == ::geteuid())
    return {};
  const auto* who = ::getpwuid(user);
  const auto group = who ? who->pw_gid : user;
  if ((who ? ::initgroups(who->pw_name, group) : ::setgroups(0, nullptr)) != 0 || ::setresgid(group, group, group) != 0 ||
      ::setresuid(user, user, user) != 0)
    return fail(ec::io, "cannot become user " + name_of(user) + ": " + std::strerror(errno));
  return {};
}

/// Port → "mosquitto (process 812)", as far as this user may know.
std::map<std::uint16_t, std::string> find_port_holders() {
  constexpr int listening = 0x0A;
  std::map<std::string, std::uint16_t> sockets;
  for (const char* table : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream in{table};
    std::string line;
    for (std::getline(in, line); std::getline(in, line);) {
      std::istringstream words{line};
      std::string number, local, remote, state, queues, timer, retries, user, timeout, inode;
      words >> number >> local >> remote >> state >> queues >> timer >> retries >> user >> timeout >> inode;
      if (const auto colon = local.rfind(':'); colon != std::string::npos && std::strtol(state.c_str(), nullptr, 16) == listening)
        sockets["socket:[" + inode + "]"] = static_cast<std::uint16_t>(std::strtoul(local.c_str() + colon + 1, nullptr, 16));
    }
  }
  std::map<std::uint16_t, std::string> out;
  std::error_code gone;
  for (const auto& process : fs::directory_iterator{"/proc", gone}) {
    std::string program;
    std::error_code hidden;
    for (fs::directory_iterator file{process.path() / "fd", hidden}, end; !hidden && file != end; file.increment(hidden)) {
      std::error_code closed;
      const auto found = sockets.find(fs::read_symlink(file->path(), closed).string());
      if (found == sockets.end())
        continue;
      if (program.empty())
        std::getline(std::ifstream{process.path() / "comm"}, program);
      out[found->second] = program + " (process " + process.path().filename().string() + ")";
    }
  }
  return out;
}

std::vector<port_fact> try_ports(const node_settings& settings) {
  const auto holders = find_port_holders();
  std::vector<port_fact> out;
  for (const auto& [key, address] : settings.listeners()) {
    const auto at = parse_listener(address);
    const auto holder = at ? holders.find(at->port) : holders.end();
    out.push_back({key, address, 0, holder == holders.end() ? std::string{} : holder->second});
  }
  return out;
}

/// How long this thread has wanted to run without getting a core, since it began.
std::chrono::nanoseconds waited_for_a_core() {
  std::int64_t ran_ns = 0, waited_ns = 0;
  std::ifstream{"/proc/thread-self/schedstat"} >> ran_ns >> waited_ns;
  return std::chrono::nanoseconds{waited_ns};
}

/// As LMDB commits: pages, synced, then the page that names them, synced. In a file without a name, which ends with this process.
std::vector<std::uint32_t> measure_commits(const fs::path& directory) {
  std::string name = (directory / ".signet-doctor-XXXXXX").string();
  const descriptor file{::mkostemp(name.data(), O_CLOEXEC)};
  std::vector<std::uint32_t> out;
  if (!file || ::unlink(name.c_str()) != 0)
    return out;
  constexpr std::size_t page_bytes = 4'096, pages = 8;
  const bytes content(pages * page_bytes, 0x5A);
  const auto write = [&](std::size_t size, off_t at) {
    return ::pwrite(file.get(), content.data(), size, at) == static_cast<ssize_t>(size) && ::fdatasync(file.get()) == 0;
  };
  // The first round makes the file as long as it stays.
  for (const auto until = steady::now() + measure_patience; out.size() <= commits_max && steady::now() < until;) {
    const auto waited = waited_for_a_core();
    const auto begun = steady::now();
    if (!write(content.size(), page_bytes) || !write(page_bytes, 0))
      return {};
    const auto took = steady::now() - begun;
    // On a busy machine most of it would be no matter of the disk.
    const auto on_disk = std::max<std::chrono::nanoseconds>(took - (waited_for_a_core() - waited), 1us);
    out.push_back(static_cast<std::uint32_t>(std::chrono::duration_cast<std::chrono::microseconds>(on_disk).count()));
  }
  if (out.size() > 1)
    out.erase(out.begin());
  return out;
}

void look_at_directory(const fs::path& place, machine_facts& out) {
  struct statfs about {};
  struct statvfs disk {};
  if (::statfs(place.c_str(), &about) == 0)
    out.in_memory = about.f_type == 0x01021994 || about.f_type == 0x858458f6;  // tmpfs, ramfs
  if (::statvfs(place.c_str(), &disk) == 0) {
    out.disk_bytes = disk.f_blocks * disk.f_frsize;
    out.disk_free_bytes = disk.f_bavail * disk.f_frsize;
  }
  out.commits_us = measure_commits(place);
}

/// What a start would stumble over, in its own words.
void ask_store_and_keys(const node_settings& settings, const status& unlocked, machine_facts& out) {
  const auto ask = [&](const char* check, status said, std::string good = {}) {
    if (!said || !good.empty())
      out.answers.push_back({check, std::move(said), std::move(good)});
  };
  ask("data", storage::check_local_disk(out.data));
  if (!out.stands) {
    if (!out.hidden)
      out.founded = false;
    return;
  }
  if (::access(out.data.c_str(), R_OK | W_OK | X_OK) != 0)
    return;  // then that is what is wrong
  ask("data", make_private_directory(settings.data));
  if (!unlocked)
    return ask("encryption", unlocked);
  if (settings.encrypted_by) {
    ask("encryption", {}, "storage.key_file opens this data directory");
  } else if (holds_data_key(settings.data)) {
    ask("encryption", {}, "store and keys are encrypted, and were not checked, because the key or passphrase is not available here");
    return;
  }
  const auto founded = storage::replica_store::founded(settings.data, settings.encrypted_by);
  if (!founded) {
    ask("store", std::unexpected(founded.error()));
  } else if (*founded) {
    struct stat about {};
    if (::stat((settings.data / "data.mdb").c_str(), &about) == 0)
      out.written_s = about.st_mtime;
    const auto whole = storage::check_length_at_rest(settings.data);
    ask("store", whole ? check_restored(settings) : whole, "initialised, and not truncated");
  }
  if (founded)
    out.founded = *founded;
  const auto keys = gather_keys(settings.keys());
  if (keys || keys.error().code != ec::not_found)
    ask("keys", keys ? status{} : std::unexpected(keys.error()), "only " + out.user + " can read them");
  else if (out.founded.value_or(false))
    ask("keys", std::unexpected(keys.error()));
}

void ask_certificate(const node_settings& settings, machine_facts& out) {
  if (settings.listen.mqtts.empty() && settings.listen.wss.empty())
    return;
  const auto tls = tls_context::load(settings.listen.certificate, settings.listen.key);
  if (!tls) {
    out.answers.push_back({"certificate", std::unexpected(tls.error()), {}});
    return;
  }
  const auto* certificate = SSL_CTX_get0_certificate((*tls)->native());
  const auto seconds = [](const ASN1_TIME* time) {
    tm parts{};
    return ASN1_TIME_to_tm(time, &parts) == 1 ? std::int64_t{::timegm(&parts)} : 0;
  };
  out.certificate_from_s = seconds(X509_get0_notBefore(certificate));
  out.certificate_until_s = seconds(X509_get0_notAfter(certificate));
}

void ask_peers(const node_settings& settings, machine_facts& out) {
  const auto* own = settings.own();
  std::error_code none;
  if (!own || own->link.empty() || !fs::exists(settings.data / "keys" / "link.seed", none))
    return;
  const auto key = load_link_key(settings);
  const auto tls = key ? link_tls::make(*key) : std::unexpected(key.error());
  out.answers.push_back({"link", tls ? status{} : std::unexpected(tls.error()), "this node has the key that the file names"});
  if (!tls)
    return;
  for (const auto& each : settings.nodes)
    if (const auto at = parse_endpoint(each.link); at && each.name != settings.name)
      out.peers.push_back({each, probe_link(*at, **tls, probe_patience)});
}

/// Neither in memory alone nor on an encrypted device.
std::vector<std::string> find_plain_swap() {
  std::vector<std::string> out;
  std::ifstream in{"/proc/swaps"};
  std::string line;
  for (std::getline(in, line); std::getline(in, line);) {
    const auto where = line.substr(0, line.find_first_of(" \t"));
    const auto device = fs::path{where}.filename().string();
    std::string kind;
    std::getline(std::ifstream{"/sys/block/" + device + "/dm/uuid"}, kind);
    if (!device.starts_with("zram") && !kind.starts_with("CRYPT-"))
      out.push_back(where);
  }
  return out;
}

/// Debian's own handlers keep nothing of a process that forbids it, as a node does.
std::string find_core_handler() {
  std::string pattern;
  std::getline(std::ifstream{"/proc/sys/kernel/core_pattern"}, pattern);
  const auto known = pattern.find("systemd-coredump") != std::string::npos || pattern.find("apport") != std::string::npos;
  return pattern.starts_with("|") && !known ? pattern.substr(1, pattern.find(' ') - 1) : std::string{};
}

} // namespace

result<machine_facts> gather_facts(node_settings settings, const unlock_data_directory& unlock) {
  machine_facts out;
  const auto place = standing_part(settings.data);
  out.data = place.string();
  out.stands = place == settings.data;
  const auto user = user_of(place);
  out.user = name_of(user);
  out.owner = name_of(owner_of(place));
  if (out.stands)
    out.foreign_files = find_foreign_files(place, user);
  out.ports = try_ports(settings);  // who holds them, root knows best
  if (auto taken = take_rights_of(user); !taken)
    return std::unexpected(taken.error());

  out.hidden = !out.stands && ::access(place.c_str(), X_OK) != 0;
  const auto unlocked = unlock(settings);

  if (const auto said = ask_admin(settings.data / "admin.sock", std::string{admin::status_path}))
    out.status = read_json_text<admin::node_status>(*said);
  if (out.status || out.hidden)  // perhaps its node runs, and has them
    out.ports.clear();
  for (auto& each : out.ports)
    each.problem = parse_listener(each.address).transform(try_listening).value_or(EADDRNOTAVAIL);
  look_at_directory(place, out);
  ask_store_and_keys(settings, unlocked, out);
  ask_certificate(settings, out);
  if (unlocked)
    ask_peers(settings, out);

  out.now_s = std::chrono::duration_cast<std::chrono::seconds>(std::chrono::system_clock::now().time_since_epoch()).count();
  timex clock{};
  out.clock_synchronised = ::adjtimex(&clock) != TIME_ERROR && (clock.status & STA_UNSYNC) == 0;
  rlimit files{}, address_space{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  ::getrlimit(RLIMIT_AS, &address_space);
  out.files_max = files.rlim_max;  // a node goes to the end of what it may have
  out.address_space_max = address_space.rlim_cur;
  out.plain_swap = find_plain_swap();
  out.core_handler = find_core_handler();
  return out;
}

} // namespace signet
