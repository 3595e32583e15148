#include "actors/session/gateway_requests.hpp"

#include "actors/supervision/guard.hpp"
#include "messages/entries/entry_reader.hpp"
#include "storage/retention/restores.hpp"
#include "storage/views/gateway_state.hpp"
#include "storage/views/level.hpp"

namespace signet {

bool gateway_requests::take(const gateway_frame& request) {
  switch (request.what) {
    case gateway_frame::kind::status: answer(request.number, find_status(services_.disk->read())); return true;
    case gateway_frame::kind::read: return read_rows(request.number, request.content);
    case gateway_frame::kind::write: return write(request.number, request.content, false);
    case gateway_frame::kind::write_before_batch: return write(request.number, request.content, true);
    default: return false;
  }
}

admin::gateway_status gateway_requests::find_status(const storage::read_txn& txn) const {
  const auto lease = storage::read_gateway_lease(txn, key_);
  const bool is_too_old = storage::find_level(txn) < storage::level_of_gateway_state;
  return {.error = std::string{is_too_old ? name(ec::wrong_format) : ""},
          .index = value(storage::read_applied(txn).index),
          .restored_ms = value(storage::last_restore_time(txn, {})),
          .has_quorum = !services_.counts->is_stale,
          .number = lease.number,
          .epoch = lease.epoch,
          .sequence = lease.sequence,
          .challenge = value(lease.challenge),
          .edited = value(lease.edited),
          .holder = lease.holder};
}

void gateway_requests::answer(std::uint32_t number, const admin::gateway_status& status, bytes_view rows) {
  auto content = to_bytes(as_bytes(to_json_text(status) + "\n"));
  append(content, rows);
  bytes frame;
  append(frame, gateway_frame{gateway_frame::kind::answer, number, content});
  output_->add_frame(frame);
  output_->flush(true);
}

bool gateway_requests::read_rows(std::uint32_t number, bytes_view request) {
  constexpr std::size_t key_bytes = 1 + permalink::size + gateway_row_name::size + sizeof(std::uint16_t);
  if (request.size() != key_bytes + sizeof(log_index))
    return false;
  auto key = to_bytes(key_.view());
  append(key, request.first(key_bytes));
  const auto after = storage::gateway_row_key::decode(key);
  if (!after)
    return false;

  const auto txn = services_.disk->read();
  const auto page_bytes = std::min<std::size_t>(services_.settings.output_pause_bytes / 2, 256 << 10);
  auto page = storage::read_gateway_rows(txn, *after, log_index{read_u64(&request[key_bytes])}, page_bytes);
  auto status = find_status(txn);
  status.has_more = page.has_more;
  answer(number, status, gateway_updated_entry({.gateway = key_, .puts = std::move(page.rows)}));
  return true;
}

bool gateway_requests::write(std::uint32_t number, bytes_view request, bool is_followed) {
  const aligned_bytes copy{request};
  const auto entry = read_entry(copy.view());
  const auto* const update = entry ? std::get_if<gateway_update>(&entry->what) : nullptr;
  if (update == nullptr || update->gateway != key_)
    return false;
  propose(number, share(gateway_updated_entry(*update)), false, is_followed);
  return true;
}

/// Acknowledgements are saves too, so they continue while the disk is nearly full. The gateway then takes no new data.
void gateway_requests::propose(std::uint32_t number, const shared_bytes& entry, bool uses_reserve, bool is_followed) {
  const auto finish = [this, number, uses_reserve](ec code, log_index written) {
    auto status = find_status(services_.disk->read());
    status.error = code == ec::ok ? "" : name(code);
    status.written = value(written);
    status.is_disk_full = uses_reserve;
    answer(number, status);
  };
  // The replica answers every proposal, and a timeout would wake the clock's thread for each.
  self_->request(services_.replica, caf::infinite, propose_entry{entry, uses_reserve, true, nullptr, is_followed})
      .then([finish](const entry_result& applied) { finish(applied.code, applied.index); },
            [=, this](const caf::error& why) {
              const auto problem = from_caf(why);
              if (!uses_reserve && may_use_reserve(problem))
                return propose(number, entry, true, false);
              finish(problem.code, {});
            });
}

} // namespace signet
