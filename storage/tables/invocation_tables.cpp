#include "storage/tables/invocation_tables.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_KEY(invocation_key)
SIGNET_VALUE(invocation_row)
SIGNET_VALUE(begun_row)
SIGNET_KEY(invocation_order_key, row.state <= invocation_state::unknown)

constexpr std::uint8_t short_status_mark = 0xff;

void invocation_status::encode(bytes& out) const {
  if (is_short) {
    out.push_back(short_status_mark);
    return codec::write(out, wait, false);
  }
  codec::write(out, turn, false);
  codec::write(out, wait, false);
  append_u64(out, value(failed_at));
  append_u64(out, killed);
}

std::optional<invocation_status> invocation_status::decode(bytes_view raw) {
  invocation_status row{.is_short = !raw.empty() && raw.front() == short_status_mark};
  reader in{raw.subspan(row.is_short ? 1 : 0)};
  if (!row.is_short)
    codec::read(in, row.turn, false);
  codec::read(in, row.wait, false);
  if (!row.is_short) {
    row.failed_at = in.as<log_index>();
    row.killed = in.u64();
  }
  in.insist(std::max(row.turn.state, row.wait.state) <= invocation_state::unknown);
  return whole(in, std::move(row));
}

} // namespace signet::storage
