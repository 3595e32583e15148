#include "clients/cpp/recipient_keys.hpp"

namespace signet::client_core {
namespace {

std::vector<bytes> octets_in(const nlohmann::json& list) {
  std::vector<bytes> out;
  for (const auto& each : list)
    out.push_back(from_base64url(each.get<std::string>()).value_or(bytes{}));
  return out;
}

/// Keeps the chain, and notes in `out` what else the node says.
status ask_for_readers(const home& where, client& node, const permalink& whose, readers_found& out) try {
  const auto answer = node.ask_json("readers", {{"people", {whose.hex()}}});
  out.is_offered = answer || answer.error().code != ec::wrong_format;
  if (!answer)
    return out.is_offered ? tl::make_unexpected(answer.error()) : status{};
  const auto& person = answer->fields.at("people").at(0);
  out.inbox_end = inbox_position{answer->fields.at("inbox_end").get<std::uint64_t>()};
  out.acknowledged = inbox_position{answer->fields.value("acknowledged", std::uint64_t{0})};
  out.cluster_time_ms = answer->fields.value("time_ms", std::uint64_t{0});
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

std::string why_not_private(const readers_found& found) {
  if (!found.is_offered)
    return "a node of this cluster runs an older release";
  if (found.devices == 0)
    return "the node does not know them";
  return found.is_bot ? "it is a bot, and the nodes that run it can read this"
                      : "their client does not read private messages";
}

/// A message for a deleted key would be accepted, and nobody could read it. A recovery key is never deleted.
status check_stale_keys(const readers_found& found, const std::string& name, const warning_handler& warn) {
  std::size_t stale = 0, current = 0;
  for (const auto& each : found.records)
    if (each.can_read() && each.device != found.recovery_key)
      ++(each.time < found.stale_before ? stale : current);
  if (stale == 0)
    return {};
  const std::string cause = " not connected since the cluster was restored from an old backup, and may have deleted "
                            "the announced encryption key";
  if (current == 0)
    return fail(ec::not_private,
                name + " has" + cause + ". Ask them to read their inbox, and then try again. Nothing was sent");
  warn("a device of " + name + " may be unable to read this: it has" + cause);
  return {};
}

bool has_replaced_all_devices(std::span<const identity_version> chain) {
  if (chain.size() < 2)
    return false;
  const auto before = chain[chain.size() - 2].devices(), now = chain.back().devices();
  return std::ranges::find_first_of(now, before) == now.end();
}

/// `has_waited`: the absence of an announcement after a rotation is remembered, so that no later call waits for it.
result<readers_found> look_up_readers(const home& where, client& node, const permalink& whose, bool has_waited) {
  readers_found out;
  if (auto asked = ask_for_readers(where, node, whose, out); !asked)
    return tl::make_unexpected(asked.error());
  const auto file = where.directory() / "contacts" / whose.hex() / ("readers-" + node.node().cluster.hex());
  if (!std::filesystem::exists(file.parent_path()))
    return out;
  const auto chain = where.load_chain(whose);
  if (!chain)
    return tl::make_unexpected(chain.error());
  const auto before = read_file(file, 1 + identity_keys_max * reader_record::size).value_or(bytes{});
  std::map<public_key, reader_record> newest;
  for (std::size_t at = 1; at + reader_record::size <= before.size(); at += reader_record::size)
    if (const auto record = parse_reader(bytes_view{before}.subspan(at, reader_record::size)))
      newest[record->device] = *record;
  const auto devices = chain->back().devices();
  out.recovery_key = chain->back().recovery_key();
  for (const auto& each : out.shown) {
    const auto [known, is_new] = newest.emplace(each.device, each);
    out.has_new_device =
        out.has_new_device || (is_new && before.size() > 1 && std::ranges::count(devices, each.device) > 0);
    known->second = each.step > known->second.step ? each : known->second;
  }
  for (const auto& version : *chain)
    std::erase_if(newest, [&](const auto& each) { return version.retires(each.second.key.view()); });
  bytes now(1);
  for (const auto& device : devices) {
    const auto found = newest.find(device);
    out.devices += found != newest.end() || device != out.recovery_key ? 1U : 0U;
    if (found != newest.end())
      append(now, encode(out.records.emplace_back(found->second)));
  }
  out.was_private = out.records.size() == out.devices && std::ranges::all_of(out.records, &reader_record::can_read);
  out.was_private = out.was_private || chain->back().equals() || (!before.empty() && before[0] == 1);
  if (out.records.size() == out.devices && std::ranges::none_of(out.records, &reader_record::can_read))
    out.was_private = false; // they have signed that
  now[0] = out.was_private ? 1 : 0;
  out.expects_key =
      !has_waited && now != before && out.is_offered && out.records.empty() && has_replaced_all_devices(*chain);
  return (now == before || out.expects_key ? status{} : write_file(file, now, true)).map([&] { return out; });
}

/// A new signing key can announce an encryption key only after it has been published and has logged in.
result<readers_found> wait_for_announcement(const home& where, client& node, const permalink& whose) {
  constexpr std::chrono::milliseconds wait_max{5'000}, interval{100};
  for (const auto until = in(wait_max);;) {
    pause_for(interval);
    auto found = look_up_readers(where, node, whose, in({}) >= until);
    if (!found || !found->expects_key)
      return found;
  }
}

} // namespace

result<readers_found> find_readers(const home& where, client& node, const permalink& whose) {
  return look_up_readers(where, node, whose, false);
}

result<readers_found> known_bots::find(const home& where, client& node, const permalink& whose) {
  std::erase_if(found_, [now = in({})](const auto& each) { return each.second.second <= now; });
  if (const auto known = found_.find(whose); known != found_.end())
    return known->second.first;
  auto out = find_readers(where, node, whose);
  if (out && out->is_bot && out->records.empty())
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
      if (each.can_read() && std::ranges::count(out, each.key) == 0)
        out.push_back(each.key);
    return out;
  };
  auto theirs = bots != nullptr ? bots->find(where, node, recipient) : find_readers(where, node, recipient);
  if (theirs && theirs->expects_key && !theirs->is_bot && (privacy == "required" || theirs->was_private))
    theirs = wait_for_announcement(where, node, recipient);
  if (!theirs)
    return tl::make_unexpected(theirs.error());
  const auto name = where.name_of(recipient);
  if (theirs->has_new_device)
    warn(name + " has a new device");
  if (privacy != "required" && !theirs->was_private) {
    warn("sending unencrypted to " + name + ": " + why_not_private(*theirs));
    return out;
  }
  if (add_keys(*theirs).empty())
    return fail(ec::not_private, name + ": " + why_not_private(*theirs) + ". Nothing was sent");
  if (const auto checked = check_stale_keys(*theirs, name, warn); !checked)
    return tl::make_unexpected(checked.error());
  if (out.size() < theirs->devices)
    warn(std::to_string(theirs->devices - out.size()) + " of the devices of " + name + " cannot read this");
  return find_readers(where, node, author).map(add_keys);
}

} // namespace signet::client_core
