#pragma once
// PACKING: a sixth of a small log record are zeros. Rows with keys of their own do without them, by Cap'n Proto's
// packing.
//
//   packed(zeros up to whole words ‖ value) ‖ size of the value u16
//   or, where that gains nothing: value ‖ 0 u16

#include "messages/bytes.hpp"

#include <functional>
#include <optional>

namespace signet::storage {

void append_packed(bytes& out, bytes_view value);
/// In `packed`, or in the room that it asks for. Nothing: append_packed() has not made it.
std::optional<bytes_view> unpack(bytes_view packed, const std::function<std::uint8_t*(std::size_t)>& room_for);

} // namespace signet::storage
