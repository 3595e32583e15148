#include "storage/backup/restore_note.hpp"

#include "messages/envelope/secret_file.hpp"
#include "messages/util/sync_directory.hpp"

#include <fstream>

namespace signet::storage {

status write_restore_note(const std::filesystem::path& data, const erasure_list& what) {
  return write_secret_file(data / restore_note_name, as_bytes(to_json(what).dump()), standing_file::is_replaced);
}

result<std::optional<erasure_list>> read_restore_note(const std::filesystem::path& data) {
  const auto file = data / restore_note_name;
  if (std::error_code failed; !std::filesystem::exists(file, failed))
    return std::nullopt;
  std::ifstream in{file};
  auto note = read_erasure_list(std::string{std::istreambuf_iterator<char>{in}, {}});
  if (!note)
    return fail(ec::corrupt,
                "cannot read " + file.string() + ": " + note.error().context + ". Restore the backup again");
  return std::move(*note);
}

void remove_restore_note(const std::filesystem::path& data) {
  if (std::error_code failed; std::filesystem::remove(data / restore_note_name, failed))
    (void)sync_directory(data);
}

} // namespace signet::storage
