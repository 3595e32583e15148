#pragma once
// A request on one of the topics that speak JSON (docs/protocol.md, 16.2): an object, and perhaps a line feed and
// bytes.

#include "messages/entries/entries.hpp"
#include "messages/util/json_fields.hpp"

#include <functional>

namespace signet {

/// Answered once, on any thread.
struct client_request {
  using json = json_fields::json;

  permalink who;
  public_key device;
  std::size_t answer_bytes_max = 0;
  /// See service_reply.
  std::function<void(bytes answer, bytes when_full)> tell;
  json fields{}; ///< not an object: it could not be read
  shared_bytes payload{};
  bytes_view data{}; ///< in `payload`, behind the object

  void read(bytes raw);
  void answer(json what = json::object(), bytes_view behind = {}) const;
  /// ok is an empty answer.
  void answer(ec code) const;
  void refuse(const error& why) const;
  /// Runs `work`, which answers unless it meets a wrong field.
  void attend(const std::function<void()>& work) const;

  // These throw json_fields::wrong_field.
  bool has(const char* name) const { return fields.contains(name); }
  std::uint64_t number(const char* name, std::uint64_t max = UINT64_MAX) const {
    return json_fields::number(fields, name, max);
  }
  bytes octets(const char* name, std::size_t size_max) const;
  std::vector<permalink> people(const char* name) const;
  template <class Id>
  Id id(const char* name) const {
    Id out;
    json_fields::read(fields, name, out);
    return out;
  }
};

} // namespace signet
