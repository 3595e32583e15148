#pragma once
// The patterns of one .signetignore file. They follow the rules of gitignore.

#include "messages/errors.hpp"

#include <optional>
#include <span>
#include <vector>

namespace signet::cli {

class ignore_rules {
public:
  /// `text` has Unix line endings, and `directory` is the absolute path of the directory that holds it.
  /// configuration, with the line: git would accept a pattern, but not match the files that its author meant.
  static result<ignore_rules> parse(std::string_view text, const std::string& directory);

  /// `path` has the names from that directory down to the file. Returns nothing if no pattern matches. The caller must
  /// not enter an excluded directory.
  std::optional<bool> excludes(std::span<const std::string> path, bool is_directory) const;

private:
  struct rule {
    std::vector<std::string> parts; ///< a shell pattern for each name, or "**" for any number of names
    bool is_negated = false, needs_directory = false;
  };
  static result<rule> parse_rule(std::string_view pattern);

  std::vector<rule> rules_;
};

} // namespace signet::cli
