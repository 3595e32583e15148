#include "storage/backup/restore_note.hpp"

#include "messages/envelope/secret_file.hpp"
#include "messages/util/bounded_input.hpp"
#include "messages/util/sync_directory.hpp"

namespace signet::storage {

status write_restore_note(const std::filesystem::path& data, const erasure_list& what) {
  return write_secret_file(data / restore_note_name, as_bytes(to_json(what).dump()), standing_file::is_replaced);
}

result<std::optional<erasure_list>> read_restore_note(const std::filesystem::path& data) {
  const auto file = data / restore_note_name;
  if (std::error_code failed; !std::filesystem::exists(file, failed))
    return std::nullopt;
  constexpr std::size_t note_bytes_max = 1 << 30;
  auto note =
      read_file(file, note_bytes_max).and_then([](const bytes& text) { return read_erasure_list(as_text(text)); });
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
