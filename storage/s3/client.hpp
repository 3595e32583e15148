#pragma once
// S3 CLIENT: blocking calls on the objects below one prefix. Names are relative to that prefix.
//
// A client is one connection and belongs to one thread at a time; another() makes one for another thread. Each request
// is repeated with backoff after a network error, a 5xx or 429 status, an error inside a 200, or an incomplete answer.
//
// Errors: not_found (the object does not exist; never after a 403), already_exists (put_new), configuration
// (credentials, permissions, region, clock, bucket), wrong_format (the server does not implement the request),
// too_large, corrupt (an object is shorter than a range), io (also after an interruption). None contains a secret.

#include "storage/s3/location.hpp"
#include "storage/s3/transport.hpp"
#include "storage/s3/xml.hpp"

namespace signet::storage::s3 {

struct client_options {
  unsigned attempts = 8;
  std::chrono::milliseconds first_backoff{100}, stall_timeout{30'000};
  /// Polled during requests and backoff. While it returns true, every call fails within about a second.
  std::function<bool()> interrupted = [] { return false; };
};

struct listed_object {
  std::string name;
  std::uint64_t size_bytes = 0;
  std::string version{}; ///< only from list_versions() in a versioned bucket
  bool is_delete_marker = false;
  wall_ms modified{}; ///< by the server's clock, in whole seconds; 0: the server does not say
};

struct unfinished_upload {
  std::string name, id;
};

class client {
public:
  client(access how, location where, client_options options = {});
  /// With the endpoint and credentials of these variables.
  static result<client> open(std::string_view url, const variables& from, client_options options = {});
  client another(client_options options) const { return {access_, where_, std::move(options)}; }
  const location& where() const { return where_; }
  const client_options& options() const { return options_; }

  status put(const std::string& name, bytes_view content);
  /// Does not replace an object, if the server supports conditional writes. After already_exists, the object may be
  /// the caller's own from an attempt whose answer was lost.
  status put_new(const std::string& name, bytes_view content);
  result<bytes> get(const std::string& name, std::size_t bytes_max, const std::string& version = {});
  /// Exactly these bytes. `size` is not 0.
  result<bytes> get_range(const std::string& name, std::uint64_t offset, std::size_t size);
  /// Succeeds if the object does not exist. Without a version, a versioned bucket keeps the contents.
  status remove(const std::string& name, const std::string& version = {});
  /// Deletes every version of this object.
  status purge(const std::string& name);

  /// All objects whose names start with `prefix`, sorted by name, or an error. A listing is never partial.
  result<std::vector<listed_object>> list(const std::string& prefix);
  /// The same, with older versions and delete markers if the bucket has versioning.
  result<std::vector<listed_object>> list_versions(const std::string& prefix);

  /// Returns the id of a multipart upload. object_writer.hpp is the usual way to make one.
  result<std::string> begin_upload(const std::string& name);
  /// Parts are numbered from 1. Returns the part's ETag.
  result<std::string> upload_part(const unfinished_upload& upload, std::size_t number, bytes_view content);
  status complete_upload(const unfinished_upload& upload, std::span<const std::string> etags, std::uint64_t size_bytes);
  status abort_upload(const unfinished_upload& upload);
  /// The first 1,000 of them.
  result<std::vector<unfinished_upload>> list_uploads(const std::string& prefix);

  /// Whether versioning is enabled or suspended.
  result<bool> is_versioned();
  result<bool> has_object_lock();
  /// How far the server's clock was ahead of this machine's at the last answer.
  std::optional<std::chrono::seconds> clock_skew() const { return skew_; }

private:
  struct request {
    const char* method;
    std::optional<std::string> name; ///< nothing: the bucket itself
    fields query{}, headers{};
    bytes_view body{};
    std::string_view xml_root{}; ///< of the answer; empty: the answer is not XML
    std::size_t answer_bytes_max = 16U << 20;
  };
  struct answer : http_response {
    xml_element xml{};
  };
  struct refusal {
    error why;
    bool is_transient = false;
    std::chrono::seconds retry_after{};
  };

  result<answer> send(const request& what);
  std::expected<answer, refusal> attempt(const request& what, const std::string& body_sha256);
  refusal refusal_of(const answer& got, const credentials& used) const;
  void back_off(unsigned failures, std::chrono::milliseconds at_least) const;
  result<std::vector<listed_object>> list_pages(const std::string& prefix, bool versions);
  std::unexpected<error> bad_listing(const std::string& prefix, const char* why) const;

  access access_;
  location where_;
  client_options options_;
  transport transport_;
  std::optional<std::chrono::seconds> skew_;
  std::optional<bool> is_versioned_;
};

} // namespace signet::storage::s3
