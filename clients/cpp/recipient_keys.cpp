#include "clients/cpp/recipient_keys.hpp"

#include "messages/envelope/key_lifetimes.hpp"

namespace signet::client_core {
namespace {

constexpr std::uint8_t person_mark = 1, bot_mark = 2;
constexpr std::string_view plaintext_remedy = "Nothing was sent; to send it unencrypted, use --privacy off";

std::vector<bytes> octets_in(const nlohmann::json& list) {
  std::vector<bytes> out;
  for (const auto& each : list)
    out.push_back(from_base64url(each.get<std::string>()).value_or(bytes{}));
  return out;
}

/// Keeps the chain, and notes in `out` what else the node says.
status ask_for_readers(const home& where, client& node, const permalink& whose, readers_found& out) try {
  const auto answer = node.ask_json("readers", {{"people", {whose.hex()}}});
  if (!answer)
    return std::unexpected(answer.error());
  const auto& person = answer->fields.at("people").at(0);
  out.inbox_end = inbox_position{answer->fields.at("inbox_end").get<std::uint64_t>()};
  out.acknowledged = inbox_position{answer->fields.at("acknowledged").get<std::uint64_t>()};
  out.cluster_time_ms = answer->fields.at("time_ms").get<std::uint64_t>();
  out.stale_before = wall_ms{answer->fields.value("stale_before_ms", std::uint64_t{0})};
  constexpr std::uint64_t time_ms_max = 1ULL << 48; // so that a node cannot use up the steps
  out.step_min = std::min(answer->fields.value("restored_ms", std::uint64_t{0}), time_ms_max);
  out.is_bot = person.at("bot") == true;
  for (const auto& raw : octets_in(person.at("records")))
    if (const auto record = parse_reader(raw); record && record->who == whose && verify(*record, node.node().cluster))
      out.shown.push_back(*record);
  const auto versions = octets_in(person.at("versions"));
  // An older chain than the known one is skipped.
  const auto saved = versions.empty() ? status{} : where.save_contact(whose, versions);
  return saved || saved.error().code == ec::version_conflict ? status{} : saved;
} catch (const nlohmann::json::exception&) {
  return fail(ec::malformed, "cannot parse the node's answer about the encryption keys of " + whose.hex());
}

bool is_invitation(const reader_record& record) { return invitation_lifetime_ms(record.reads) > 0; }

/// A restore may have lost the announcement of the device that has used the invitation, so the time starts again.
bool is_usable(const reader_record& record, const readers_found& found) {
  const auto expiry_ms = std::max(value(record.time), found.step_min) + invitation_lifetime_ms(record.reads);
  return record.can_read() &&
         (!is_invitation(record) || std::min(value(local_time()), found.cluster_time_ms) < expiry_ms);
}

std::string why_not_private(const readers_found& found) {
  if (found.devices == 0)
    return "the node does not know them";
  if (found.is_bot)
    return "it is a bot, and the nodes that run it can read this";
  if (found.asks_for_plaintext)
    return "their client does not read private messages, and they have asked for plaintext";
  return "they have announced no encryption key. They can announce one with \"signet id publish NAME\", or ask for "
         "plaintext with \"signet id publish NAME --privacy off\"";
}

/// A message for a deleted key would be accepted, and nobody could read it. A recovery key is never deleted.
status check_stale_keys(const readers_found& found, const std::string& name, const warning_handler& warn) {
  std::size_t stale = 0, current = 0;
  for (const auto& each : found.records)
    if (is_usable(each, found) && each.device != found.recovery_key)
      ++(each.time < found.stale_before ? stale : current);
  if (stale == 0)
    return {};
  const std::string cause = " not connected since the cluster was restored from an old backup, and may have deleted "
                            "the announced encryption key";
  if (current == 0)
    return fail(ec::not_private, name + " has" + cause + ". Ask them to read their inbox, and then try again. " +
                                     std::string{plaintext_remedy});
  warn("a device of " + name + " may be unable to read this: it has" + cause);
  return {};
}

bool has_replaced_all_devices(std::span<const identity_version> chain) {
  if (chain.size() < 2)
    return false;
  const auto before = chain[chain.size() - 2].devices(), now = chain.back().devices();
  return std::ranges::find_first_of(now, before) == now.end();
}

/// A bot's identity has one version, with its name as the profile and two keys. A person's identity from an identity
/// home has a third key, and the permalink is the hash of that version, so no node can present it as a bot.
bool may_be_bot(std::span<const identity_version> chain) {
  const auto& first = chain.front();
  return chain.size() == 1 && first.keys().size() == 2 && !first.equals() && !first.profile().empty();
}

std::filesystem::path readers_file(const home& where, const cluster_id& cluster, const permalink& whose) {
  return where.directory() / "contacts" / whose.hex() / ("readers-" + cluster.hex());
}

bytes read_remembered(const std::filesystem::path& file) {
  return read_file(file, 1 + identity_keys_max * reader_record::size).value_or(bytes{});
}

/// Fills in the newest record of each device, among the remembered ones and those that the node shows.
void merge_records(bytes_view remembered, std::span<const identity_version> chain, readers_found& out) {
  std::map<public_key, reader_record> newest;
  for (std::size_t at = 1; at + reader_record::size <= remembered.size(); at += reader_record::size)
    if (const auto record = parse_reader(remembered.subspan(at, reader_record::size)))
      newest[record->device] = *record;
  const auto devices = chain.back().devices();
  out.recovery_key = chain.back().recovery_key();
  for (const auto& each : out.shown) {
    const auto [known, is_new] = newest.emplace(each.device, each);
    out.has_new_device =
        out.has_new_device || (is_new && remembered.size() > 1 && std::ranges::count(devices, each.device) > 0);
    known->second = each.step > known->second.step ? each : known->second;
  }
  for (const auto& version : chain)
    std::erase_if(newest, [&](const auto& each) { return version.retires(each.second.key.view()); });
  std::size_t asking = 0;
  for (const auto& device : devices) {
    const auto found = newest.find(device);
    if (found == newest.end()) {
      out.devices += device != out.recovery_key ? 1U : 0U;
    } else if (!is_invitation(out.records.emplace_back(found->second))) {
      ++out.devices;
      asking += found->second.reads == 0 ? 1U : 0U;
    }
  }
  out.asks_for_plaintext = asking > 0 && asking == out.devices;
  out.devices = std::max<std::size_t>(out.devices, 1); // it is published, even if only a recovery key is left
}

/// `has_waited`: the absence of an announcement is remembered, so that no later call waits for it.
result<readers_found> look_up_readers(const home& where, client& node, const permalink& whose, bool has_waited) {
  readers_found out;
  if (auto asked = ask_for_readers(where, node, whose, out); !asked)
    return std::unexpected(asked.error());
  const bool is_called_bot = std::exchange(out.is_bot, false);
  const auto file = readers_file(where, node.node().cluster, whose);
  if (!std::filesystem::exists(file.parent_path()))
    return out;
  const auto chain = where.load_chain(whose);
  if (!chain)
    return std::unexpected(chain.error());
  const auto before = read_remembered(file);
  merge_records(before, *chain, out);
  // A bot that has been removed keeps its identity.
  out.is_bot = (is_called_bot || before == bytes{bot_mark}) && out.records.empty() && may_be_bot(*chain);
  bytes now{out.is_bot ? bot_mark : person_mark};
  for (const auto& each : out.records)
    append(now, encode(each));
  if (now == before)
    return out;
  if (has_waited || out.is_bot || !out.records.empty())
    return write_file(file, now, true).transform([&] { return out; });
  out.key_wait = std::chrono::seconds{has_replaced_all_devices(*chain) ? 5 : 1};
  return out;
}

/// A new signing key can announce an encryption key only after it has been published and has logged in.
result<readers_found> wait_for_announcement(const home& where, client& node, const permalink& whose,
                                            std::chrono::seconds wait_max) {
  constexpr std::chrono::milliseconds interval{100};
  for (const auto until = in(wait_max);;) {
    pause_for(interval);
    auto found = look_up_readers(where, node, whose, in({}) >= until);
    if (!found || found->key_wait.count() == 0)
      return found;
  }
}

} // namespace

result<readers_found> find_readers(const home& where, client& node, const permalink& whose) {
  return look_up_readers(where, node, whose, false);
}

bool is_remembered_bot(const home& where, const cluster_id& cluster, const permalink& who) {
  return read_remembered(readers_file(where, cluster, who)) == bytes{bot_mark};
}

result<readers_found> known_bots::find(const home& where, client& node, const permalink& whose) {
  std::erase_if(found_, [now = in({})](const auto& each) { return each.second.second <= now; });
  if (const auto known = found_.find(whose); known != found_.end())
    return known->second.first;
  auto out = find_readers(where, node, whose);
  if (out && out->is_bot)
    found_.try_emplace(whose, *out, in(std::chrono::seconds{5}));
  return out;
}

result<std::vector<encryption_key>> choose_readers(const home& where, client& node, const permalink& author,
                                                   const permalink& recipient, const std::string& privacy,
                                                   const warning_handler& warn, known_bots* bots) {
  std::vector<encryption_key> out;
  if (privacy == "off")
    return out;
  const auto add_keys = [&](const readers_found& of) {
    for (const auto& each : of.records)
      if (is_usable(each, of) && std::ranges::count(out, each.key) == 0)
        out.push_back(each.key);
    return out;
  };
  auto theirs = bots != nullptr ? bots->find(where, node, recipient) : find_readers(where, node, recipient);
  if (theirs && theirs->key_wait.count() > 0)
    theirs = wait_for_announcement(where, node, recipient, theirs->key_wait);
  if (!theirs)
    return std::unexpected(theirs.error());
  const auto name = where.name_of(recipient);
  if (theirs->has_new_device)
    warn(name + " has a new device");
  if (privacy != "required" && theirs->devices == 0)
    return fail(ec::unknown_identity, name + " is not published here, or was erased (not_for_here). A new recipient "
                                             "must first run: signet id publish NAME. Nothing was sent");
  if (privacy != "required" && (theirs->is_bot || theirs->asks_for_plaintext)) {
    warn("sending unencrypted to " + name + ": " + why_not_private(*theirs));
    return out;
  }
  if (add_keys(*theirs).empty())
    return fail(ec::not_private, name + ": " + why_not_private(*theirs) + ". " + std::string{plaintext_remedy});
  if (const auto checked = check_stale_keys(*theirs, name, warn); !checked)
    return std::unexpected(checked.error());
  const auto is_able = [](const reader_record& each) { return each.can_read() && !is_invitation(each); };
  if (const auto able = static_cast<std::size_t>(std::ranges::count_if(theirs->records, is_able));
      able < theirs->devices)
    warn(std::to_string(theirs->devices - able) + " of the devices of " + name + " cannot read this");
  return find_readers(where, node, author).transform(add_keys);
}

} // namespace signet::client_core
