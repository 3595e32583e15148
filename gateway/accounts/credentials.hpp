#pragma once
// Passwords and the other secrets of an account.
//
// The gateway generates every password, with 107 random bits. No dictionary or search can find such a password from its
// hash, so a fast keyed hash suffices, and logins stay cheap for thousands of devices and for each HTTP request.

#include "gateway/accounts/settings.hpp"
#include "messages/envelope/hmac.hpp"

namespace signet::gateway {

/// Settings with a new id and secret, and no password yet.
account_settings make_account_settings();
/// Stores the hash of a new password, and returns the password.
std::string set_new_password(account_settings& of);

/// What a client has logged in with.
struct credential {
  digest password_hash{};
  std::string certificate{}; ///< the serial number of a verified one; empty: it has given a password
  std::int64_t issued_s = 0; ///< of that certificate
};
credential password_credential(const account_config& account, std::string_view password);
/// Whether the account takes it now.
bool accepts(const account_config& account, const credential& given);
/// For an account that is added again: like its password, the certificates from before its removal no longer work.
void revoke_earlier_certificates(account_settings& of);
/// Tells which of its passwords a client has used, and reveals nothing about it.
std::string password_mark(const account_config& account, const digest& password_hash);
/// What a client is told whose credential is no longer accepted.
std::string reason_for_ending(const credential& given);
/// In upper case, without separators and leading zeros. Nothing: it is not hexadecimal.
std::optional<std::string> parse_serial_number(std::string_view text);

/// Stores the hash of a new secret, and returns the secret.
std::string set_new_hook_secret(const account_config& account, hook_settings& of);
/// Null: the account has no hook with this secret.
const hook_settings* find_hook(const account_config& account, std::string_view secret);

/// Stores a new secret in the format of Standard Webhooks.
void set_new_webhook_secret(account_settings& of);
std::optional<bytes> webhook_signing_key(const account_settings& of);

/// A hash under the account's secret. Hashes for different purposes are independent.
digest keyed_hash(const account_config& account, std::string_view purpose,
                  std::initializer_list<std::string_view> parts);

} // namespace signet::gateway
