// One file, because it alone knows the files of a home, and how they are locked and replaced.

#include "clients/cpp/home.hpp"

#include "clients/cpp/lane_codec.hpp"
#include "clients/cpp/runtime.hpp"
#include "clients/cpp/verified_chains.hpp"
#include "messages/util/json_input.hpp"
#include "messages/envelope/saved_text.hpp"

#include <algorithm>
#include <cstdlib>
#include <fcntl.h>
#include <nlohmann/json.hpp>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

namespace signet::client_core {
namespace fs = std::filesystem;
namespace {

constexpr std::size_t json_file_bytes_max = 32 << 20;

bool good_name(const std::string& name) {
  return !name.empty() && name.size() <= 64 && name.front() != '.' && name.front() != '-' &&
         std::all_of(name.begin(), name.end(), [](unsigned char c) { return std::isalnum(c) || c == '-' || c == '_' || c == '.'; });
}

status make_directory(const fs::path& directory) {
  std::error_code problem;
  if (fs::create_directories(directory, problem))
    fs::permissions(directory, fs::perms::owner_all, problem);
  if (problem)
    return fail_with_errno("cannot create " + directory.string(), problem.value());
  return {};
}

std::string key_file(key_purpose purpose, std::uint32_t version) {
  return std::string(signet::name(purpose)) + "-" + std::to_string(version) + ".seed";
}

/// A release that changes the files of a home incompatibly writes HOME/format. A home without it has format 1.
/// Format 2 has binary lanes, and begins when the first one is saved.
result<int> read_home_format(const fs::path& directory) {
  const auto raw = read_file(directory / "format", 64);
  if (!raw && raw.error().code == ec::not_found)
    return 1;
  if (const auto text = raw ? as_text(*raw) : ""; text == "1\n" || text == "1" || text == "2\n" || text == "2")
    return text.front() - '0';
  return fail(ec::wrong_format, "the identity home " + directory.string() + " is not in format 2 or earlier, according to its file \"format\"; " +
                                  "use the later release that has written it, or another home");
}

status check_home_format(const fs::path& directory) { return read_home_format(directory).transform([](int) {}); }

status raise_home_format(const fs::path& directory) {
  return read_home_format(directory).and_then([&](int format) { return format == 2 ? status{} : write_file(directory / "format", as_bytes("2\n"), true); });
}

/// The three keys that a version brings. Made where they are not there yet: a crash between them leaves some behind, and
/// the next try uses those.
struct key_set {
  signing_key update, sign, encrypt;
  identity_draft draft(bytes profile) const {
    return {{{key_purpose::update, &update}, {key_purpose::sign, &sign}, {key_purpose::encrypt, &encrypt}}, {}, std::move(profile)};
  }
};
result<key_set> make_keys(const fs::path& directory, std::uint32_t version) {
  auto update = signing_key::load_or_make(directory / key_file(key_purpose::update, version), system_random());
  if (!update)
    return std::unexpected(update.error());
  auto sign = signing_key::load_or_make(directory / key_file(key_purpose::sign, version), system_random());
  if (!sign)
    return std::unexpected(sign.error());
  auto encrypt = signing_key::load_or_make(directory / key_file(key_purpose::encrypt, version), system_random());
  if (!encrypt)
    return std::unexpected(encrypt.error());
  return key_set{std::move(*update), std::move(*sign), std::move(*encrypt)};
}

result<std::vector<bytes>> read_versions(const fs::path& directory) {
  std::vector<bytes> out;
  for (std::uint32_t k = 1;; ++k) {
    auto file = directory / ("v" + std::to_string(k));
    if (!fs::exists(file))
      return out;
    auto raw = read_file(file, identity_bytes_max);
    if (!raw)
      return std::unexpected(raw.error());
    out.push_back(std::move(*raw));
  }
}

} // namespace

status check_same_user(const fs::path& path) {
  struct stat about {};
  if (::geteuid() != 0 || ::stat(path.c_str(), &about) != 0 || about.st_uid == 0)
    return {};
  return fail(ec::configuration, path.string() + " belongs to the user with id " + std::to_string(about.st_uid) +
                                   ", who could not read what root writes; run this command as that user, with: runuser -u USER -- signet ...");
}

status write_file(const fs::path& file, bytes_view content, bool replace) {
  auto temporary = file;
  temporary += ".new-" + std::to_string(::gettid());  // threads of one process may share a home
  const int descriptor = ::open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (descriptor < 0)
    return fail_with_errno(temporary.string(), errno);
  bool good = true;
  for (std::size_t done = 0; good && done < content.size();) {
    const auto n = ::write(descriptor, content.data() + done, content.size() - done);
    good = n > 0;
    done += good ? static_cast<std::size_t>(n) : 0;
  }
  good = good && ::fsync(descriptor) == 0;
  ::close(descriptor);
  if (good && !replace && ::link(temporary.c_str(), file.c_str()) != 0) {
    const int why = errno;
    ::unlink(temporary.c_str());
    return why == EEXIST ? fail(ec::already_exists, file.string()) : fail_with_errno(file.string(), why);
  }
  if (good && replace)
    good = ::rename(temporary.c_str(), file.c_str()) == 0;
  const int why = errno;
  if (!good || !replace)
    ::unlink(temporary.c_str());
  if (!good)
    return fail_with_errno(file.string(), why);
  const int directory = ::open(file.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory >= 0) {
    good = ::fsync(directory) == 0;
    ::close(directory);
  }
  return good ? status{} : fail_with_errno(file.parent_path().string(), errno);
}

result<bytes> read_saved_text(const fs::path& file, std::size_t bytes_max) {
  return read_file(file, bytes_max).and_then([&](const bytes& saved) {
    return read_utf8_text(saved, file.string()).transform([](std::string_view text) { return to_bytes(as_bytes(text)); });
  });
}

home home::find(const std::string& flag) {
  if (!flag.empty())
    return home(flag);
  if (const char* set = std::getenv("SIGNET_HOME"); set && *set)
    return home(set);
  const char* user = std::getenv("HOME");
  return home(fs::path(user && *user ? user : ".") / ".signet");
}

result<own_identity> home::make_identity(const std::string& name) const {
  if (!good_name(name))
    return fail(ec::configuration, "\"" + name + "\": a name has 1 to 64 of A-Z a-z 0-9 - _ . (write oe for ö, e for é)");
  if (auto known = check_home_format(directory_); !known)
    return std::unexpected(known.error());
  const auto directory = identity_directory(name);
  if (fs::exists(directory / "v1"))
    return fail(ec::already_exists, "identity " + name + " in " + directory.string() + "; choose another name, or see it with: signet id show " + name);
  if (auto made = make_directory(directory_); !made)
    return std::unexpected(made.error());
  if (auto made = make_directory(directory); !made)
    return std::unexpected(made.error());
  // Keys first: a version without its keys would be lost for ever, keys without a version harm nobody.
  auto keys = make_keys(directory, 1);
  if (!keys)
    return std::unexpected(keys.error());
  auto first = make_first_identity(keys->draft({}));
  if (!first)
    return std::unexpected(first.error());
  if (auto saved = write_file(directory / "v1", first->serialised(), false); !saved)
    return std::unexpected(saved.error());
  return load(name);
}

result<own_identity> home::rotate(const own_identity& from) const {
  auto old_update = load_key(from, key_purpose::update);
  if (!old_update)
    return std::unexpected(old_update.error());
  const auto k = from.newest().version() + 1;
  auto keys = make_keys(from.directory, k);
  if (!keys)
    return std::unexpected(keys.error());
  auto next = make_next_identity(from.newest(), keys->draft(to_bytes(from.newest().profile())), *old_update);
  if (!next)
    return std::unexpected(next.error());
  if (auto saved = write_file(from.directory / ("v" + std::to_string(k)), next->serialised(), false); !saved)
    return std::unexpected(saved.error());
  return load(from.name);
}

status home::forget_newest(const own_identity& from) const {
  const auto k = from.newest().version();
  std::error_code problem;
  // The version first: without it the keys are of no use to anybody.
  fs::remove(from.directory / ("v" + std::to_string(k)), problem);
  for (auto purpose : {key_purpose::update, key_purpose::sign, key_purpose::encrypt})
    fs::remove(from.directory / key_file(purpose, k), problem);
  return problem ? fail(ec::io, problem.message()) : status{};
}

result<own_identity> home::load(const std::string& name) const {
  if (auto known = check_home_format(directory_); !known)
    return std::unexpected(known.error());
  const auto directory = identity_directory(name);
  auto versions = good_name(name) ? read_versions(directory) : result<std::vector<bytes>>{};
  if (!versions)
    return std::unexpected(versions.error());
  if (versions->empty()) {
    auto known = names();
    std::string list;
    for (const auto& each : known)
      list += (list.empty() ? "" : ", ") + each;
    return fail(ec::not_found, "no identity \"" + name + "\" in " + directory_.string() +
                                 (known.empty() ? "" : " (known identities: " + list + ")") + "; create it with: signet id new " + name);
  }
  auto chain = identity_version::open_stored(versions->front()).and_then([&](const identity_version& first) {
    return verify_chain_once(*versions, first.permalink());
  });
  if (!chain)
    return fail(chain.error(), "the identity in " + directory.string() + " is damaged: " + chain.error().context);
  return own_identity{name, directory, std::move(*chain)};
}

std::vector<std::string> home::names() const {
  if (only_identity_)
    return {*only_identity_};
  std::vector<std::string> out;
  std::error_code problem;
  for (const auto& each : fs::directory_iterator(directory_ / "identities", problem))
    if (fs::exists(each.path() / "v1"))
      out.push_back(each.path().filename().string());
  std::sort(out.begin(), out.end());
  return out;
}

result<signing_key> home::load_key(const own_identity& whose, key_purpose purpose) const {
  return load_key(whose, whose.newest(), purpose);
}

result<signing_key> home::load_key(const own_identity& whose, const identity_version& of, key_purpose purpose) const {
  for (auto k = of.version(); k >= 1; --k) {
    auto key = signing_key::load(whose.directory / key_file(purpose, k));
    if (!key && key.error().code == ec::not_found)
      continue;
    if (!key || of.has(key->public_half(), purpose))
      return key;
  }
  return fail(ec::not_found, "no " + std::string(signet::name(purpose)) + " key of " + whose.name + " in " + whose.directory.string());
}

std::size_t home::count_waiting(const own_identity& whose, const public_key& device) const {
  std::size_t out = 0;
  std::error_code problem;
  for (const auto& file : fs::directory_iterator(whose.directory / "lanes", problem))
    if (file.path().filename().string().starts_with(device.hex().substr(0, 16)))
      out += read_lane_file(file.path()).value_or(lane_file{}).waiting.size();
  return out;
}

result<permalink> home::resolve(const std::string& who) const {
  if (auto hex = permalink::parse(who))
    return *hex;
  auto own = load(who);
  if (own)
    return own->who();
  if (own.error().code == ec::wrong_format)
    return std::unexpected(own.error());
  const auto named = read_aliases();
  if (!named)
    return fail_explained(ec::unknown_identity, "cannot look up \"" + who + "\", because " + named.error().context);
  if (auto found = named->find(who); found != named->end())
    return found->second;
  return fail_explained(ec::unknown_identity, "cannot look up \"" + who + "\": it is neither a permalink (64 hexadecimal digits) nor a name known in " +
                                      directory_.string() + "; use the permalink, or define an alias with: signet id alias " + who +
                                          " PERMALINK");
}

std::string home::name_of(const permalink& who) const {
  constexpr std::size_t remembered_max = 65'536;
  if (const auto known = names_found_.find(who); known != names_found_.end())
    return known->second;
  if (names_found_.size() >= remembered_max)
    names_found_.clear();
  return names_found_[who] = look_for_name(who);
}

std::string home::look_for_name(const permalink& who) const {
  for (const auto& each : names())
    if (auto own = load(each); own && own->who() == who)
      return each;
  for (const auto& [name, permalink] : aliases())
    if (permalink == who)
      return name;
  return who.hex();
}

result<std::map<std::string, permalink>> home::read_aliases() const {
  std::map<std::string, permalink> out;
  const auto raw = read_saved_text(directory_ / "aliases.json", json_file_bytes_max);
  if (!raw && raw.error().code == ec::not_found)
    return out;
  if (!raw)
    return fail(raw.error(), "the aliases cannot be read: " + raw.error().context);
  const auto parsed = parse_json(as_text(*raw));
  if (!parsed.is_object())
    return fail(ec::configuration, (directory_ / "aliases.json").string() + " is not a JSON object; correct that file");
  for (const auto& [name, hex] : parsed.items())
    if (auto who = hex.is_string() ? permalink::parse(hex.get<std::string>()) : std::nullopt)
      out.emplace(name, *who);
  return out;
}

/// Entries that are no permalinks stay, so that a typing mistake in one can still be corrected.
static status change_aliases(const fs::path& directory, const std::function<status(nlohmann::json&)>& change) {
  const auto saved = read_saved_text(directory / "aliases.json", json_file_bytes_max);
  if (!saved && saved.error().code != ec::not_found)
    return std::unexpected(saved.error());
  auto all = saved ? parse_json(as_text(*saved)) : nlohmann::json::object();
  return change(all).and_then([&] { return write_file(directory / "aliases.json", as_bytes(all.dump(2) + "\n"), true); });
}

status home::set_alias(const std::string& name, const permalink& who) const { return set_aliases({{name, who}}); }

status home::set_aliases(const std::map<std::string, permalink>& added) const {
  for (const auto& [name, who] : added) {
    if (!good_name(name))
      return fail(ec::configuration, "\"" + name + "\": a name has 1 to 64 of A-Z a-z 0-9 - _ . (write oe for ö, e for é)");
    if (std::filesystem::exists(identity_directory(name) / "v1"))
      return fail(ec::configuration, "\"" + name + "\" is an identity of yours; choose another name");
  }
  const auto held = lock_json_file("aliases.json");
  return held.and_then([&](const auto&) {
    return change_aliases(directory_, [&](nlohmann::json& all) {
      for (const auto& [name, who] : added)
        all[name] = who.hex();
      return status{};
    });
  });
}

status home::remove_alias(const std::string& name) const {
  const auto held = lock_json_file("aliases.json");
  return held.and_then([&](const auto&) {
    return change_aliases(directory_, [&](nlohmann::json& all) -> status {
      return all.erase(name) > 0 ? status{} : fail(ec::not_found, "the alias " + name + " in " + directory_.string());
    });
  });
}

status home::save_contact(const permalink& who, std::span<const bytes> chain) const {
  auto checked = check_home_format(directory_).and_then([&] { return verify_chain_once(chain, who); });
  if (!checked)
    return std::unexpected(checked.error());
  const auto directory = directory_ / "contacts" / who.hex();
  auto here = read_versions(directory);
  if (!here)
    return std::unexpected(here.error());
  for (std::size_t i = 0; i < here->size(); ++i)
    if (i >= chain.size() || (*here)[i] != chain[i])
      return fail(ec::version_conflict, "the node returned an older or different history of " + who.hex() + " than the one stored in " +
                                          directory.string() + "; do not trust this node until you know why");
  if (auto made = make_directory(directory); !made)
    return made;
  for (std::size_t i = here->size(); i < chain.size(); ++i)
    if (auto saved = write_file(directory / ("v" + std::to_string(i + 1)), chain[i], true); !saved)
      return saved;
  return {};
}

result<std::vector<identity_version>> home::load_chain(const permalink& who) const {
  for (const auto& each : names())
    if (auto own = load(each); own && own->who() == who)
      return own->versions;
  auto versions = read_versions(directory_ / "contacts" / who.hex());
  if (!versions)
    return std::unexpected(versions.error());
  if (versions->empty())
    return fail(ec::not_found, "identity " + who.hex() + " is not known here; fetch it with: signet id show " + who.hex());
  return verify_chain_once(*versions, who);
}

bool home::has_version(const permalink& who, std::size_t number) const {
  const auto file = "v" + std::to_string(number);
  std::error_code problem;
  return fs::exists(directory_ / "contacts" / who.hex() / file, problem) || fs::exists(identity_directory(name_of(who)) / file, problem);
}

namespace {
nlohmann::json read_pins(const fs::path& home) {
  const auto raw = read_saved_text(home / "clusters.json", json_file_bytes_max);
  auto all = raw ? parse_json(as_text(*raw)) : nlohmann::json{};
  return all.is_object() ? all : nlohmann::json::object();
}
std::optional<pinned_node> pin_from(const nlohmann::json& one) {
  if (!one.is_object())
    return std::nullopt;
  const auto cluster = cluster_id::parse(one.value("cluster", ""));
  const auto key = public_key::parse(one.value("node_key", ""));
  return cluster && key ? std::optional{pinned_node{*cluster, *key}} : std::nullopt;
}
} // namespace

std::optional<pinned_node> home::find_pin(const std::string& url) const {
  const auto all = read_pins(directory_);
  return all.contains(url) ? pin_from(all[url]) : std::nullopt;
}

std::vector<pinned_node> home::pins() const {
  std::vector<pinned_node> out;
  for (const auto& each : read_pins(directory_))
    if (const auto one = pin_from(each))
      out.push_back(*one);
  return out;
}

status home::pin(const std::string& url, const pinned_node& node, bool vouched) const {
  if (auto known = find_pin(url); known && !vouched) {
    if (known->cluster == node.cluster && known->node_key == node.node_key)
      return {};
    return fail(ec::configuration, "the node at " + url + " is not the one that was pinned at first use (" +
                                     (known->cluster == node.cluster ? "another node key" : "another cluster") +
                                     "). If the change is expected, remove its entry from " + (directory_ / "clusters.json").string() +
                                     "; otherwise the connection may be intercepted");
  }
  const auto held = lock_json_file("clusters.json");
  if (!held)
    return std::unexpected(held.error());
  auto all = read_pins(directory_);
  all[url] = {{"cluster", node.cluster.hex()}, {"node_key", node.node_key.hex()}};
  return write_file(directory_ / "clusters.json", as_bytes(all.dump(2) + "\n"), true);
}

status home::note_members(const pinned_node& told_by, const std::vector<std::string>& urls) const {
  if (member_urls(told_by.cluster) == urls)
    return {};
  const auto held = lock_json_file("clusters.json");
  if (!held)
    return std::unexpected(held.error());
  auto all = read_pins(directory_);
  all["members:" + told_by.cluster.hex()] = urls;
  for (const auto& url : urls)
    all.emplace(url, nlohmann::json{{"cluster", told_by.cluster.hex()}, {"node_key", told_by.node_key.hex()}});
  return write_file(directory_ / "clusters.json", as_bytes(all.dump(2) + "\n"), true);
}

std::vector<std::string> home::member_urls(const cluster_id& cluster) const {
  std::vector<std::string> out;
  for (const auto& each : read_pins(directory_).value("members:" + cluster.hex(), nlohmann::json::array()))
    if (each.is_string())
      out.push_back(each.get<std::string>());
  return out;
}

void lane_file::refuse(std::size_t count) {
  const auto first = waiting.end() - static_cast<std::ptrdiff_t>(std::min(count, waiting.size()));
  if (first == waiting.end())
    return;
  const auto header = read_header(first->body);
  tail = {lane_number{value(first->n) - 1}, header ? header->previous : link{}};
  refused.assign(std::move_iterator(first), std::move_iterator(waiting.end()));
  waiting.erase(first, waiting.end());
}

void lane_file::take(std::size_t count) {
  const auto end = waiting.begin() + static_cast<std::ptrdiff_t>(std::min(count, waiting.size()));
  std::for_each(waiting.begin(), end, [](pending& each) { each.tag.clear(); });
  taken.insert(taken.end(), std::move_iterator(waiting.begin()), std::move_iterator(end));
  waiting.erase(waiting.begin(), end);
  std::size_t kept = 0, size = 0;
  while (kept < std::min(taken.size(), taken_max) && (size += taken[taken.size() - 1 - kept].body.size()) <= taken_bytes_max)
    ++kept;
  taken.erase(taken.begin(), taken.end() - static_cast<std::ptrdiff_t>(kept));
  if (!taken.empty() && !refused.empty() && taken.back().n >= refused.front().n)
    refused.clear();
}

std::size_t lane_file::take_back(lane_number n) {
  const auto first = std::find_if(taken.begin(), taken.end(), [&](const auto& each) { return each.n == n; });
  const auto count = static_cast<std::size_t>(taken.end() - first);
  waiting.insert(waiting.begin(), std::move_iterator(first), std::move_iterator(taken.end()));
  taken.erase(first, taken.end());
  return count;
}

namespace {
fs::path lane_path(const own_identity& whose, const public_key& device, const cluster_id& cluster, const permalink& recipient) {
  return whose.directory / "lanes" / (device.hex().substr(0, 16) + "-" + cluster.hex() + "-" + recipient.hex());
}
} // namespace

result<lane_file> home::load_lane(const own_identity& whose, const public_key& device, const cluster_id& cluster,
                                  const permalink& recipient) const {
  return read_lane_file(lane_path(whose, device, cluster, recipient));
}

status home::save_lane(const own_identity& whose, const public_key& device, const cluster_id& cluster,
                       const permalink& recipient, const lane_file& lane) const {
  const auto file = lane_path(whose, device, cluster, recipient);
  return raise_home_format(directory_).and_then([&] { return make_directory(file.parent_path()); }).and_then([&] {
    return write_file(file, encode_lane_file(lane), true);
  });
}

result<std::vector<permalink>> home::lane_recipients(const own_identity& whose, const public_key& device, const cluster_id& cluster) const {
  std::vector<permalink> out;
  std::error_code problem;
  for (const auto& file : fs::directory_iterator(whose.directory / "lanes", problem)) {
    const auto name = file.path().filename().string();
    const auto recipient = permalink::parse(name.substr(name.rfind('-') + 1));
    if (recipient && file.path() == lane_path(whose, device, cluster, *recipient))
      out.push_back(*recipient);
  }
  if (problem && problem != std::errc::no_such_file_or_directory)
    return fail(ec::io, "cannot list " + (whose.directory / "lanes").string() + ": " + problem.message());
  return out;
}

home::lock::~lock() {
  if (descriptor_ >= 0)
    ::close(descriptor_);
}

result<home::lock> home::lock_lanes(const own_identity& whose) const { return lock_file(whose.directory / "lock"); }

result<home::lock> home::lock_json_file(const std::string& name) const {
  if (const auto owned = check_same_user(directory_ / name); !owned)
    return std::unexpected(owned.error());
  auto held = check_home_format(directory_).and_then([&] { return make_directory(directory_); }).and_then([&] {
    return lock_file(directory_ / "lock");
  });
  const auto raw = read_saved_text(directory_ / name, json_file_bytes_max);
  if (held && !raw && raw.error().code == ec::configuration)
    return std::unexpected(raw.error());
  if (held && (raw ? !parse_json(as_text(*raw)).is_object() : raw.error().code != ec::not_found))
    return fail(ec::configuration, "cannot read " + (directory_ / name).string() + " as a JSON object, so it is not changed; correct or remove it");
  return held;
}

result<home::lock> home::lock_briefly(const fs::path& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0)
    return fail_with_errno(path.string(), errno);
  lock held(descriptor);
  for (const auto until = in(std::chrono::seconds{30}); ::flock(descriptor, LOCK_EX | LOCK_NB) != 0; pause_for(std::chrono::milliseconds{5})) {
    if (errno != EWOULDBLOCK && errno != EINTR)
      break;  // some network file systems lock only what is open for writing
    if (in({}) > until || runtime::current().is_interrupted())
      return fail(ec::overloaded, "another connection keeps " + path.string() + " locked");
  }
  return held;
}

result<home::lock> home::lock_file(const fs::path& file) {
  const int descriptor = ::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (descriptor < 0)
    return fail_with_errno(file.string(), errno);
  lock held(descriptor);
  // Another signet command works on the same files: wait for it, they are short.
  while (::flock(descriptor, LOCK_EX) != 0)
    if (errno != EINTR)
      return fail(ec::locked, file.string() + ": " + std::strerror(errno));
  return held;
}

} // namespace signet::client_core
