#include "gateway/accounts/credentials.hpp"

#include "messages/envelope/labels.hpp"
#include "messages/seams.hpp"
#include "messages/util/base64.hpp"

namespace signet::gateway {
namespace {

constexpr std::string_view webhook_secret_prefix = "whsec_";

digest hash_under(const digest& secret, std::string_view purpose, std::initializer_list<std::string_view> parts) {
  hmac_sha256 out{secret.view()};
  const auto add = [&](std::string_view part) { out.add(big_endian(std::uint64_t{part.size()})).add(part); };
  add(purpose);
  std::ranges::for_each(parts, add);
  return out.finish();
}

} // namespace

account_settings make_account_settings() {
  return {.id = random_id<account_id>(system_random()).hex(), .secret = random_id<digest>(system_random()).hex()};
}

std::string set_new_password(account_settings& of) {
  // Some firmware truncates passwords after 19 characters, or mishandles punctuation.
  constexpr std::size_t length = 18;
  constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
  std::string out;
  while (out.size() < length)
    for (const std::size_t each : random_id<digest>(system_random()).raw)
      if (each % 64 < alphabet.size() && out.size() < length)
        out += alphabet[each % 64];
  of.password_hash = hash_under(digest::parse(of.secret).value(), "password", {out}).hex();
  return out;
}

credential password_credential(const account_config& account, std::string_view password) {
  return {keyed_hash(account, "password", {password})};
}

bool accepts(const account_config& account, const credential& given) {
  if (!given.certificate.empty())
    return !std::ranges::contains(account.settings.revoked, parse_serial_number(given.certificate)) &&
           given.issued_s >= account.settings.revoked_before_s.value_or(INT64_MIN);
  return are_equal_secrets(given.password_hash, account.password_hash) ||
         (account.old_password_hash && are_equal_secrets(given.password_hash, *account.old_password_hash));
}

void revoke_earlier_certificates(account_settings& of) {
  of.revoked_before_s = static_cast<std::int64_t>(value(system_clock().wall()) / 1'000);
}

std::string password_mark(const account_config& account, const digest& password_hash) {
  return "password " + keyed_hash(account, "password mark", {as_text(password_hash.view())}).hex().substr(0, 8);
}

std::string reason_for_ending(const credential& given) {
  return given.certificate.empty() ? "the password of the account has changed" : "the certificate is revoked";
}

std::optional<std::string> parse_serial_number(std::string_view text) {
  for (const std::string_view prefix : {"serial=", "0x"})
    text.remove_prefix(text.starts_with(prefix) ? prefix.size() : 0);
  std::string out;
  for (const unsigned char each : text) {
    if (std::isxdigit(each) != 0)
      out += static_cast<char>(std::toupper(each));
    else if (each != ':' && each != ' ')
      return std::nullopt;
  }
  if (out.empty())
    return std::nullopt;
  return out.substr(std::min(out.find_first_not_of('0'), out.size() - 1));
}

std::string set_new_hook_secret(const account_config& account, hook_settings& of) {
  std::array<std::uint8_t, 20> drawn{};
  system_random().fill(drawn);
  auto secret = to_hex(drawn);
  of.secret_hash = keyed_hash(account, "hook", {secret}).hex();
  return secret;
}

const hook_settings* find_hook(const account_config& account, std::string_view secret) {
  const auto hash = keyed_hash(account, "hook", {secret});
  const auto found = std::ranges::find_if(account.settings.hooks, [&](const hook_settings& each) {
    return are_equal_secrets(hash, digest::parse(each.secret_hash).value_or(digest{}));
  });
  return found == account.settings.hooks.end() ? nullptr : &*found;
}

void set_new_webhook_secret(account_settings& of) {
  of.webhook_secret = std::string{webhook_secret_prefix} + to_base64(random_id<digest>(system_random()).view());
}

std::optional<bytes> webhook_signing_key(const account_settings& of) {
  const std::string_view secret = of.webhook_secret;
  if (!secret.starts_with(webhook_secret_prefix) || secret == webhook_secret_prefix)
    return std::nullopt;
  return from_base64(secret.substr(webhook_secret_prefix.size()));
}

digest keyed_hash(const account_config& account, std::string_view purpose,
                  std::initializer_list<std::string_view> parts) {
  return hash_under(account.secret, purpose, parts);
}

} // namespace signet::gateway
