#pragma once
// The body of a POST: in memory if it fits into a message, and otherwise spooled and uploaded as a file.

#include "gateway/http/exchange.hpp"
#include "gateway/http/spool.hpp"

namespace signet::gateway {

class request_body {
public:
  /// Reads all of it. too_large: as soon as it is known to exceed the cluster's limit for files.
  /// If `is_repeat` says so, a file is only hashed, which needs neither the cluster nor space on the disk.
  static result<request_body> read(const exchange& at, bool must_be_file, const std::function<bool()>& is_repeat);
  /// For an actor, which gets at most `text_bytes_max` without a file, and reads all of a file into memory.
  static result<request_body> read_for_actor(const exchange& at, std::size_t text_bytes_max);

  bool is_file() const { return is_file_; }
  /// Under the account's secret.
  const digest& hash() const { return hash_; }
  /// Makes it the body of the message, or uploads it and attaches it under this name.
  status put_into(submission& to, const std::string& file_name, const exchange& at);
  /// The same for a request to a bot. Returns the id of the file, or zero.
  result<digest> put_into(actor_request& to, const exchange& at);

private:
  status read_all(const exchange& at, bool must_be_file, const std::function<bool()>& is_repeat);
  status begin_file(const exchange& at, bool is_repeat);
  status append_to_file(const exchange& at, bytes_view part);

  std::string text_;
  std::size_t text_bytes_max_ = payload_bytes_max;
  bool is_file_ = false;
  std::unique_ptr<spooled_transfer> spool_; // null: the file is only hashed
  descriptor file_;
  std::uint64_t file_bytes_ = 0, file_bytes_max_ = file_bytes_max;
  digest hash_;
};

} // namespace signet::gateway
