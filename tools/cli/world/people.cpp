#include "tools/cli/world/people.hpp"

#include "actors/requests/client_access.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/read.hpp"

namespace signet::world {
namespace {

constexpr std::uint64_t session_ms = std::uint64_t{100} * 366 * 86'400'000;
constexpr std::string_view closed_callback = "This link has expired or has already been used.";

message_draft content(std::string_view type, std::string_view content_type, std::string_view body) {
  message_draft out;
  out.type = type;
  out.content_type = content_type;
  out.body = to_bytes(as_bytes(body));
  return out;
}

json describe_message(const message_view& message) {
  const auto object = read_object(message.body).value_or(message_object{});
  json out{{"type", object.type}, {"content_type", object.content_type}, {"link", message.link.hex()}};
  bots::write_body(out, object.body);
  if (!message.header.thread.is_zero())
    out["thread"] = message.header.thread.hex();
  if (!message.header.reply_to.is_zero())
    out["reply_to"] = message.header.reply_to.hex();
  if (!message.header.file.is_zero())
    out["file"] = message.header.file.hex();
  return out;
}

} // namespace

const person_identity& identity_of_person(const std::string& name) {
  static std::map<std::string, person_identity> known; // without keys, each of which takes several memory mappings
  if (const auto found = known.find(name); found != known.end())
    return found->second;
  const auto update = key_named("update", name), sign = key_named("sign", name);
  identity_draft draft;
  draft.keys = {{key_purpose::update, &update}, {key_purpose::sign, &sign}};
  const auto first = make_first_identity(draft).value();
  return known[name] = {first.permalink(), sign.public_half(), to_bytes(first.serialised())};
}

person::person(simulated_node& node, std::string name)
    : node_{node}, name_{std::move(name)}, identity_{identity_of_person(name_)} {
  node_.must_append(identity_entry(identity_.first_version), "the identity of " + name_);
  node_.names.emplace(id(), name_);
}

link person::send(const hosted_bot& to, message_draft draft) {
  if (is_erased_)
    throw failure{name_ + " was erased and cannot send messages"};
  draft.cluster = node_.cluster;
  draft.author = id();
  draft.recipient = to.id();
  draft.time = node_.now();
  const auto lane = storage::read_lane(node_.log.txn(), {identity_.device, to.id()});
  lane_tail tail{lane.n, lane.link};
  const auto message = make_message(draft, tail);
  if (!message)
    throw failure{name_ + " cannot send this message: " + render(message.error())};
  // A node verifies signatures before it appends, so only a bot that asks for them can notice a missing one.
  const std::array bodies{bytes_view{message->body}};
  const auto batch = to.manifest.wants_signatures
                         ? make_batch(key_named("sign", name_), std::span{&*message, 1}).value().serialised
                         : serialise_batch(identity_.device, {}, bodies);
  node_.must_append(batch_entry(batch), "the message of " + name_);
  return message->link;
}

void person::send_file(const hosted_bot& to, const std::string& name, bytes file_content) {
  const auto file = node_.files.add(id(), std::move(file_content), node_.now());
  auto metadata = describe_file(file);
  metadata["name"] = name;
  auto draft = content(file_type, "application/json", to_text(metadata));
  draft.file = file.id();
  send(to, std::move(draft));
}

link person::send_request(const hosted_bot& to, const actor_request& request) {
  if (const auto valid = check_actor_request(request); !valid)
    throw failure{valid.error().context};
  return send(to, content(actor_request_type, actor_request_content_type, encode(request)));
}

void person::request(const hosted_bot& to, const actor_request& request) {
  const bots::client_attempt attempt{.actor = request.actor, .name = request.type, .is_type = true};
  if (const auto allowed = check_client_access(node_.log.txn(), to.id(), to.manifest, id(), attempt); !allowed)
    throw failure{"the request of " + name_ + " is refused: " + allowed.error().context};
  send_request(to, request);
}

void person::use_callback(const hosted_bot& usual, std::string_view url, std::string body) {
  actor_request request;
  request.callback = url.substr(url.rfind('/') + 1);
  request.body = std::move(body);
  const auto callback = parse_callback_token(request.callback);
  if (!callback)
    throw failure{std::string{closed_callback}};
  const auto has_actor = [&](const hosted_bot& bot) {
    return !storage::find_actor_name(node_.log.txn(), bot.id(), callback->actor).empty();
  };
  const auto other = std::ranges::find_if(node_.all_bots(), has_actor);
  const auto& to = has_actor(usual) || other == node_.all_bots().end() ? usual : *other;
  const auto sent = send_request(to, request).hex();
  node_.settle();
  if (std::erase_if(inbox(to), [&](const json& each) { return each.value("reply_to", "") == sent; }) > 0)
    throw failure{std::string{closed_callback}};
}

void person::connect(int change) {
  const bool was_online = devices_ > 0;
  devices_ = std::max(0, devices_ + change);
  if (was_online == (devices_ > 0) || is_erased_)
    return;
  const session_key key{id(), identity_.device, "test"};
  if (!was_online) {
    node_.must_append(session_opened_entry({key, wall_ms{value(node_.now()) + session_ms}, {}, {}}), "the login");
    return;
  }
  const auto epoch = storage::find_session(node_.log.txn(), id(), key.client_id).value().epoch;
  const std::array closings{session_closing{key, epoch, "disconnected"}};
  node_.must_append(sessions_closed_entry(closings), "the logout");
  node_.have_disconnected.insert(id());
}

void person::erase() {
  if (std::exchange(is_erased_, true))
    return;
  inboxes_.clear();
  node_.must_append(retention_entry({.what = retention_command::kind::person, .node = "test", .who = id()}),
                    "the erasure");
  node_.finish_erasures();
}

std::deque<json>& person::inbox(const hosted_bot& from) {
  const auto txn = node_.log.committed().read();
  const auto slices = is_erased_ ? std::vector<storage::inbox_slice>{}
                                 : storage::read_inbox(txn, id(), next(read_up_to_), SIZE_MAX, SIZE_MAX);
  for (const auto& slice : slices) {
    read_up_to_ = inbox_position{value(slice.first) + slice.leaves.size() - 1};
    if (slice.is_pruned())
      continue;
    const auto loaded = storage::load_batch(txn, slice.index);
    for (const auto leaf : slice.leaves)
      if (const auto message = loaded.batch.message(leaf); !loaded.batch.is_gone(leaf))
        inboxes_[message.header.author].push_back(describe_message(message));
  }
  return inboxes_[from.id()];
}

} // namespace signet::world
