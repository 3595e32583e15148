#include "storage/backup/encrypted_document.hpp"

#include <algorithm>
#include <charconv>

namespace signet::storage {

void encrypt_document(bytes& out, std::string_view kind, bytes_view content, const data_key& key,
                      const std::string& lock) {
  const auto heading = std::string{kind} + "-v1\n", start = heading + lock + "\n";
  data_key::nonce once;
  system_random().fill(once);
  out.resize(start.size() + content.size() + data_key::box_overhead);
  std::ranges::copy(as_bytes(start), out.begin());
  key.encrypt(once, as_bytes(heading), content, out.data() + start.size());
}

result<bytes> encrypt_document(std::string_view kind, bytes_view content, const operator_key& with) {
  const auto key = data_key::generate(system_random());
  return with.lock(key, system_random()).transform([&](const std::string& lock) {
    bytes out;
    encrypt_document(out, kind, content, key, lock);
    return out;
  });
}

result<secret_bytes> decrypt_document(std::string_view kind, bytes_view document, const operator_key& with,
                                      const std::string& name) {
  return decrypt_document(kind, document, std::bind_front(&operator_key::unlock, &with), name);
}

result<secret_bytes> decrypt_document(std::string_view kind, bytes_view document, const document_unlocker& unlock,
                                      const std::string& name) {
  const auto text = as_text(document);
  const auto any_heading = std::string{kind} + "-v", heading = any_heading + "1\n";
  const auto version = text.starts_with(any_heading) ? text.substr(any_heading.size()) : "";
  if (unsigned number = 0;
      std::from_chars(version.data(), version.data() + version.size(), number).ec == std::errc{} && number > 1)
    return fail(ec::wrong_format, name + " was written by a newer release; restore it with that release");
  const auto lock_end = text.starts_with(heading) ? text.find('\n', heading.size()) : std::string_view::npos;
  if (lock_end == std::string_view::npos)
    return fail(ec::malformed, name + " is damaged, or is of another kind");
  const auto key = unlock(text.substr(heading.size(), lock_end - heading.size()));
  if (!key)
    return std::unexpected(key.error());
  auto plain = key->decrypt(as_bytes(heading), as_bytes(text.substr(lock_end + 1)));
  if (!plain)
    return fail(ec::corrupt, name + " is damaged or truncated; use another copy");
  return std::move(*plain);
}

} // namespace signet::storage
