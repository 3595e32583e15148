// Sends a tell to any number of actors, with one page of them in each turn.
#include "context_parts.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

constexpr std::size_t page_tells_max = 200, page_tell_bytes_max = std::size_t{192} * 1024;

class paged_tells final : public running_wait {
public:
  paged_tells(context::parts& turn, wait_state& whole)
      : turn_{turn}, whole_{whole}, page_size_{std::clamp<std::size_t>(page_tell_bytes_max /
                                                                           (whole.call.body.size() + key_bytes_max),
                                                                       1, page_tells_max)} {
    if (whole.stands != wait_state::phase::created || whole.timeout)
      throw error{"c.tell_many is awaited once, and without a timeout"};
    whole.stands = wait_state::phase::succeeded;
    turn.course.records_settings = true;
    if (!turn.result.mail.empty() || !turn.rows.empty()) // a page may not fit this turn
      end_turn();
  }

  bool run() override {
    for (;;) {
      if (pause_ && !pause_->run())
        return false;
      if (pause_) {
        whole_.stands = sleep_.stands;
        whole_.failure = sleep_.failure;
      }
      const auto told = has_more_ && whole_.stands == wait_state::phase::succeeded ? whole_.tell_more(page_size_) : 0;
      if (told == 0)
        return true;
      has_more_ = told == page_size_;
      end_turn();
    }
  }

private:
  void end_turn() {
    sleep_ = {wait_state::kind::sleep};
    pause_ = start_group(turn_, sleep_);
  }

  context::parts& turn_;
  wait_state& whole_;
  const std::size_t page_size_;
  bool has_more_ = true;
  wait_state sleep_;
  std::unique_ptr<running_wait> pause_;
};

/// `next_keys` returns at most as many keys as it is asked for.
void prepare_tells(context::parts& turn, std::string_view kind, const parcel& what, auto next_keys) {
  turn.need_journal("c.tell_many");
  auto tell_more = [&turn, kind = std::string{kind}, what, next_keys = std::move(next_keys)](std::size_t max) mutable {
    std::vector<actor_mail> tells;
    for (const auto& key : next_keys(max))
      tells.push_back(mail_to(turn, kind, key, what));
    const auto count = tells.size();
    turn.post(std::move(tells));
    return count;
  };
  turn.course.waits.push_back(
      {.what = wait_state::kind::tells, .call = {.body = what.body}, .tell_more = std::move(tell_more)});
}

} // namespace

std::unique_ptr<running_wait> start_tells(context::parts& turn, wait_state& whole) {
  return std::make_unique<paged_tells>(turn, whole);
}

wait_group<void> context::tell_many(std::string_view kind, std::vector<typed_key> keys, const parcel& what) {
  prepare_tells(parts_, kind, what, [keys = std::move(keys), done = std::size_t{0}](std::size_t max) mutable {
    const auto page = std::span{keys}.subspan(done, std::min(max, keys.size() - done));
    done += page.size();
    return page;
  });
  return wait_group<void>{*this};
}

wait_group<void> context::tell_many(std::string_view kind, const any_table& keys, const parcel& what) {
  prepare_tells(parts_, kind, what, [keys, from = std::string{}](std::size_t max) mutable {
    std::vector<typed_key> page;
    for (const auto& row : keys.read(from, "", max))
      page.push_back(row.first);
    if (!page.empty())
      from = page.back().encoded() + '\1';
    return page;
  });
  return wait_group<void>{*this};
}

} // namespace signet::bots
