#include "storage/tables/invocation_tables.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_KEY(invocation_key)
SIGNET_VALUE(letter_terms_row, row.terms.what <= letter_kind::report && row.mode <= retry_mode::cancel)
SIGNET_VALUE(letter_count_row)
SIGNET_VALUE(begun_row)
SIGNET_KEY(invocation_order_key, row.state <= invocation_state::unknown)

constexpr std::uint8_t short_status_mark = 0xff;
/// In the order of their bits.
constexpr std::array later_invocation_flags{&invocation_row::is_shielded, &invocation_row::has_deferred_cancellation,
                                            &invocation_row::is_cancelled_by_erasure,
                                            &invocation_row::has_parked_dialogue, &invocation_row::was_parked};

void invocation_row::encode(bytes& out) const {
  append_u64(out, id);
  append_u64(out, value(release));
  append_u32(out, steps);
  for (const bool flag : {pinned, calls, moved, retried})
    out.push_back(flag ? 1 : 0);
  unsigned bits = 0;
  for (std::size_t bit = 0; bit < later_invocation_flags.size(); ++bit)
    bits |= this->*later_invocation_flags.at(bit) ? 1U << bit : 0;
  if (bits != 0)
    out.push_back(static_cast<std::uint8_t>(bits));
}

std::optional<invocation_row> invocation_row::decode(bytes_view raw) {
  reader in{raw};
  invocation_row row{in.u64(), in.as<log_index>(), in.u32(), in.flag(), in.flag(), in.flag(), in.flag()};
  if (in.good() && !in.done()) {
    const unsigned bits = in.u8();
    in.insist(bits != 0 && bits >> later_invocation_flags.size() == 0);
    for (std::size_t bit = 0; bit < later_invocation_flags.size(); ++bit)
      row.*later_invocation_flags.at(bit) = (bits >> bit & 1U) != 0;
  }
  return whole(in, std::move(row));
}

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
