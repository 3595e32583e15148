#include "clients/cpp/node_payloads.hpp"
#include "clients/cpp/client.hpp"
#include "messages/entries/presence.hpp"

#include "messages/envelope/canonical.hpp"
#include "messages/envelope/invitation.hpp"
#include "messages/envelope/login.hpp"
#include "messages/envelope/voucher.hpp"
#include "messages/schema/identity.capnp.h"
#include "clients/cpp/publishing.hpp"

#include <capnp/message.h>
#include <capnp/serialize.h>

namespace signet::client_core {
namespace {
constexpr std::uint16_t keep_alive_s = 60;
const std::string identity_topic = "signet/v1/identity";
/// Of publishes that nobody has read yet. A node has at most 32 of them unacknowledged, of 256 KiB.
constexpr std::size_t unread_bytes_max = 16 << 20;

kj::ArrayPtr<const kj::byte> octets(bytes_view raw) { return {raw.data(), raw.size()}; }
bytes flat(capnp::MallocMessageBuilder& message) {
  auto words = capnp::messageToFlatArray(message);
  auto raw = words.asBytes();
  return {raw.begin(), raw.end()};
}

/// A node keeps to the packet size that it was told.
mqtt::limits limits_of(const client_options& options) {
  auto out = mqtt::limits::none();
  out.packet_size_max = options.packet_bytes_max;
  return out;
}

/// The keys for which one of these nodes vouches here.
std::vector<public_key> vouched_by(std::span<const pinned_node> nodes, const mqtt::properties& props) {
  std::vector<public_key> out;
  for (const auto& each : props) {
    const auto* pair = std::get_if<mqtt::text_pair>(&each.value);
    const auto said = pair && pair->first == voucher_property ? parse_voucher(pair->second) : std::nullopt;
    const auto by = said ? std::ranges::find(nodes, said->by, &pinned_node::node_key) : nodes.end();
    if (by != nodes.end() && verify(*said, by->cluster, local_time()))
      out.push_back(said->key);
  }
  return out;
}

/// The nodes of this cluster whose keys the home knows, beginning with `first`.
std::vector<pinned_node> known_nodes(const home& where, const pinned_node& first) {
  constexpr std::size_t nodes_max = 64;
  std::vector out{first};
  for (const auto& each : where.pins())
    if (each.cluster == first.cluster && out.size() < nodes_max && !std::ranges::contains(out, each.node_key, &pinned_node::node_key))
      out.push_back(each);
  return out;
}

std::vector<std::string> member_urls_in(const mqtt::properties& props) {
  std::vector<std::string> out;
  for (const auto& each : props)
    if (const auto* pair = std::get_if<mqtt::text_pair>(&each.value); pair && pair->first == member_property && parse_node_url(pair->second))
      out.push_back(pair->second);
  return out;
}

} // namespace

std::filesystem::path known_marker(const own_identity& who, const cluster_id& cluster) {
  return who.directory / ("known-" + cluster.hex());
}

std::string random_client_id(const own_identity& who) {
  return who.name + "-" + random_id<token_nonce>(system_random()).hex().substr(0, 8);
}

bool is_transient(ec code) {
  constexpr std::array transient{ec::io, ec::unknown_outcome, ec::session_expired, ec::not_leader, ec::not_authorized, ec::overloaded};
  return std::ranges::count(transient, code) > 0;
}

bool is_login_denied(const error& problem) {
  return problem.code == ec::not_authorized && problem.cause == error_cause::login_denied;
}

client::client(client_options options)
  : options_{std::move(options)}, decoder_{mqtt::role::server, limits_of(options_), mqtt::protocol_version::v5} {}

status client::send(const mqtt::packet& what) {
  auto raw = mqtt::encode(what, mqtt::role::client, mqtt::protocol_version::v5);
  if (!raw)
    return std::unexpected(raw.error());
  last_sent_ = in({});
  return transport_->write(*raw, in(options_.patience + std::chrono::milliseconds(raw->size())));  // a kB a second will do
}

status client::keep_alive() {
  if (in({}) - last_sent_ < std::chrono::seconds(keep_alive_s / 2))
    return {};
  has_pinged_ = true;
  if (pinged_at_ <= last_received_)
    pinged_at_ = in({});
  return send(mqtt::pingreq{});
}

result<std::optional<mqtt::packet>> client::receive(deadline until, bool waits) {
  for (;;) {
    auto out = decoder_.next();
    if (auto* packet = std::get_if<mqtt::packet>(&out)) {
      if (std::holds_alternative<mqtt::pingresp>(*packet)) {
        if (!std::exchange(has_pinged_, false))  // a packet of ours is still arriving there
          until = std::max(until, moving_until_ = in(options_.patience));
        continue;
      }
      if (auto* bye = std::get_if<mqtt::disconnect>(packet)) {
        auto reason = bye->props.find_text(mqtt::property_id::reason_string);
        return fail(bye->code == mqtt::reason_code::session_taken_over ? ec::taken_over : reason == name(ec::banned) ? ec::banned : ec::session_expired,
                    "the node ended the connection: " + std::string(mqtt::name(bye->code)) + (reason ? " (" + std::string(*reason) + ")" : ""));
      }
      return std::optional(std::move(*packet));
    }
    if (auto* problem = std::get_if<mqtt::decode_error>(&out))
      return fail(ec::malformed, "the node sent invalid MQTT data: " + std::string(problem->what));
    const auto now = in({});
    if (decoder_.buffered() > 0)  // what counts is that a packet grows
      until = std::max(until, moving_until_);
    if (waits && now >= until)
      return std::optional<mqtt::packet>{};
    if (auto alive = keep_alive(); !alive)
      return std::unexpected(alive.error());
    auto got = transport_->read(waits ? std::min(until, now + std::chrono::seconds(keep_alive_s / 4)) : now);
    if (!got)
      return std::unexpected(got.error());
    if (!got->empty())
      last_received_ = in({});
    else if (!waits)
      return std::optional<mqtt::packet>{};
    if (decoder_.buffered() > 0 && !got->empty())
      moving_until_ = in(options_.patience);
    decoder_.append(*got);
  }
}

result<mqtt::packet> client::await(const std::function<bool(const mqtt::packet&)>& wanted, const char* what) {
  const auto until = in(options_.patience);
  for (;;) {
    auto got = receive(std::max(until, moving_until_));
    if (!got)
      return std::unexpected(got.error());
    if (!*got)
      return fail(ec::unknown_outcome, std::string("no ") + what + " within " + std::to_string(options_.patience.count() / 1000) + " s");
    if (wanted(**got))
      return std::move(**got);
    if (auto kept = keep(std::move(**got)); !kept)
      return std::unexpected(kept.error());
  }
}

status client::keep(mqtt::packet what) {
  if (const auto* said = std::get_if<mqtt::puback>(&what); said && published_.contains(said->id))
    published_[said->id] = {said->code, std::string(said->props.find_text(mqtt::property_id::reason_string).value_or(""))};
  auto* message = std::get_if<mqtt::publish>(&what);
  if (!message)
    return {};
  if (json_topics_.contains(message->topic)) {
    keep_json_answer(message->payload);
    return {};
  }
  unread_bytes_ += message->payload.size();
  if (!topics_.contains(message->topic) || unread_bytes_ > unread_bytes_max)
    return fail(ec::unknown_outcome, "the node sent unrequested data on topic " + message->topic);
  if (message->topic != identity_topic) {
    arrived_.push_back(std::move(*message));
    return {};
  }
  auto acked = ack(*message);
  answers_.push_back(std::move(*message));
  return acked;
}

result<std::unique_ptr<client>> client::open(const home& where, const own_identity& who, const client_options& options,
                                             const signing_key& key, bool hand_in, bool probe_only) {
  auto url = parse_node_url(options.url);
  if (!url)
    return std::unexpected(url.error());
  auto out = std::unique_ptr<client>(new client(options));
  auto& me = *out;
  if (me.options_.client_id.empty())
    me.options_.client_id = random_client_id(who);
  if (!options.shows_presence)
    me.options_.client_id.insert(0, background_session_prefix);
  me.device_ = key.public_half();
  auto transport = options.open_transport ? options.open_transport(*url) : client_transport::connect(*url, options.trust, in(options.patience), options.advice);
  if (!transport)
    return std::unexpected(transport.error());
  me.transport_ = std::move(*transport);

  login_transcript transcript;
  transcript.hello.who = who.versions.empty() ? permalink{} : who.who();  // a gateway has no identity
  transcript.hello.device_key = me.device_;
  transcript.hello.client_nonce = random_id<login_nonce>(system_random());
  transcript.hello.channel.transport = static_cast<login_channel::kind>(url->scheme);
  if (auto exported = me.transport_->exporter(std::string(login_exporter_label))) {
    transcript.hello.channel.bound = true;
    transcript.exporter = tls_exporter::from(*exported);
  }
  transcript.client_id = me.options_.client_id;

  mqtt::connect hello;
  hello.clean_start = true;
  hello.keep_alive_s = keep_alive_s;
  hello.client_id = me.options_.client_id;
  hello.props.add(mqtt::property_id::receive_maximum, std::uint32_t{32})
    .add(mqtt::property_id::maximum_packet_size, options.packet_bytes_max)
    .add(mqtt::property_id::authentication_method, std::string(login_method))
    .add(mqtt::property_id::authentication_data, encode(transcript.hello));
  if (options.session_expiry_s > 0)
    hello.props.add(mqtt::property_id::session_expiry_interval, options.session_expiry_s);
  const auto known = where.find_pin(options.url);
  const auto trusted = known ? known_nodes(where, *known) : std::vector<pinned_node>{};
  std::string trusted_keys;
  for (const auto& each : trusted)
    trusted_keys += (trusted_keys.empty() ? "" : ",") + each.node_key.hex();
  hello.props.add_user(std::string(known_nodes_property), known ? trusted_keys : "none");
  hello.props.add_user("pulse", "1");
  const bool proves_gateway = options.gateway_key && !me.transport_->is_shared();
  if (proves_gateway)
    hello.props.add_user(std::string(gateway_property), options.gateway_key->public_half().hex());
  if (auto sent = me.send(hello); !sent)
    return std::unexpected(sent.error());
  auto is_login = [](const mqtt::packet& got) {
    return std::holds_alternative<mqtt::auth>(got) || std::holds_alternative<mqtt::connack>(got);
  };
  auto refused = [&](const mqtt::connack& said) {
    if (said.code == mqtt::reason_code::banned)
      return fail(ec::banned, who.name + " at " + options.url + "; ask its operator");
    if (said.props.find_text(mqtt::property_id::reason_string) == name(ec::not_invited))
      return fail(ec::not_invited, options.invitation.empty()
                                     ? who.name + " is not a member; " + options.advice.uninvited
                                     : "the invitation is mistyped, used up or expired, or the cluster is closed; ask its operator");
    if (said.code == mqtt::reason_code::connection_rate_exceeded)
      return fail(ec::not_authorized, "connection_rate_exceeded from " + options.url + " for " + who.name + "; " + options.advice.limited,
                  error_cause::login_limited);
    if (said.code == mqtt::reason_code::use_another_server)
      return fail(ec::not_authorized, "the node at " + options.url + " has no quorum (use_another_server); use another node, or retry when a "
                                      "majority of the nodes is running and connected");
    return fail(ec::not_authorized, std::string(mqtt::name(said.code)) + " from " + options.url + " for " + who.name,
                said.code == mqtt::reason_code::not_authorized ? error_cause::login_denied : error_cause::unspecified);
  };
  // A login has no outcome that could be unknown, so its error says only what failed.
  auto await_login = [&](const char* what) {
    return me.await(is_login, what).transform_error([&](error why) {
      if (why.code != ec::unknown_outcome || why.cause != error_cause::unspecified)
        return why;
      return error{why.code, "cannot log in at " + options.url + ": " + why.context, error_cause::explained};
    });
  };
  auto first = await_login("challenge");
  if (!first)
    return std::unexpected(first.error());
  if (auto* said = std::get_if<mqtt::connack>(&*first))
    return said->code == mqtt::reason_code::success ? fail(ec::bad_signature, "the server at " + options.url + " accepted the login "
        "without proving a node key, so it is not a Signet node; check the URL")
                                                    : refused(*said);
  auto data = std::get<mqtt::auth>(*first).props.find_binary(mqtt::property_id::authentication_data);
  if (!data)
    return fail(ec::malformed, "the node's login challenge is empty");
  auto challenge = parse_login_challenge(*data);
  if (!challenge)
    return std::unexpected(challenge.error());
  transcript.cluster = challenge->cluster;
  transcript.node_key = challenge->node_key;
  transcript.server_nonce = challenge->server_nonce;
  // First the node: nothing is signed for one that is not who it should be.
  if (!verify_node(transcript, challenge->proof))
    return fail(ec::bad_signature, "the node at " + options.url + " does not prove its key");
  if (options.cluster && *options.cluster != challenge->cluster)
    return fail(ec::configuration, "the node at " + options.url + " belongs to cluster " + challenge->cluster.hex() + ", not to " + options.cluster->hex());
  me.node_ = {challenge->cluster, challenge->node_key};
  // A node that we do not know yet is remembered when it has let us in, not when it has a key.
  const bool vouched = known && known->cluster == me.node_.cluster && known->node_key != me.node_.node_key &&
                       (std::ranges::contains(trusted, me.node_.node_key, &pinned_node::node_key) ||
                        std::ranges::contains(vouched_by(trusted, std::get<mqtt::auth>(*first).props), me.node_.node_key));
  if (probe_only || known)
    if (auto pinned = where.pin(options.url, me.node_, vouched); !pinned)
      return std::unexpected(pinned.error());
  if (probe_only) {
    me.transport_->close();
    return out;
  }
  login_proof proof;
  proof.proof = sign_as_client(key, transcript);
  if (hand_in)
    proof.identity = to_bytes(who.versions.front().serialised());
  mqtt::auth answer;
  answer.code = mqtt::reason_code::continue_authentication;
  answer.props.add(mqtt::property_id::authentication_method, std::string(login_method))
    .add(mqtt::property_id::authentication_data, encode(proof));
  if (hand_in && !options.invitation.empty())
    answer.props.add_user(std::string(invitation_property), options.invitation);
  if (proves_gateway)
    answer.props.add_user(std::string(gateway_property), options.gateway_key->sign(label::login_client, transcript.encoded()).hex());
  if (auto sent = me.send(answer); !sent)
    return std::unexpected(sent.error());
  auto second = await_login("answer to the login");
  if (!second)
    return std::unexpected(second.error());
  auto* said = std::get_if<mqtt::connack>(&*second);
  if (!said || said->code != mqtt::reason_code::success)
    return said ? refused(*said) : fail(ec::malformed, "the node sent AUTH instead of CONNACK");
  me.packet_bytes_max_ = said->props.find_number(mqtt::property_id::maximum_packet_size).value_or(batch_bytes_max);
  me.publishes_max_ = said->props.find_number(mqtt::property_id::receive_maximum).value_or(UINT16_MAX);
  if (auto pinned = known ? status{} : where.pin(options.url, me.node_); !pinned)
    return std::unexpected(pinned.error());
  // A node behind a gateway's session has told this in that session's login.
  if (!me.transport_->is_shared()) {
    for (const auto& other : vouched_by({&me.node_, 1}, said->props))
      (void)where.pin("vouched:" + other.hex(), {me.node_.cluster, other});  // for their seals, and for the time when this node is gone
    (void)where.note_members(me.node_, member_urls_in(said->props));
  }
  return out;
}

// The newest versions may not be published: a rotation was cut off, a node only said that it had taken it, or a restore has
// rolled rotations back. An earlier version can still log in, and publishes them.
result<std::unique_ptr<client>> client::open_with_earlier_keys(const home& where, const own_identity& who, const client_options& options,
                                                               const signing_key& newest, bool known, const error& denial) {
  const auto open_as = [&](std::size_t k) {
    return where.load_key(who, who.versions[k], key_purpose::sign).and_then([&](const signing_key& older) {
      return open(where, who, options, older, !known || k == 0, false);
    });
  };
  for (auto k = who.versions.size() - 1; k-- > 0;) {
    auto with_older = open_as(k);
    if (!with_older && with_older.error().code == ec::banned)
      return with_older;
    if (!with_older)
      continue;
    const bool lacks_several = k + 2 < who.versions.size();
    auto published = publish_missing(**with_older, who);
    // A rotation ends the session of the key that it replaces, so each one needs another login.
    while (!published && ++k + 1 < who.versions.size())
      if (auto next = open_as(k))
        published = publish_missing(**(with_older = std::move(next)), who);
    if (!published && !lacks_several)
      return with_older;
    (*with_older)->leave();
    return open(where, who, options, newest, false, false);
  }
  // Another connection may have published the newest version meanwhile, which has revoked the earlier keys.
  if (who.versions.size() > 1)
    if (auto with_newest = open(where, who, options, newest, false, false))
      return with_newest;
  return std::unexpected(denial);
}

result<std::unique_ptr<client>> client::connect(const home& where, const own_identity& who, const client_options& options) {
  // A restored cluster would accept the replaced key again.
  if (options.needs_newest_keys)
    if (const auto saved = where.load(who.name); saved && saved->newest().link() != who.newest().link())
      return fail(ec::not_authorized, std::string(mqtt::name(mqtt::reason_code::not_authorized)) + ": " + who.name + " has new keys",
                  error_cause::login_denied);
  auto key = where.load_key(who, key_purpose::sign);
  if (!key)
    return std::unexpected(key.error());
  bool known = false;
  if (auto pin = where.find_pin(options.url))
    known = std::filesystem::exists(known_marker(who, pin->cluster));
  auto out = open(where, who, options, *key, !known, false);
  if (!out && known && out.error().code == ec::not_authorized && out.error().cause != error_cause::login_limited)
    out = open(where, who, options, *key, true, false);  // the cluster may have been founded anew
  if (!out && is_login_denied(out.error()))
    out = open_with_earlier_keys(where, who, options, *key, known, out.error());
  if (out && !known)
    (void)write_file(known_marker(who, (*out)->node_.cluster), {}, true);
  return out;
}

result<pinned_node> client::probe(const home& where, const own_identity& who, const client_options& options) {
  auto key = where.load_key(who, key_purpose::sign);
  if (!key)
    return std::unexpected(key.error());
  auto out = open(where, who, options, *key, false, true);
  if (!out)
    return std::unexpected(out.error());
  return (*out)->node_;
}

result<std::unique_ptr<client_transport>> client::connect_gateway(const home& where, const client_options& options) {
  return open(where, {"gateway", {}, {}}, options, *options.gateway_key, false, false).transform([](std::unique_ptr<client> node) {
    return std::move(node->transport_);
  });
}

status client::probe_as_gateway(const home& where, const client_options& options) {
  return open(where, {"gateway", {}, {}}, options, *options.gateway_key, false, true).transform([](const auto&) {});
}

mqtt::packet_id client::next_packet_id() {
  if (++last_id_ == 0)
    ++last_id_;
  return last_id_;
}

status client::subscribe(const std::vector<std::string>& topics) {
  mqtt::subscribe request;
  request.id = next_packet_id();
  for (const auto& topic : topics) {
    request.filters.push_back({topic, mqtt::qos::at_least_once});
    topics_.insert(topic);
  }
  if (auto sent = send(request); !sent)
    return sent;
  auto answer = await([&](const mqtt::packet& got) {
    auto* said = std::get_if<mqtt::suback>(&got);
    return said && said->id == request.id;
  }, "SUBACK");
  if (!answer)
    return std::unexpected(answer.error());
  for (auto code : std::get<mqtt::suback>(*answer).codes)
    if (mqtt::is_refusal(code))
      return fail(ec::not_authorized, "subscription refused: " + std::string(mqtt::name(code)));
  return {};
}

result<client::acknowledged> client::publish(const std::string& topic, bytes payload) {
  return start_publish(topic, std::move(payload)).and_then([&](mqtt::packet_id id) { return finish_publish(id); });
}

result<mqtt::packet_id> client::start_publish(const std::string& topic, bytes payload) {
  mqtt::publish request;
  request.quality = mqtt::qos::at_least_once;
  request.topic = topic;
  request.payload = std::move(payload);
  request.id = next_packet_id();
  const auto id = request.id;
  published_[id] = std::nullopt;
  return send(std::move(request)).transform([&] { return id; });
}

result<client::acknowledged> client::finish_publish(mqtt::packet_id id) {
  const auto is_puback = [&](const mqtt::packet& got) {
    auto* said = std::get_if<mqtt::puback>(&got);
    return said && said->id == id;
  };
  const auto answered = published_.at(id) ? status{} : await(is_puback, "PUBACK").and_then([&](mqtt::packet got) { return keep(std::move(got)); });
  auto answer = published_.extract(id);
  return answered.transform([&] { return std::move(*answer.mapped()); });
}

std::optional<mqtt::publish> client::take_queued(std::string_view topic) {
  const auto found = topic.empty() ? arrived_.begin() : std::ranges::find(arrived_, topic, &mqtt::publish::topic);
  if (found == arrived_.end())
    return std::nullopt;
  auto out = std::move(*found);
  arrived_.erase(found);
  unread_bytes_ -= out.payload.size();
  return out;
}

bool client::has_queued(std::string_view topic) const {
  return std::ranges::find(arrived_, topic, &mqtt::publish::topic) != arrived_.end();
}

status client::poll() {
  for (;;) {
    auto got = receive({}, false);
    if (!got)
      return std::unexpected(got.error());
    if (!*got)
      break;
    if (auto kept = keep(std::move(**got)); !kept)
      return kept;
  }
  if (pinged_at_ > last_received_ && in({}) > pinged_at_ + options_.patience)
    return fail(ec::io, "the node at " + options_.url + " does not answer");
  return {};
}

result<std::optional<mqtt::publish>> client::next(deadline until, std::string_view topic) {
  for (;;) {
    if (auto queued = take_queued(topic))
      return queued;
    auto got = receive(until);
    if (!got)
      return std::unexpected(got.error());
    if (!*got)
      return std::optional<mqtt::publish>{};
    if (auto kept = keep(std::move(**got)); !kept)
      return std::unexpected(kept.error());
  }
}

status client::ack(const mqtt::publish& what) {
  if (what.quality != mqtt::qos::at_least_once)
    return {};
  mqtt::puback answer;
  answer.id = what.id;
  return send(answer);
}

void client::leave() {
  mqtt::disconnect bye;
  if (options_.session_expiry_s > 0)
    bye.props.add(mqtt::property_id::session_expiry_interval, std::uint32_t{0});
  (void)send(bye);
  transport_->close();
}

result<client::identity_answer> client::ask(bytes request, std::uint64_t correlation) {
  auto published = publish(identity_topic, std::move(request));
  if (!published)
    return std::unexpected(published.error());
  const auto until = in(options_.patience);
  for (;;) {
    while (!answers_.empty()) {
      auto raw = std::move(answers_.front().payload);
      answers_.pop_front();
      unread_bytes_ -= raw.size();
      auto answer = read_identity_answer(raw);
      if (!answer || answer->correlation == correlation)
        return answer;
    }
    auto got = receive(until);
    if (!got)
      return std::unexpected(got.error());
    if (!*got)
      return fail(ec::unknown_outcome, "the identity request timed out");
    if (auto kept = keep(std::move(**got)); !kept)
      return std::unexpected(kept.error());
  }
}

result<client::identity_answer> client::publish_identity(const identity_version& version) {
  capnp::MallocMessageBuilder message(4096);
  auto request = message.initRoot<schema::IdentityRequest>();
  request.setCorrelation(++last_correlation_);
  auto words = kj::heapArray<capnp::word>(version.serialised().size() / sizeof(capnp::word));
  std::memcpy(words.begin(), version.serialised().data(), words.size() * sizeof(capnp::word));
  capnp::FlatArrayMessageReader reader(words);
  request.setPublish(reader.getRoot<schema::IdentityVersion>());
  return ask(flat(message), last_correlation_);
}

result<client::identity_answer> client::lookup(const permalink& who) {
  capnp::MallocMessageBuilder message;
  auto request = message.initRoot<schema::IdentityRequest>();
  request.setCorrelation(++last_correlation_);
  request.setByPermalink(octets(who.view()));
  return ask(flat(message), last_correlation_);
}

} // namespace signet::client_core
