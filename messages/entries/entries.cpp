#include "messages/entries/entries.hpp"

#include "messages/entries/actor_codec.hpp"
#include "messages/entries/entry_builder.hpp"
#include "messages/entries/gateway_update.hpp"
#include "messages/envelope/seal.hpp"
#include "messages/schema/log_entry.capnp.h"

namespace signet {
namespace {

using entry_builder::build;
using entry_builder::octets;

capnp::Text::Reader text(const std::string& value) {
  return {value.c_str(), value.size()};
}

void set(schema::SessionKey::Builder out, const session_key& key) {
  out.setIdentity(octets(key.identity.view()));
  out.setDeviceKey(octets(key.device.view()));
  out.setClientId(text(key.client_id));
}
template <class Builder>
void set_token(Builder& out, const token_claim& token) {
  if (!token.nonce.is_zero())
    out.setTokenNonce(octets(token.nonce.view()));
  out.setTokenIssuedMs(value(token.issued));
  out.setTokenEndsMs(value(token.ends));
}

} // namespace

bytes founded_entry(const cluster_id& cluster) {
  return build(64, [&](auto& entry) { entry.initFounded().setClusterId(octets(cluster.view())); });
}
bytes identity_entry(bytes_view identity_version) {
  return build(identity_version.size(), [&](auto& entry) { entry.setIdentityPublished(octets(identity_version)); });
}
bytes session_opened_entry(const session_opening& what) {
  return build(512 + what.identity.size(), [&](auto& entry) {
    auto out = entry.initSessionOpened();
    set(out.initKey(), what.key);
    out.setExpiresMs(value(what.expires));
    set_token(out, what.token);
    if (!what.identity.empty())
      out.setIdentity(octets(what.identity));
    if (!what.invitation.is_zero())
      out.setInvitation(octets(what.invitation.view()));
  });
}
bytes session_renewed_entry(const session_renewal& what) {
  return build(512, [&](auto& entry) {
    auto out = entry.initSessionRenewed();
    set(out.initKey(), what.key);
    out.setEpoch(what.epoch);
    out.setExpiresMs(value(what.expires));
    set_token(out, what.token);
  });
}
bytes sessions_closed_entry(std::span<const session_closing> what) {
  return build(320 * what.size(), [&](auto& entry) {
    auto list = entry.initSessionsClosed(static_cast<unsigned>(what.size()));
    for (unsigned i = 0; i < what.size(); ++i) {
      set(list[i].initKey(), what[i].key);
      list[i].setEpoch(what[i].epoch);
      list[i].setReason(text(what[i].reason));
    }
  });
}
bytes inbox_taken_entry(const inbox_taking& what) {
  return build(320, [&](auto& entry) {
    auto out = entry.initInboxTaken();
    set(out.initKey(), what.key);
    out.setEpoch(what.epoch);
  });
}
bytes sessions_opened_entry(std::span<const session_opening> what) {
  return build(320 * what.size(), [&](auto& entry) {
    auto list = entry.initSessionsOpened(static_cast<unsigned>(what.size()));
    for (unsigned i = 0; i < what.size(); ++i) {
      set(list[i].initKey(), what[i].key);
      list[i].setExpiresMs(value(what[i].expires));
    }
  });
}
bytes batch_entry(bytes_view batch) { return batch_entry(batch, {}); }
bytes batch_entry(bytes_view batch, gateway_fence fence) {
  return build(batch.size(), [&](auto& entry) {
    entry.setBatchAccepted(octets(batch));
    entry.setFenceGateway(fence.gateway);
    entry.setFenceSequence(fence.sequence);
  });
}
bytes cursors_entry(std::span<const cursor_moved> what) {
  return build(128 * what.size(), [&](auto& entry) {
    auto list = entry.initCursorsAdvanced(static_cast<unsigned>(what.size()));
    for (unsigned i = 0; i < what.size(); ++i) {
      list[i].setIdentity(octets(what[i].identity.view()));
      list[i].setDeviceKey(octets(what[i].device.view()));
      list[i].setPosition(value(what[i].position));
    }
  });
}
bytes security_events_entry(std::span<const security_event> what) {
  return build(320 * what.size(), [&](auto& entry) {
    auto list = entry.initSecurityEvents(static_cast<unsigned>(what.size()));
    for (unsigned i = 0; i < what.size(); ++i) {
      const auto& seen = what[i].what;
      list[i].setKind(text(seen.kind));
      list[i].setSubject(octets(seen.subject));
      list[i].setObject(octets(seen.object));
      list[i].setDetail(text(seen.detail));
      list[i].setSource(text(seen.source));
      list[i].setCount(what[i].count);
    }
  });
}
bytes program_stored_entry(const program_part& what) {
  return build(what.data.size(), [&](auto& entry) {
    auto out = entry.initProgramStored();
    out.setProgram(octets(what.program.view()));
    out.setSizeBytes(what.size_bytes);
    out.setPart(what.part);
    out.setData(octets(what.data));
  });
}

bytes deployment_content(const cluster_id& cluster, const bot_deployment& what) {
  bytes out = to_bytes(cluster.view());
  append(out, as_bytes(what.name));
  out.push_back(0);
  append(out, what.program.view());
  if (what.step != 0)
    append_u64(out, what.step);
  append(out, as_bytes(what.manifest));
  return out;
}
bytes rollback_content(const cluster_id& cluster, std::string_view bot_name, std::uint64_t step, log_index release) {
  bytes out = to_bytes(cluster.view());
  append(out, as_bytes(bot_name));
  out.push_back(0);
  append_u64(out, step);
  append_u64(out, value(release));
  return out;
}
bytes bot_deployed_entry(const bot_deployment& what) {
  return build(512 + what.identity.size() + what.manifest.size(), [&](auto& entry) {
    auto out = entry.initBotDeployed();
    out.setBot(octets(what.bot.view()));
    out.setName(text(what.name));
    out.setIdentity(octets(what.identity));
    out.setManifest(text(what.manifest));
    if (!what.program.is_zero())
      out.setProgram(octets(what.program.view()));
    if (!what.signer.is_zero()) {
      out.setSigner(octets(what.signer.view()));
      out.setSignature(octets(what.signature.view()));
    }
    out.setStep(what.step);
  });
}
bytes bot_started_entry(const permalink& bot, std::uint16_t rules) {
  return build(64, [&](auto& entry) {
    auto out = entry.initBotStarted();
    out.setBot(octets(bot.view()));
    out.setRules(rules);
  });
}

namespace {

void set(schema::BotTimer::Builder out, const bot_timer& timer) {
  out.setName(text(timer.name.stored()));
  out.setDueMs(value(timer.due));
  if (!timer.payload.empty())
    out.setPayload(octets(timer.payload));
}
void set(schema::BotCause::Builder out, const bot_cause& cause) {
  using kind = bot_cause::kind;
  switch (cause.what) {
    case kind::message: out.setMessage(value(cause.position)); break;
    case kind::timer: set(out.initTimer(), bot_timer{cause.timer, cause.due, {}}); break;
    case kind::online: out.setOnline(); break;
    case kind::offline: out.setOffline(); break;
    case kind::sealed: {
      auto sealed = out.initSealed();
      sealed.setAsked(value(cause.seal.asked));
      sealed.setIndex(value(cause.seal.index));
      sealed.setLeaf(cause.seal.leaf);
      break;
    }
    case kind::mail: write_place(out.initMail(), cause.mail); break;
  }
  out.setLetter(cause.letter);
  out.setChange(cause.change);
}
void set(schema::BotTurn::Builder out, const bot_turn& turn) {
  out.setUser(octets(turn.user.view()));
  out.setNumber(turn.number);
  out.setAttempt(turn.attempt);
  if (turn.continues_step())
    write_continued_step(out.initCause().initStep(), turn);
  else
    set(out.initCause(), turn.cause);
  out.setRelease(value(turn.release));
  out.setNowMs(value(turn.now));
  if (!turn.continues_step())
    out.setSeed(octets(turn.seed.view()));
  if (!turn.outside.empty()) {
    auto calls = out.initOutside(static_cast<unsigned>(turn.outside.size()));
    for (unsigned i = 0; i < turn.outside.size(); ++i) {
      calls[i].setName(text(turn.outside[i].name));
      calls[i].setAnswer(octets(turn.outside[i].answer));
    }
  }
  switch (turn.what) {
    case bot_turn::outcome::done: {
      auto done = out.initDone();
      done.setMessages(turn.messages);
      if (!turn.timers.empty()) {
        auto timers = done.initTimers(static_cast<unsigned>(turn.timers.size()));
        for (unsigned i = 0; i < turn.timers.size(); ++i)
          set(timers[i], turn.timers[i]);
      }
      if (!turn.state)
        done.getState().setKept();
      else if (turn.state->json)
        done.getState().setJson(text(std::string{as_text(turn.state->data)}));
      else
        done.getState().setBytes(octets(turn.state->data));
      if (!turn.seals.empty())
        done.setSeals(kj::arrayPtr(turn.seals.data(), turn.seals.size()));
      break;
    }
    case bot_turn::outcome::checkpoint:
    case bot_turn::outcome::failed: out.initFailed().setError(text(turn.error)); break;
    case bot_turn::outcome::set_aside: {
      auto aside = out.initSetAside();
      aside.setError(text(turn.error));
      aside.setTrace(text(turn.trace));
      aside.setPause(turn.pause);
      break;
    }
  }
  if (!turn.has_more())
    return;
  write_actor_parts(out.initMore(), turn);
  if (turn.what == bot_turn::outcome::set_aside) {
    out.getMore().setMessages(turn.messages);
    auto timers = out.getMore().initTimers(static_cast<unsigned>(turn.timers.size()));
    for (unsigned i = 0; i < turn.timers.size(); ++i)
      set(timers[i], turn.timers[i]);
  }
}

} // namespace

std::size_t size_of(const bot_turn& turn) {
  std::size_t out = 512 + turn.error.size() + turn.trace.size() + (turn.state ? turn.state->data.size() : 0) + 4 * turn.seals.size();
  out += turn.span ? 64 + turn_span_bytes_max : 0;
  out += turn.letter ? 96 + letter_terms_bytes : 0;
  for (const auto& each : turn.outside)
    out += 64 + each.name.size() + each.answer.size();
  for (const auto& each : turn.timers)
    out += 64 + each.name.stored().size() + each.payload.size();
  for (const auto& each : turn.mail)
    out += 160 + each.actor.size() + each.content.size();
  for (const auto& each : turn.rows)
    out += 96 + each.key.size() + each.value.data.size();
  for (const auto& each : turn.audiences)
    out += 32 + each.people.size() * permalink::size;
  for (const auto& each : turn.reads)
    out += 48 + each.from.size() + each.before.size();
  return out;
}

bytes bot_committed_entry(const permalink& bot, std::uint64_t epoch, std::span<const bot_turn> turns, bytes_view batch) {
  std::size_t size = 128 + batch.size();
  for (const auto& each : turns)
    size += size_of(each);
  return build(size, [&](auto& entry) {
    auto out = entry.initBotCommitted();
    out.setBot(octets(bot.view()));
    out.setEpoch(epoch);
    auto list = out.initTurns(static_cast<unsigned>(turns.size()));
    for (unsigned i = 0; i < turns.size(); ++i)
      set(list[i], turns[i]);
    if (!batch.empty())
      out.setBatch(octets(batch));
  });
}

bytes bot_ordered_entry(const bot_order_given& what) {
  std::size_t size = 256;
  for (const auto& each : what.settings)
    size += 64 + each.name.size() + each.value.size();
  return build(size, [&](auto& entry) {
    using kind = bot_order_given::kind;
    auto out = entry.initBotOrdered();
    out.setBot(octets(what.bot.view()));
    switch (what.what) {
      case kind::pause: out.setPause(); break;
      case kind::resume: out.setResume(); break;
      case kind::retry: out.setRetry(what.number); break;
      case kind::drop: out.setDrop(what.number); break;
      case kind::release: out.setRelease(what.number); break;
      case kind::hand_over: out.setHandOver(); break;
      case kind::configure: write_settings(out, what.settings); break;
      case kind::move: out.setMove(what.number); break;
      case kind::remove: out.setRemove(); break;
      case kind::cancel: out.setCancel(); break;
      case kind::kill: out.setKill(what.number); break;
      case kind::interrupt: out.setInterrupt(); break;
    }
    if (!what.user.is_zero())
      out.setUser(octets(what.user.view()));
    if (!what.signer.is_zero()) {
      out.setSigner(octets(what.signer.view()));
      out.setSignature(octets(what.signature.view()));
    }
    out.setStep(what.step);
  });
}

bytes sealing_key_entry(const sealing_key_claim& what) {
  return build(256, [&](auto& entry) {
    auto out = entry.initSealingKeyNamed();
    out.setKey(octets(what.key.view()));
    out.setNodeKey(octets(what.node.view()));
    out.setKeySignature(octets(what.by_key.view()));
    out.setNodeSignature(octets(what.by_node.view()));
  });
}
bytes tree_head_entry(const tree_head& what) {
  return build(256, [&](auto& entry) {
    auto out = entry.initTreeHeadSigned();
    out.setSize(what.size);
    out.setRoot(octets(what.root.view()));
    out.setTimeMs(value(what.time));
    out.setKey(octets(what.key.view()));
    out.setSignature(octets(what.proof.view()));
  });
}

bytes grant_content(const cluster_id& cluster, const watch_grant& what) {
  bytes out = to_bytes(cluster.view());
  append(out, what.watcher.view());
  append_u64(out, value(what.ends));
  append_u64(out, what.step);
  if (!what.bot.empty()) {
    out.push_back(what.may_change ? 1 : 0);
    append(out, as_bytes(what.bot));
  }
  return out;
}
bytes watch_granted_entry(const watch_grant& what) {
  return build(256, [&](auto& entry) {
    auto out = entry.initWatchGranted();
    out.setWatcher(octets(what.watcher.view()));
    if (!what.bot.empty())
      out.setBot(what.bot);
    out.setMayChange(what.may_change);
    out.setEndsMs(value(what.ends));
    out.setStep(what.step);
    out.setNodeKey(octets(what.node.view()));
    out.setSignature(octets(what.signature.view()));
  });
}

bytes level_raised_entry(std::uint32_t level) {
  return build(64, [&](auto& entry) { entry.initLevelRaised().setLevel(level); });
}

bytes clock_set_entry() {
  return build(64, [](auto& entry) { entry.setClockSet(); });
}

bytes member_ordered_entry(const member_ordered& what) {
  return build(256, [&](auto& entry) {
    auto out = entry.initMemberOrdered();
    out.setNode(what.order.node);
    out.setWhat(static_cast<schema::MemberOrdered::What>(what.order.what));
    out.setVotes(what.order.votes);
    if (!what.store.is_zero())
      out.setStore(octets(what.store.view()));
    out.setOver(what.over);
  });
}

bytes roster_changed_entry(const roster_change& what) {
  return build(256, [&](auto& entry) {
    auto out = entry.initRosterChanged();
    out.setWhat(static_cast<schema::RosterChanged::What>(what.what));
    out.setNode(what.node);
    if (!what.who.is_zero())
      out.setWho(octets(what.who.view()));
    out.setAdmission(static_cast<schema::RosterChanged::Admission>(what.rule));
    if (!what.invitation.is_zero())
      out.setInvitation(octets(what.invitation.view()));
    out.setEndsMs(value(what.ends));
    out.setUses(what.uses);
    out.setMessagesPerDay(what.limits.messages_per_day);
    out.setBytesPerDay(what.limits.bytes_per_day);
    out.setInboxBytes(what.limits.inbox_bytes);
  });
}

bytes node_vouched_entry(const node_vouched& what) {
  return build(256, [&](auto& entry) {
    auto out = entry.initNodeVouched();
    out.setNode(what.node);
    out.setBy(octets(what.what.by.view()));
    out.setKey(octets(what.what.key.view()));
    out.setEndsMs(value(what.what.ends));
    out.setSignature(octets(what.what.proof.view()));
  });
}

bytes reader_named_entry(const reader_record& what) {
  return build(256, [&](auto& entry) { entry.setReaderNamed(octets(encode(what))); });
}

bytes file_changed_entry(const file_change& what) {
  return build(256, [&](auto& entry) {
    auto out = entry.initFileChanged();
    out.setWhat(static_cast<schema::FileChanged::What>(what.what));
    out.setOwner(octets(what.file.owner.view()));
    out.setRoot(octets(what.file.root.view()));
    out.setSizeBytes(what.file.size_bytes);
    out.setLifeS(what.life_s);
  });
}

bytes retention_entry(const retention_command& what) {
  return build(256, [&](auto& entry) {
    const auto or_none = [](const auto& id) { return octets(id.is_zero() ? bytes_view{} : id.view()); };
    auto out = entry.initForgetting();
    out.setWhat(static_cast<schema::Forgetting::What>(what.what));
    out.setNode(what.node);
    out.setWho(or_none(what.who));
    out.setDeviceKey(or_none(what.device));
    out.setMessage(or_none(what.message));
    out.setPlace(what.place);
    out.setUntilMs(value(what.until));
    out.setMarkIndex(value(what.mark.index));
    out.setMarkRows(or_none(what.mark.rows));
    out.setMarkContents(or_none(what.mark.contents));
    auto all = out.initLives(what.what == retention_command::kind::rules ? unsigned{ttl_fields.size()} : 0U);
    for (unsigned i = 0; i < all.size(); ++i)
      all.set(i, what.rules.*ttl_fields[i].second);
  });
}

} // namespace signet
