#include "actors/sender/lane_gate.hpp"
#include "storage/views/proven_links.hpp"

namespace signet {
namespace {

/// Lanes of one author with messages of which nobody knows whether they stand. Above it the oldest knowledge goes.
constexpr std::size_t in_doubt_max = 4'096;

bool is_attachment_call(const outcome& actual, const outcome& predicted) {
  return predicted.good() && (actual.code >= outcome_code::file_missing || actual.code == outcome_code::malformed);
}

} // namespace

/// One lane within one batch.
struct lane_gate::lane_here {
  lane_number applied_n{};        // what the views hold
  lane_number in_flight_n{};      // and what is on its way
  numbers in_doubt;               // and what may be
  numbers fresh;                  // of this batch, what stands nowhere yet
  storage::lane_judge judge;      // begins behind what is on its way
  bool known_recipient = false, over_quota = false;
  bool uncertain = false;         // what is on its way may not come
  bool moved = false;
};

lane_gate::verdict lane_gate::judge(const public_key& signer, std::span<const message_view> messages,
                                    std::optional<outcome_code> barred, lane_lookup& applied) {
  verdict out;
  out.outcomes.reserve(messages.size());
  std::unordered_map<permalink, lane_here, id_hash> lanes;
  lane_here* last = nullptr;
  permalink last_recipient;
  std::optional<storage::proven_links> proven;
  for (const auto& message : messages) {
    // Every message starts as refused.
    outcome said;
    if (message.problem) {
      said.code = *message.problem;
      out.outcomes.push_back(said);
      continue;
    }
    const auto& header = message.header;
    const lane_id id{signer, header.recipient};
    if (!last || last_recipient != header.recipient) {
      auto [found, is_new] = lanes.try_emplace(header.recipient);
      last = &found->second;
      last_recipient = header.recipient;
      if (is_new) {
        auto tail = applied.tail(id);
        last->applied_n = tail.n;
        last->known_recipient = applied.recipient_known(header.recipient);
        last->over_quota = applied.is_over_quota(header.recipient);
        if (auto flying = in_flight_.find(id); flying != in_flight_.end()) {
          last->uncertain = flying->second.uncertain;
          if (flying->second.tail.n > tail.n)
            tail = flying->second.tail;
        }
        last->in_flight_n = tail.n;
        if (auto doubt = in_doubt_.find(id); doubt != in_doubt_.end())
          last->in_doubt = doubt->second;
        last->judge = storage::lane_judge(tail.n, tail.link);
      }
    }
    bool is_unproven = false;  // its number is pruned, so it is refused but is no evidence of a fork
    auto why = barred;
    if (header.author != author_)
      why = outcome_code::malformed;
    else if (last->over_quota)
      why = barred.value_or(outcome_code::rate_limited);
    else if (header.cluster != cluster_ || !last->known_recipient)
      why = outcome_code::not_for_here;
    out.maybe = out.maybe || (header.n > last->applied_n && (header.n <= last->in_flight_n || last->in_doubt.hold(header.n)));
    if (header.n <= last->in_flight_n && header.n > last->applied_n) {
      // Stands in a batch that is not applied yet: apply will say duplicate or fork, and at which index.
      last->fresh.add({header.n, header.n});
      out.anything_to_write = true;
      out.uncertain = out.uncertain || last->uncertain;
      said.code = outcome_code::duplicate;
      out.outcomes.push_back(said);
      continue;
    }
    said = last->judge.judge({header.n, header.previous, message.link}, log_index{}, why, [&](lane_number n) {
      const auto stands = applied.standing(id, n);
      if (!stands.pruned)
        return stands;
      if (!proven)
        proven.emplace(messages.size(), [&](std::size_t leaf) { return messages[leaf]; }, [&](const permalink& to, lane_number number) {
          const auto tail = applied.tail({signer, to});
          return number < tail.n ? applied.standing({signer, to}, number).own : number == tail.n ? tail.link : link{};
        });
      const auto proof = proven->under_number_of(message.link);
      is_unproven = proof.own.is_zero();
      return proof;
    });
    if (said.code == outcome_code::accepted) {
      last->moved = true;
      last->fresh.add({header.n, header.n});
      out.anything_to_write = true;
    } else if (said.code == outcome_code::fork && !is_unproven) {
      // The evidence belongs into the log, once.
      out.anything_to_write = out.anything_to_write || !applied.fork_known(id, header.n, message.link);
    }
    const bool lacks_something =
      said.code == outcome_code::gap || (said.code == outcome_code::not_for_here && header.cluster == cluster_);
    if (lacks_something && !applied.is_complete()) {
      out.anything_to_write = true;
      last->fresh.add({header.n, header.n});
    }
    // While a lane is uncertain only what stands already can be judged.
    if (last->uncertain && said.code != outcome_code::duplicate)
      out.uncertain = true;
    out.outcomes.push_back(said);
  }
  if (out.uncertain || !out.anything_to_write)
    return out;
  out.ticket = ++last_ticket_;
  auto& batch = batches_[out.ticket];
  batch.predicted = out.outcomes;
  for (const auto& [recipient, here] : lanes) {
    if (value(here.fresh.last) == 0)
      continue;
    const lane_id id{signer, recipient};
    batch.lanes.push_back({id, here.fresh, here.moved});
    if (!here.moved)
      continue;
    auto& flying = in_flight_[id];
    flying.tail = {here.judge.tail_n(), here.judge.tail_link()};
    ++flying.batches;
  }
  return out;
}

bool lane_gate::came_too_early(std::uint64_t ticket, std::span<const outcome> actual) const {
  const auto found = batches_.find(ticket);
  if (found == batches_.end() || found->second.predicted.size() != actual.size())
    return false;
  // What only apply judges leaves gaps behind it, and would do so each time.
  for (std::size_t i = 0; i < actual.size() && !is_attachment_call(actual[i], found->second.predicted[i]); ++i)
    if (actual[i].code == outcome_code::gap && found->second.predicted[i].good())
      return true;
  return false;
}

void lane_gate::settled(std::uint64_t ticket, std::span<const outcome> actual) { end(ticket, actual, actual.empty()); }

void lane_gate::refused(std::uint64_t ticket) { end(ticket, {}, false); }

void lane_gate::end(std::uint64_t ticket, std::span<const outcome> actual, bool unknown) {
  auto node = batches_.extract(ticket);
  if (node.empty())
    return;
  const auto& batch = node.mapped();
  bool as_predicted = actual.size() == batch.predicted.size();
  for (std::size_t i = 0; as_predicted && i < actual.size(); ++i)
    as_predicted = batch.predicted[i].code != outcome_code::accepted || actual[i].good();
  for (const auto& [lane, fresh, moved] : batch.lanes) {
    if (!actual.empty()) {
      in_doubt_.erase(lane);  // what had been written before it is applied, too
    } else if (unknown) {
      if (in_doubt_.size() >= in_doubt_max)
        in_doubt_.erase(in_doubt_.begin());
      in_doubt_[lane].add(fresh);
    }
    auto found = in_flight_.find(lane);
    if (!moved || found == in_flight_.end())
      continue;
    found->second.uncertain = found->second.uncertain || !as_predicted;
    if (--found->second.batches == 0)
      in_flight_.erase(found);
  }
}

bool lane_gate::may_stand(std::uint64_t ticket, const public_key& signer, std::span<const message_view> messages,
                          std::span<const outcome> judged, lane_lookup& applied) const {
  for (std::size_t i = 0; i < messages.size(); ++i) {
    const auto code = judged[i].code;
    const bool is_new = code == outcome_code::accepted || code == outcome_code::duplicate || code == outcome_code::gap ||
                        code == outcome_code::not_for_here;
    if (messages[i].problem || !is_new || value(judged[i].index) != 0)
      continue;
    const lane_id lane{signer, messages[i].header.recipient};
    const auto n = messages[i].header.n;
    const auto doubt = in_doubt_.find(lane);
    if ((doubt != in_doubt_.end() && doubt->second.hold(n)) || n <= applied.tail(lane).n)
      return true;
    for (const auto& [other, batch] : batches_)
      for (const auto& each : batch.lanes)
        if (other < ticket && each.lane == lane && each.fresh.hold(n))
          return true;
  }
  return false;
}

} // namespace signet
