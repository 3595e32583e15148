#pragma once
// OPERATOR KEY: what opens a data key, and is kept elsewhere than on the disk that it protects: a key file, or a passphrase.
//
//   key file = "signet-key-v1 " ‖ 64 hexadecimal digits ‖ "\n"
//   lock     = "signet-lock-v1 key " ‖ hex of a box (data_key.hpp) of the data key under the key file's, about "signet-lock-v1"
//            | "signet-lock-v1 passphrase " ‖ hex of the data key as passphrase.hpp locks it
// The data key never changes with its lock: another operator key is another lock, and nothing is encrypted again.

#include "messages/envelope/data_key.hpp"
#include "messages/errors.hpp"

#include <filesystem>
#include <functional>

namespace signet {

class operator_key {
public:
  /// With mode 0600. already_exists, io.
  static status make_key_file(const std::filesystem::path& file, random_source& random);
  /// The content of a key file, or else a passphrase; up to the first line's end. malformed: a key file that was cut or changed.
  static result<operator_key> from_text(bytes_view text);

  /// Another spelling of it, which unlock() tries as a passphrase when this one does not fit. Each costs as much as a guess.
  void also_try(bytes_view spelling);
  /// For a key that its file may not have meant. It then only opens locks.
  void forbid_locking(std::string why) { forbidden_ = std::move(why); }
  /// Called whenever it opens a lock that it would not make: that of a passphrase although it is a key file, or any
  /// while locking is forbidden.
  void on_outdated_lock(std::function<void()> handler) { on_outdated_lock_ = std::move(handler); }
  bool is_key_file() const { return key_.has_value(); }
  /// configuration: locking is forbidden.
  status check_can_lock() const;
  /// A lock is one line of text, without its end. Errors of check_can_lock and lock_secret.
  result<std::string> lock(const data_key& what, random_source& random) const;
  /// configuration: locked by another one. malformed: no lock, or of a newer kind. overloaded.
  result<data_key> unlock(std::string_view lock) const;

private:
  result<data_key> open_lock(std::string_view lock) const;
  explicit operator_key(data_key key) : key_{std::move(key)} {}
  explicit operator_key(secret_bytes passphrase) : passphrase_{std::move(passphrase)} {}
  /// One of both.
  std::optional<data_key> key_;
  std::optional<secret_bytes> passphrase_;
  std::vector<secret_bytes> spellings_;
  std::string forbidden_;
  std::function<void()> on_outdated_lock_;
};

} // namespace signet
