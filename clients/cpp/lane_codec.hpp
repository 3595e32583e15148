#pragma once
// The stored form of a lane. Numbers are big-endian, and a sized field begins with its length as u32.
//
//   lane file  "signet lane 2\n" ‖ n u64 ‖ link ‖ readers, sized ‖ waiting, taken and refused messages, each sized
//   message    n u64 ‖ log index u64 ‖ link ‖ tag, sized ‖ body, sized

#include "clients/cpp/home.hpp"

namespace signet::client_core {

/// These two are also for the gateway's store. The first appends a sized field if `is_sized`.
void append_lane_messages(bytes& out, std::span<const lane_file::pending> messages, bool is_sized);
/// Adds to `into`. False: they are malformed.
[[nodiscard]] bool read_lane_messages(bytes_view raw, std::vector<lane_file::pending>& into);

bytes encode_lane_file(const lane_file& lane);
/// Nothing: it is damaged.
std::optional<lane_file> decode_lane_file(bytes_view raw);
/// A lane that was never saved is empty. corrupt: it is damaged.
result<lane_file> read_lane_file(const std::filesystem::path& file);

} // namespace signet::client_core
