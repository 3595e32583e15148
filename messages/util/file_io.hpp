#pragma once
// Whole reads and writes at a place of an open file.

#include "messages/bytes.hpp"
#include "messages/errors.hpp"
#include "messages/util/descriptor.hpp"

namespace signet {

/// corrupt: the file ends before. io.
result<bytes> read_exactly(const descriptor& from, std::uint64_t at, std::size_t size);
/// disk_full, io.
status write_exactly(const descriptor& to, std::uint64_t at, bytes_view content);
/// What errno says now.
std::unexpected<error> io_failure(const std::string& doing);

} // namespace signet
