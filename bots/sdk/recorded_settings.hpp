#pragma once
// The settings that a handler has read. If it has steps, they are recorded with its turns, because a changed value
// could give the result of one step to another.

#include "signet/turn.hpp"

namespace signet::bots {

/// Its value has the names of the secrets, each followed by a space.
inline constexpr std::string_view secret_names_setting = "signet:secrets";
/// A secret of the bot from which the tokens of its callbacks are derived.
inline constexpr std::string_view callback_secret_setting = "signet:callbacks";

struct course;

class recorded_settings {
public:
  /// The value that the invocation has read first. Secrets have their current values.
  std::optional<std::string> read(const course& within, std::string_view name);
  /// The value that it has now, which is never recorded.
  std::optional<std::string> read_current(const turn_request& now, std::string_view name);
  void record_new(std::vector<outside_call>& into);
  bool has_read_current() const { return !current_.empty(); }
  /// Whether a replay for this request would read the same values.
  bool are_valid_for(const turn_request& request) const;

private:
  text_map answers_; // "=VALUE", or empty if it was not set
  std::vector<outside_call> unrecorded_;
  std::map<std::string, std::optional<std::string>, std::less<>> current_;
};

std::optional<std::string> find_setting(const turn_request& now, std::string_view name);

} // namespace signet::bots
