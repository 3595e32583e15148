#pragma once
// HTTP/1.1 on one connection, with blocking calls. Beast parses the requests.

#include "gateway/http/request.hpp"
#include "messages/bytes.hpp"

#include <chrono>
#include <memory>

namespace signet::gateway {

/// The bytes of a connection.
class http_transport {
public:
  virtual ~http_transport() = default;
  /// At least one byte; 0 if the connection has ended or nothing has come in time.
  virtual std::size_t read(std::span<std::uint8_t> into, std::chrono::milliseconds timeout) = 0;
  virtual bool write(bytes_view data) = 0;
  /// Whether the client has left, or the gateway stops. It does not wait.
  virtual bool has_ended() = 0;
};

using http_headers = std::vector<std::pair<std::string_view, std::string>>;

class http_connection {
public:
  explicit http_connection(http_transport& transport);
  ~http_connection();

  /// Nothing: the connection has ended. Errors: malformed, and too_large for the head; answer, and then close.
  result<std::optional<http_request>> read_request();
  /// The next part of the body, which is valid until the next call; empty at its end. Errors: malformed.
  result<bytes_view> read_body();

  /// The body is left out for HEAD. All of these return false if the client has not taken the bytes.
  bool respond(unsigned status, const http_headers& headers, std::string_view body);
  /// Without a length, the body ends with the connection.
  bool begin_response(unsigned status, const http_headers& headers, std::optional<std::uint64_t> length);
  bool write_body(bytes_view part);
  /// As RFC 9457 describes it.
  void respond_with_problem(unsigned status, const error& what, http_headers headers = {});
  /// The same, with the usual status for the code.
  void respond_with_problem(const error& what);

  bool is_head() const { return is_head_; }
  bool has_ended() const { return transport_.has_ended(); }
  /// Whether another request may follow.
  bool stays_open() const { return stays_open_; }
  void close_after_response() { stays_open_ = false; }

private:
  struct parser;
  /// Gives the parser more input. False: there is none.
  result<bool> parse_some(std::chrono::milliseconds timeout);
  std::string head_of(unsigned status, const http_headers& headers, std::optional<std::uint64_t> length);

  http_transport& transport_;
  std::unique_ptr<parser> parser_;
  bytes input_, body_part_;
  bool is_head_ = false, stays_open_ = true, owes_continue_ = false, is_first_ = true;
};

unsigned http_status_for(ec code);

} // namespace signet::gateway
