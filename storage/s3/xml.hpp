#pragma once
// The XML answers of S3, parsed by Expat.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace signet::storage::s3 {

struct xml_element {
  std::string name; ///< without its namespace
  std::string text;
  std::vector<xml_element> children;

  /// The text of the first child with this name; empty if there is none.
  std::string text_of(std::string_view child) const;
};

/// Nothing: it is malformed or truncated, is nested too deeply, or has a document type, which could define entities.
std::optional<xml_element> parse_xml(std::string_view text);
std::string xml_escaped(std::string_view text);

} // namespace signet::storage::s3
