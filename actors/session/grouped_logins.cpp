#include "actors/session/grouped_logins.hpp"

#include "storage/views/read.hpp"

namespace signet {

caf::result<entry_result> grouped_logins::add(session_opening opening) {
  auto answer = self_->make_response_promise<entry_result>();
  waiting_.push_back({std::move(opening), answer});
  if (!is_busy_)
    propose_due();
  return answer;
}

void grouped_logins::propose_due() {
  is_busy_ = !waiting_.empty();
  if (!is_busy_)
    return;
  if (const auto now = services_.clock->steady(); !entries_.take(now))
    return self_->delayed_send(self_, std::chrono::milliseconds{entries_.wait_ms(now)}, follow_atom_v);

  const auto logins = std::make_shared<std::vector<waiting_login>>();
  std::vector<session_opening> openings;
  for (; !waiting_.empty() && openings.size() < openings_per_entry_max; waiting_.pop_front())
    openings.push_back(logins->emplace_back(std::move(waiting_.front())).opening);
  const std::chrono::milliseconds timeout{services_.settings.entry_timeout_ms};
  self_->request(services_.replica, timeout, propose_entry{share(sessions_opened_entry(openings)), true})
      .then([this, logins](const entry_result& applied) { finish(*logins, applied.index); },
            [this, logins](const caf::error& why) {
              for (auto& each : *logins)
                each.answer.deliver(why);
              propose_due();
            });
}

void grouped_logins::finish(std::vector<waiting_login>& logins, log_index index) {
  for (const auto txn = services_.disk->read(); auto& [opening, answer] : logins) {
    const auto row = storage::find_session(txn, opening.key.identity, opening.key.client_id);
    entry_result out;
    out.index = index;
    out.epoch = value(index);
    out.code = row && row->epoch == out.epoch && row->device == opening.key.device ? ec::ok : ec::not_found;
    answer.deliver(std::move(out));
  }
  propose_due();
}

} // namespace signet
