#include "handler_store.hpp"

#include "context_parts.hpp"

namespace signet::bots {

/// Owns everything to which the variables of a suspended handler can refer.
class handler_store::kept_handler {
public:
  kept_handler(const program::parts& kind, turn_request request)
      : now_{std::move(request)}, replay_{now_}, turn_{kind, replay_.request(0), replay_, outside_} {
    now_.journal = {};
    replay_.keeps_dialogue_in = &dialogue_;
  }

  /// The number of turns that it has seen.
  std::size_t seen() const { return replay_.past.size(); }
  const context::parts& turn() const { return turn_; }
  bool can_resume() const { return dialogue_ && replay_.waiting && !replay_.awaited.empty(); }

  turn_result run_turn(const turn_request& request, const outside_world& outside, const row_source& more_rows,
                       const checkpoint_sink& checkpoint) {
    if (dialogue_)
      now_ = request;
    replay_.first_live = std::min(replay_.first_live, seen());
    auto& current = replay_.live.emplace_back(now_);
    outside_ = outside;
    replay_.checkpoint = checkpoint;
    replay_.more_rows = [&](const rows_wanted& wanted) {
      const bool has_read = more_rows && more_rows(wanted);
      if (has_read)
        current.rows.push_back(request.rows.back());
      return has_read;
    };
    auto result = result_of_run(turn_, context_, run());
    replay_.more_rows = nullptr;
    current.config.clear();
    if (!result.journal || !result.journal->resumable) {
      dialogue_.reset();
      return result;
    }
    // The next turn must know no more of the state than a replay would.
    const bool has_state = result.journal->keeps_state || replay_.known_state;
    replay_.past.push_back({.request = {}, .saw_state = has_state, .awaited = replay_.awaited, .was_live = true});
    return result;
  }

  /// Null: `instead` is the result.
  std::shared_ptr<step_function> find_step(const turn_request& request, turn_result& instead) {
    std::exception_ptr failed;
    if (!dialogue_) {
      failed = run();
    } else if (!request.journal.empty()) { // otherwise other steps of this wait may be reading the context
      std::ranges::move(read_journal(request), std::back_inserter(replay_.past));
      failed = run();
    }
    if (auto step = !failed && can_resume() ? replay_.waiting->step_at(*request.step) : nullptr)
      return step;
    instead = result_of_run(turn_, context_, failed);
    if (!failed && !dialogue_ && replay_.waiting) {
      instead.error = "c.run needs a dialogue that the handler returns, and not one that it runs itself";
      instead.rule.attempts = 1;
    } else {
      instead.rule = {};
    }
    return nullptr;
  }

private:
  std::exception_ptr run() { return run_handler(turn_, context_, dialogue_ ? &*dialogue_ : nullptr); }

  turn_request now_;
  outside_world outside_;
  course replay_;
  context::parts turn_;
  context context_{turn_};
  std::optional<dialogue> dialogue_; // last, so that it is destroyed first
};

turn_result handler_store::run(const program& of, const turn_request& request, const outside_world& outside,
                               const row_source& more_rows, const checkpoint_sink& checkpoint) {
  if (request.step)
    return prepare_step(of, request, outside)({});
  if (!request.cache || request.given_up)
    return run_turn(of, request, outside, more_rows, checkpoint);
  turn_result result;
  if (auto handler = take(of, request, result)) {
    result = handler->run_turn(request, outside, more_rows, checkpoint);
    put(request, std::move(handler));
  }
  return result;
}

handler_store::prepared_step handler_store::prepare_step(const program& of, const turn_request& request,
                                                         const outside_world& outside, const progress_sink& progress) {
  turn_result instead;
  auto handler = take(of, request, instead);
  auto step = handler ? handler->find_step(request, instead) : nullptr;
  if (step)
    put(request, handler);
  // The function may refer to the variables of its handler, which therefore has to outlive it.
  return [id = request.id, handler, step, outside, progress, instead](const std::stop_token& stop) {
    auto result = step ? run_step(handler->turn(), *step, outside, progress, stop) : instead;
    result.id = id;
    return result;
  };
}

std::shared_ptr<handler_store::kept_handler> handler_store::take(const program& of, const turn_request& request,
                                                                 turn_result& instead) {
  std::shared_ptr<kept_handler> found;
  if (request.cache) {
    const std::lock_guard lock{mutex_};
    for (const auto key : request.cache->drop)
      handlers_.erase(key);
    if (auto kept = handlers_.extract(request.cache->key))
      found = std::move(kept.mapped());
  }
  const auto from = request.cache ? request.cache->from : 0;
  if (found && found->seen() == from)
    return found;
  const auto* kind = find_kind(of, request);
  if (kind != nullptr && from == 0 && !request.journal.empty())
    return std::make_shared<kept_handler>(*kind, request);
  instead.id = request.id;
  instead.needs_journal = true;
  if (kind == nullptr)
    instead = missing_kind(request);
  return nullptr;
}

void handler_store::put(const turn_request& request, std::shared_ptr<kept_handler> handler) {
  const std::lock_guard lock{mutex_};
  if (request.cache && handler->can_resume())
    handlers_.insert_or_assign(request.cache->key, std::move(handler));
}

} // namespace signet::bots
