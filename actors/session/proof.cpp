#include "actors/session/proof.hpp"

#include "actors/session/invitation_rules.hpp"
#include "messages/envelope/invitation.hpp"

#include <algorithm>

namespace signet {
namespace {

proof_verdict refuse(std::string_view detail) {
  return std::unexpected(disproved{security_kind::login_failed, detail, {}, {}, false});
}
// Behind a signature that verified.
proof_verdict refuse(std::string_view detail, const permalink& who, const public_key& device) {
  return std::unexpected(
    disproved{security_kind::login_failed, detail, to_bytes(who.view()), to_bytes(device.view()), false});
}

proof_verdict refuse_blameless(std::string_view detail, const permalink& who, const public_key& device,
                              security_kind kind = security_kind::login_failed) {
  return std::unexpected(disproved{kind, detail, to_bytes(who.view()), to_bytes(device.view()), false, true});
}

// Steps 2 and 3 of the order of work. Nothing: the key may speak for `who`, or is new and comes with an identity.
std::optional<proof_verdict> judge_key(bool signature_holds, const std::optional<key_standing>& found, const permalink& who,
                                       const public_key& device, bool hands_in) {
  if (!signature_holds)
    return refuse("bad_signature");
  if (!found)
    return hands_in ? std::nullopt : std::optional{refuse("unknown_key", who, device)};
  if (found->owner != who)
    return refuse("foreign_key", who, device);
  if (!found->signs)
    return refuse("wrong_key_purpose", who, device);
  if (found->revoked || found->banned)
    return refuse_blameless(name(found->revoked ? ec::revoked_key : ec::banned), who, device);
  return std::nullopt;
}

template <class Part>
std::optional<Part> if_readable(result<Part> parsed) {
  return parsed ? std::optional{std::move(*parsed)} : std::nullopt;
}

/// By which this token is fresh: the node's own, or that of the machine while the node does not go by it. The log goes by the node's.
std::optional<wall_ms> clock_of(const token_claims& claims, const proof_attempt::means& with) {
  if (check_life(claims, with.now.wall))
    return with.now.wall;
  const auto doubted = with.reads.doubted_time();
  return value(doubted) != 0 && check_life(claims, doubted) ? std::optional{doubted} : std::nullopt;
}

wall_ms proof_end(const session_settings& settings, wall_ms now) {
  return wall_ms{value(now) + std::uint64_t{settings.absolute_s} * 1000};
}

/// A session of an unused invitation ends when the invitation does, unless it is renewed after the invitation's use.
proof_verdict limit_to_invitation(proven who, const proof_attempt::means& with) {
  const auto expiry = with.reads.find_invitation_expiry(who.key.identity, who.key.device, with.now.wall);
  if (expiry && *expiry <= with.now.wall)
    return refuse_blameless(invitation_expired, who.key.identity, who.key.device);
  who.expires = std::min(who.expires, expiry.value_or(who.expires));
  return who;
}

} // namespace

// ---- enhanced authentication ----------------------------------------------------------------------------------------

std::optional<task::sign_challenge> login_challenger::challenge(const proof_context& context, bytes_view data,
                                                                const std::string& client_id, random_source& random) {
  transcript_.reset();
  auto hello = parse_login_hello(data);
  if (!hello || static_cast<std::uint8_t>(hello->channel.transport) != static_cast<std::uint8_t>(context.channel) ||
      (hello->channel.bound && !context.exporter))
    return std::nullopt;
  login_transcript transcript;
  transcript.cluster = context.cluster;
  transcript.node_key = context.node_key.public_half();
  transcript.server_nonce = random_id<login_nonce>(random);
  transcript.hello = *hello;
  if (hello->channel.bound)
    transcript.exporter = context.exporter;
  transcript.client_id = client_id;
  transcript_ = transcript;
  return task::sign_challenge{std::move(transcript)};
}

proof_attempt login_challenger::take_answer(bytes_view answer, std::string_view invitation) {
  return {*std::exchange(transcript_, std::nullopt), answer, invitation};
}

proof_attempt::proof_attempt(login_transcript transcript, bytes_view answer, std::string_view invitation)
  : how_{by_login{std::move(transcript), if_readable(parse_login_proof(answer)), invitation_hash(invitation)}} {}

proof_attempt::next proof_attempt::judge(by_login& it, const signature_findings& found, const means& with) {
  const auto& who = it.transcript.hello.who;
  const auto& device = it.transcript.hello.device_key;
  const auto standing = with.reads.find_key(device);
  if (!it.given)
    return refuse("malformed");
  if (found.holds && who.is_zero()) {
    if (!with.reads.is_authorized_gateway(device))
      return refuse_blameless(unauthorized_gateway, who, device);
    return proven{{who, device, it.transcript.client_id}, {}, {}, {}};
  }
  if (auto refused = judge_key(found.holds, standing, who, device, !it.given->identity.empty()))
    return std::move(*refused);
  proven out;
  out.key = {who, device, it.transcript.client_id};
  out.expires = proof_end(with.context.settings, with.now.wall);
  if (standing)
    return limit_to_invitation(std::move(out), with);
  out.identity = std::move(it.given->identity);
  out.invitation = it.invitation;
  return hand_in(std::move(out), with);
}

// ---- tokens ---------------------------------------------------------------------------------------------------------

proof_attempt::proof_attempt(std::string_view user_name, std::string_view token, std::string client_id)
  : how_{by_token{permalink::parse(user_name), if_readable(parse_token(token)), std::move(client_id)}} {}

proof_attempt::next proof_attempt::judge(by_token& it, const signature_findings& found, const means& with) {
  const bool readable = it.who && it.token;
  const auto standing = with.reads.find_key(readable ? it.token->claims().device_key : public_key{});
  if (!readable)
    return refuse("malformed");

  const auto& context = with.context;
  const auto& claims = it.token->claims();
  const auto& who = *it.who;
  const auto& device = claims.device_key;
  if (auto refused = judge_key(found.holds, standing, who, device, !claims.identity.empty()))
    return std::move(*refused);
  if (claims.cluster != context.cluster)
    return refuse("foreign_cluster", who, device);
  if (claims.client_id != it.client_id)
    return refuse("foreign_client_id", who, device);
  const auto life_max = claims.reusable ? context.settings.reusable_token_s_max : context.settings.token_s_max;
  if (claims.life_s > life_max)
    return refuse("token_life", who, device);
  const auto clock = clock_of(claims, with);
  if (!clock)
    return refuse_blameless(claims.issued_at > with.now.wall ? "token_from_the_future" : "token_expired", who, device);
  const auto in_our_time = [&](wall_ms time) { return wall_ms{value(time) + value(with.now.wall) - value(*clock)}; };
  const bool tls = context.channel == channel_kind::tls || context.channel == channel_kind::wss;
  if (claims.reusable && (!context.settings.reusable_tokens || !(tls || context.loopback)))
    return refuse("reusable_token", who, device);
  if (!claims.reusable && with.reads.is_spent(device, claims.nonce))
    return refuse_blameless("token", who, device, security_kind::replayed_login);

  proven out;
  out.key = {who, device, it.client_id};
  out.expires = proof_end(context.settings, with.now.wall);
  if (claims.reusable)
    out.expires = std::min(out.expires, in_our_time(claims.ends_at()));
  out.token.issued = in_our_time(claims.issued_at);
  out.token.ends = in_our_time(claims.ends_at());
  if (!claims.reusable)
    out.token.nonce = claims.nonce;
  if (standing)
    return limit_to_invitation(std::move(out), with);
  out.identity = claims.identity;
  out.invitation = invitation_hash(claims.invitation);
  return hand_in(std::move(out), with);
}

// ---- both -----------------------------------------------------------------------------------------------------------

proof_attempt::next proof_attempt::hand_in(proven who, const means& with) {
  const auto& key = who.key;
  // A ban is told only once the identity has shown that this key is its own.
  if (!with.reads.is_banned(key.identity) && !with.reads.admits(key.identity, who.invitation, with.now.wall))  // who shows no word guesses none
    return who.invitation.is_zero() ? refuse_blameless(name(ec::not_invited), key.identity, key.device)
                                    : refuse(name(ec::not_invited), key.identity, key.device);
  if (!with.gate.may_create_identity(with.now.steady))
    return std::unexpected(disproved{security_kind::rate_limit, "identities", to_bytes(key.identity.view()), to_bytes(key.device.view()), true});
  return task::open_identity{newcomer_.emplace(std::move(who)).identity};
}

proof_verdict proof_attempt::judge_identity(const signature_findings& found, const means& with) {
  const auto& key = newcomer_->key;
  if (!found.identity)
    return refuse("malformed_identity", key.identity, key.device);
  if (found.identity->permalink() != key.identity || !found.identity->has(key.device, key_purpose::sign))
    return refuse("foreign_identity", key.identity, key.device);
  if (with.reads.is_banned(key.identity))
    return refuse_blameless(name(ec::banned), key.identity, key.device);
  if (rests_on_expired_invitation(with.reads, *found.identity, with.now.wall))
    return refuse_blameless(invitation_expired, key.identity, key.device);
  return std::move(*newcomer_);
}

signature_task proof_attempt::first_task() const {
  if (const auto* login = std::get_if<by_login>(&how_))
    return task::verify_login{login->transcript, login->given ? std::optional{login->given->proof} : std::nullopt};
  const auto& it = std::get<by_token>(how_);
  return task::verify_token{it.who.value_or(permalink{}), it.who ? it.token : std::nullopt};
}

proof_attempt::next proof_attempt::go_on(const signature_findings& found, const means& with) {
  if (newcomer_)
    return judge_identity(found, with);
  return std::visit([&](auto& it) { return judge(it, found, with); }, how_);
}

proof_verdict proof_attempt::judge_at_once(const means& with) {
  next step = first_task();
  while (const auto* task = std::get_if<signature_task>(&step))
    step = go_on(findings_of(*task, with.context.node_key), with);
  return std::get<proof_verdict>(std::move(step));
}

} // namespace signet
