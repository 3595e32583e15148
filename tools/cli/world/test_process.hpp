#pragma once
// The connection to the process of a test: JSON lines on standard input and output.
//
//   → [COMMAND, WORLD, {arguments}]
//   ← {"call":KIND,"now":MS,…} and a second line with a request     any number of times
//   → {answer}, or null if the test's code has thrown                 commands may precede it, for example from a stub
//   ← {"value":…,"now":MS}, or {"failure":SENTENCE,"now":MS}
//
// The protocol is private to the test environments of one release.

#include "json_fields.hpp"

#include <functional>

namespace signet::world {

using bots::json;

/// Fails the test with this sentence.
class failure : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

class test_process {
public:
  /// `obey` returns the reply to a command.
  explicit test_process(std::function<json(const json&)> obey) : obey_{std::move(obey)} {}

  /// Returns at the end of the input.
  void serve() { read_answer(); }
  /// Throws failure if the test's code has thrown, or its process has ended.
  std::string call(const json& header, std::string_view request);

private:
  std::optional<std::string> read_answer();

  std::function<json(const json&)> obey_;
};

/// The bytes of "text" or "base64".
bytes body_of(const json& fields);
/// An error may quote bytes that are not UTF-8.
std::string to_text(const json& value);

} // namespace signet::world
