#include "clients/cpp/encryption_keys.hpp"

#include "clients/cpp/recipient_keys.hpp"
#include "messages/envelope/key_lifetimes.hpp"

namespace signet::client_core {
namespace {

std::string_view word_for(reads_with how) { return how == reads_with::no_key ? "no key" : "signet"; }

bytes read_word(const own_identity& who) { return read_file(who.directory / "reads-with", 64).value_or(bytes{}); }

/// By the time at which they were made.
using key_files = std::map<std::uint64_t, std::filesystem::path>;

std::map<cluster_id, key_files> key_files_by_cluster(const own_identity& who) {
  std::map<cluster_id, key_files> out;
  std::error_code none;
  for (const auto& each : std::filesystem::directory_iterator(who.directory / "reading", none)) {
    const auto name = each.path().filename().string();
    const auto dash = name.find('-');
    const auto cluster = cluster_id::parse(name.substr(0, dash));
    if (cluster && dash != std::string::npos && !each.path().has_extension())
      out[*cluster][std::strtoull(name.c_str() + dash + 1, nullptr, 10)] = each.path();
  }
  return out;
}

key_files encryption_key_files(const own_identity& who, const cluster_id& cluster) {
  return key_files_by_cluster(who)[cluster];
}

/// The new key sorts after all `existing` ones, even if a clock was set back.
result<encryption_key> make_encryption_key(const own_identity& who, const cluster_id& cluster,
                                           const key_files& existing, std::uint64_t now) {
  const auto made = std::max(now, existing.empty() ? 1 : existing.rbegin()->first + 1);
  secret_bytes secret{encryption_key::size};
  system_random().fill(secret.span());
  std::error_code told_below;
  std::filesystem::create_directory(who.directory / "reading", told_below);
  return write_secret_file(who.directory / "reading" / (cluster.hex() + "-" + std::to_string(made)), secret.view())
      .transform([&] { return encryption_secret{std::move(secret)}.key; });
}

std::filesystem::path end_note_of(const std::filesystem::path& key) { return key.string() + ".ended"; }

/// When a key was replaced, by both clocks.
/// Stored data: a note of 0.2.0 has the local time only, and counts as absent.
struct key_end {
  std::uint64_t local_ms = 0, cluster_ms = 0;
};

std::optional<key_end> read_key_end(const std::filesystem::path& key) {
  const auto raw = read_file(end_note_of(key), 16).value_or(bytes{});
  return raw.size() == 16 ? std::optional{key_end{read_u64(raw.data()), read_u64(raw.data() + 8)}} : std::nullopt;
}

/// A note from the future was written while a clock was wrong, and would keep the key for too long.
void note_key_end(const std::filesystem::path& key, key_end now) {
  const auto noted = read_key_end(key).value_or(now);
  bytes raw;
  append_u64(raw, std::min(noted.local_ms, now.local_ms));
  append_u64(raw, std::min(noted.cluster_ms, now.cluster_ms));
  if (read_file(end_note_of(key), 16).value_or(bytes{}) != raw)
    (void)write_file(end_note_of(key), raw, false); // without the note the key is kept
}

/// The newest one, unless it is old, or older than what the cluster shows: then this home was restored from a backup.
result<encryption_key> current_encryption_key(const own_identity& who, const cluster_id& cluster,
                                              const reader_record& standing, std::uint64_t now) {
  const auto files = encryption_key_files(who, cluster);
  const auto keys = load_encryption_keys(who, cluster);
  if (!keys)
    return std::unexpected(keys.error());
  const auto made = files.empty() ? 0 : files.rbegin()->first;
  if (!keys->empty() && now < made + encryption_key_lifetime_ms &&
      (keys->back().key == standing.key || made > value(standing.time)))
    return keys->back().key;
  return make_encryption_key(who, cluster, files, now);
}

status publish_record(const own_identity& who, client& node, const reader_record& record) {
  return node.secure_keys(who)
      .and_then([&] {
        return node.ask_json("readers", {{"publish", to_base64url(encode(record))}});
      })
      .transform([](const auto&) {});
}

/// `avoids_new_key`: a device without an announced key asks for plaintext, and one with a key keeps it.
status announce(const home& where, const own_identity& who, client& node, bool avoids_new_key) {
  const auto& cluster = node.node().cluster;
  // Without the lock, each connection of the identity would replace a key that is due.
  const auto held = home::lock_briefly(who.directory);
  const auto device = held.and_then([&](const home::lock&) { return where.load_key(who, key_purpose::sign); });
  const auto found = device.and_then([&](const signing_key&) { return find_readers(where, node, who.who()); });
  if (!found)
    return std::unexpected(found.error());
  const auto known = std::ranges::find(found->records, device->public_half(), &reader_record::device);
  auto record = known != found->records.end() ? *known : reader_record{};
  const bool reads = how_it_reads(who) == reads_with::signet && (!avoids_new_key || record.can_read());
  const wall_ms now{found->cluster_time_ms};
  const auto key = reads ? current_encryption_key(who, cluster, record, value(now)) : encryption_key{};
  if (!key)
    return std::unexpected(key.error());
  const auto files = encryption_key_files(who, cluster);
  // Senders infer the age of the key from this time, so announcing the key again must not renew it.
  const auto time = reads && !files.empty() ? std::min(wall_ms{files.rbegin()->first}, now) : now;
  // Senders may remember an announcement that both this home and the cluster have lost.
  const auto step = std::max(record.step + 1, found->step_min);
  if (record.step == 0 || record.step < found->step_min || record.key != *key)
    record = signed_by(*device, cluster,
                       {who.who(), device->public_half(), step, time, reads ? reader_record::reads_boxes : 0, *key});
  if (std::ranges::count(found->shown, record) == 0)
    if (auto published = publish_record(who, node, record); !published)
      return published;
  for (const auto& [made, file] : files)
    if (made != files.rbegin()->first)
      note_key_end(file, {value(local_time()), found->cluster_time_ms});
  return {};
}

} // namespace

reads_with how_it_reads(const own_identity& who) {
  return as_text(read_word(who)) == word_for(reads_with::no_key) ? reads_with::no_key : reads_with::signet;
}

status note_how_it_reads(const own_identity& who, reads_with how) {
  return as_text(read_word(who)) == word_for(how)
             ? status{}
             : write_file(who.directory / "reads-with", as_bytes(word_for(how)), true);
}

status announce_encryption_key(const home& where, const own_identity& who, client& node) {
  return announce(where, who, node, false);
}

status announce_for_privacy(const home& where, const own_identity& who, client& node, std::string_view privacy) {
  return announce(where, who, node, privacy == "off");
}

bool try_announce_encryption_key(const home& where, const own_identity& who, client& node,
                                 const warning_handler& warn) {
  const auto done = announce_encryption_key(where, who, node);
  if (!done)
    warn("the encryption key of " + who.name +
         " is not announced; the next connection tries again: " + render(done.error()));
  return done.has_value();
}

status replace_encryption_keys(const home& where, const own_identity& who, client& node) {
  const auto found = find_readers(where, node, who.who());
  if (!found)
    return std::unexpected(found.error());
  for (const auto& [cluster, files] : key_files_by_cluster(who))
    if (const auto made = make_encryption_key(who, cluster, files, found->cluster_time_ms); !made)
      return std::unexpected(made.error());
  return {};
}

void delete_old_encryption_keys(const home& where, const own_identity& who, client& node, inbox_position read_up_to) {
  for (const auto& [made, file] : encryption_key_files(who, node.node().cluster)) {
    const auto ended = read_key_end(file);
    if (!ended || value(local_time()) < ended->local_ms + encryption_key_grace_ms)
      continue;
    const auto found = find_readers(where, node, who.who());
    if (!found || found->inbox_end > std::max(read_up_to, found->acknowledged))
      return;
    // A restore can announce a key again that was replaced early, and senders trust it for its usual lifetime.
    if (found->cluster_time_ms <
        std::max(ended->cluster_ms, made + encryption_key_lifetime_ms) + encryption_key_grace_ms)
      continue;
    std::error_code next_time;
    if (std::filesystem::remove(file, next_time))
      std::filesystem::remove(end_note_of(file), next_time);
  }
}

result<std::vector<encryption_secret>> load_encryption_keys(const own_identity& who, const cluster_id& cluster) {
  std::error_code problem;
  if (const std::filesystem::directory_iterator listing{who.directory / "reading", problem};
      problem && problem != std::errc::no_such_file_or_directory)
    return fail_with_errno("cannot list " + (who.directory / "reading").string(), problem.value());
  std::vector<encryption_secret> out;
  for (const auto& [made, file] : encryption_key_files(who, cluster)) {
    auto secret = read_secret_file(file, encryption_key::size);
    if (!secret || secret->view().size() != encryption_key::size)
      return secret ? fail(ec::corrupt, file.string()) : std::unexpected(secret.error());
    out.emplace_back(std::move(*secret));
  }
  return out;
}

} // namespace signet::client_core
