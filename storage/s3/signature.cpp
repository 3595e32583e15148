#include "storage/s3/signature.hpp"

#include "messages/envelope/hmac.hpp"
#include "messages/util/base64.hpp"

#include <ctime>
#include <openssl/evp.h>
#include <openssl/sha.h>

namespace signet::storage::s3 {

std::string percent_encoded(std::string_view text, bool is_path) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_alphanumeric = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (is_alphanumeric || c == '-' || c == '.' || c == '_' || c == '~' || (is_path && c == '/'))
      out += c;
    else
      out += {'%', digits[byte >> 4], digits[byte & 15]};
  }
  return out;
}

std::string query_text(const fields& query) {
  std::string out;
  for (const auto& [name, content] : query)
    out += (out.empty() ? "" : "&") + name + "=" + percent_encoded(content);
  return out;
}

std::string sha256_hex(bytes_view content) {
  std::array<std::uint8_t, SHA256_DIGEST_LENGTH> out{};
  SHA256(content.data(), content.size(), out.data());
  return to_hex(out);
}

std::string md5_base64(bytes_view content) {
  std::array<std::uint8_t, 16> sum{};
  EVP_Digest(content.data(), content.size(), sum.data(), nullptr, EVP_md5(), nullptr);
  return to_base64(sum);
}

std::string compact_time(wall_ms time) {
  const auto seconds = static_cast<std::time_t>(value(time) / 1'000);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y%m%dT%H%M%SZ", &parts)};
}

fields sign(unsigned_request request, const credentials& as, const std::string& region, wall_ms now) {
  const auto time = compact_time(now), day = time.substr(0, 8);
  auto& headers = request.headers;
  headers["x-amz-date"] = time;
  headers["x-amz-content-sha256"] = request.body_sha256;
  if (!as.session_token.empty())
    headers["x-amz-security-token"] = as.session_token;
  std::string lines, names;
  for (const auto& [name, content] : headers) {
    lines += name + ":" + content + "\n";
    names += (names.empty() ? "" : ";") + name;
  }
  const auto canonical = request.method + "\n" + request.path + "\n" + request.query + "\n" + lines + "\n" + names +
                         "\n" + request.body_sha256;
  const auto scope = day + "/" + region + "/s3/aws4_request";
  const auto to_sign = "AWS4-HMAC-SHA256\n" + time + "\n" + scope + "\n" + sha256_hex(as_bytes(canonical));
  auto chained = hmac_sha256{as_bytes("AWS4" + as.secret)}.add(day).finish();
  for (const auto step : std::initializer_list<std::string_view>{region, "s3", "aws4_request", to_sign})
    chained = hmac_sha256{chained.view()}.add(step).finish();
  headers["authorization"] = "AWS4-HMAC-SHA256 Credential=" + as.key_id + "/" + scope + ", SignedHeaders=" + names +
                             ", Signature=" + chained.hex();
  return std::move(headers);
}

} // namespace signet::storage::s3
