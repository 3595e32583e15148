#pragma once
// What nodes say to each other about files. A node ignores a word that it does not know.
//
//   word u8 ‖ id 32 ‖ number u32 ‖ rest
//     who, have     the sender has so many blocks; all of them only once they are synced. `who` wants the same back
//     full          it has no room for the file
//     get           from this block on; rest: how many blocks, u32
//     blocks        rest: those blocks
//     check         verify your copy, unless you have done so within this many milliseconds
//     checked       so many blocks are good; rest: a copy_state, u8
//     keep          verify your copy, if the log's file bucket setting is the one in rest, an index u64
//     kept          the number is a copy_state; rest: as in the question
//     find          look for an object in your bucket; rest: its name
//     found         the number is 1 if it is there, and 0 if not; rest: as in the question

#include "messages/bytes.hpp"
#include "messages/ids.hpp"

namespace signet {

enum class file_word : std::uint8_t { who, have, full, get, blocks, check, checked, keep, kept, find, found };
enum class copy_state : std::uint8_t { lacking, verified, verifying };

struct file_frame {
  static constexpr std::size_t head_bytes = 1 + digest::size + 4;
  file_word what{};
  digest id{};
  std::uint32_t number = 0;
  bytes_view rest{};

  bytes encode() const {
    bytes out(1, static_cast<std::uint8_t>(what));
    append(out, id.view());
    append_u32(out, number);
    append(out, rest);
    return out;
  }
  /// The frame points into `raw`.
  static std::optional<file_frame> decode(bytes_view raw) {
    if (raw.size() < head_bytes)
      return std::nullopt;
    return file_frame{file_word{raw[0]}, *digest::from(raw.subspan(1, digest::size)), read_u32(&raw[head_bytes - 4]),
                      raw.subspan(head_bytes)};
  }
};

} // namespace signet
