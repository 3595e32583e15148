#include "clients/cpp/attachment_metadata.hpp"

#include "messages/util/json_fields.hpp"
#include "messages/util/json_input.hpp"

#include <sodium.h>

namespace signet::client_core {
namespace {

std::array<std::uint8_t, 12> nonce_of_chunk(std::uint32_t chunk) {
  std::array<std::uint8_t, 12> out{};
  std::ranges::copy(big_endian(chunk), out.end() - 4);
  return out;
}

} // namespace

bytes attachment_metadata::lock(std::uint32_t chunk, bytes plain) const {
  if (key.is_zero())
    return plain;
  bytes out(plain.size() + chunk_bytes - private_chunk_bytes);
  crypto_aead_chacha20poly1305_ietf_encrypt(out.data(), nullptr, plain.data(), plain.size(), nullptr, 0, nullptr,
                                            nonce_of_chunk(chunk).data(), key.raw.data());
  return out;
}

result<bytes> attachment_metadata::unlock(std::uint32_t chunk, bytes_view locked) const {
  auto out = to_bytes(locked);
  unsigned long long size = out.size();
  if (!key.is_zero() &&
      crypto_aead_chacha20poly1305_ietf_decrypt(out.data(), &size, nullptr, out.data(), out.size(), nullptr, 0,
                                                nonce_of_chunk(chunk).data(), key.raw.data()) != 0)
    return fail(ec::bad_signature, "the file cannot be decrypted with the key that its author sent");
  out.resize(size);
  return out;
}

std::string to_json_text(const attachment_metadata& metadata) {
  json_fields::json out{{"name", metadata.name},
                        {"size", metadata.size_bytes},
                        {"owner", metadata.owner.hex()},
                        {"root", metadata.root.hex()}};
  if (!metadata.key.is_zero())
    out["key"] = metadata.key.hex();
  if (!metadata.text.empty())
    out["text"] = metadata.text;
  return out.dump(-1, ' ', false, json_fields::json::error_handler_t::replace);
}

std::optional<attachment_metadata> parse_attachment_metadata(bytes_view body) try {
  const auto fields = parse_json<json_fields::json>(as_text(body));
  attachment_metadata out;
  json_fields::read(fields, "owner", out.owner);
  json_fields::read(fields, "root", out.root);
  if (fields.contains("key"))
    json_fields::read(fields, "key", out.key);
  out.size_bytes = json_fields::number(fields, "size", file_bytes_max);
  out.name = json_fields::text(fields, "name");
  out.text = fields.contains("text") ? json_fields::text(fields, "text") : "";
  return out;
} catch (const json_fields::wrong_field&) {
  return std::nullopt;
}

std::string media_type_of(std::string_view name) {
  static constexpr auto known =
      std::to_array<std::pair<std::string_view, std::string_view>>({{".jpg", "image/jpeg"},
                                                                    {".jpeg", "image/jpeg"},
                                                                    {".png", "image/png"},
                                                                    {".gif", "image/gif"},
                                                                    {".webp", "image/webp"},
                                                                    {".heic", "image/heic"},
                                                                    {".pdf", "application/pdf"},
                                                                    {".zip", "application/zip"},
                                                                    {".txt", "text/plain"},
                                                                    {".csv", "text/csv"},
                                                                    {".mp3", "audio/mpeg"},
                                                                    {".mp4", "video/mp4"}});
  std::string lower;
  std::ranges::transform(name, std::back_inserter(lower),
                         [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  const auto* found = std::ranges::find_if(known, [&](const auto& each) { return lower.ends_with(each.first); });
  return std::string{found == known.end() ? "application/octet-stream" : found->second};
}

} // namespace signet::client_core
