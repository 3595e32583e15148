#pragma once
// What a node fetches for a turn: responses of the test's stubs, and files.

#include "actors/requests/bot_request.hpp"
#include "tools/cli/world/memory_log.hpp"
#include "tools/cli/world/test_process.hpp"

namespace signet::world {

/// Follows redirects, and treats outages and large responses as http_fetcher does. Every host is granted.
bot_fetched fetch_from_stub(test_process& test, const fetch_for_bot& order, wall_ms now);

/// The log records the files as on a node, and their contents stay in memory.
class fake_file_store {
public:
  explicit fake_file_store(memory_log& log) : log_{log} {}

  /// Where handlers read files. All environments share it, because a file is named after its content.
  static const std::filesystem::path& directory();

  file_name add(const permalink& owner, bytes content, wall_ms now);
  /// Throws failure if there is no such file.
  const bytes& content_of(const digest& file) const;
  /// Answers a request whose URL begins with bots::file_url.
  bot_fetched serve(const permalink& bot, const fetch_for_bot& order, wall_ms now);

private:
  memory_log& log_;
  std::map<digest, bytes> contents_;
};

/// The fields of attachment metadata that name the file.
json describe_file(const file_name& file);

} // namespace signet::world
