// Backups that somebody hands on: what can be read comes back the same when it is written, and nothing is believed that is not whole.
#include "storage/snapshot/digest.hpp"
#include "storage/backup/archive.hpp"
#include "storage/backup/backup_archive.hpp"

#include <algorithm>
#include <cstdlib>
#include <sys/mman.h>

using namespace signet;

namespace {
void insist(bool holds) {
  if (!holds)
    std::abort();
}
} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const bytes_view input{data, size};
  if (const auto manifest = storage::read_backup_manifest(as_text(input)))
    insist(storage::read_backup_manifest(storage::to_text(*manifest)) == *manifest);

  bytes again;
  const bool records = storage::read_log_part(input, [&](const storage::log_record& record) {
    storage::append_to_log_part(again, record);
    return true;
  });
  if (records)
    insist(std::ranges::equal(again, input));

  snapshot_mark found{log_index{100}};
  (void)storage::add_to_digest(found, input);
  storage::archive_reading plain;
  (void)storage::read_archive({}, 1, [&](std::size_t) { return to_bytes(input); }, plain);

  const descriptor file{::memfd_create("backup", MFD_CLOEXEC)};
  insist(file && ::write(file.get(), data, size) == static_cast<ssize_t>(size));
  static const auto known = operator_key::from_text(as_bytes("signet-key-v1 " + std::string(64, 'a')));
  if (auto archive = storage::backup_reader::open("/proc/self/fd/" + std::to_string(file.get())); archive && (!archive->locked() || archive->unlock(*known)))
    for (std::size_t part = 0; part < archive->manifest().parts.size(); ++part)
      if (const auto content = archive->read(part))
        insist(content->size() + (archive->locked() ? data_key::box_overhead : 0) == archive->manifest().parts[part].size_bytes);
  return 0;
}
