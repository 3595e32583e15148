#pragma once
// The bank of the simulator, written with the SDK. A clerk sends "ID FROM TO AMOUNT". A teller debits one account,
// which pays a fee to a service outside, and credits the other.
//
//   account/N   state: what it has gained. Rows "debits", by transfer
//   teller/N    rows "ended": how often a transfer has come to its end

#include "signet/bot.hpp"

namespace signet::simulation {

/// "1"; "2", which makes one more call and gives its request another name; "1 broken" and "2 broken", which fail after
/// some debits.
const bots::program& bank_release(std::string_view version);
/// Of a state or a row.
std::int64_t ledger_amount(bytes_view stored);

} // namespace signet::simulation
