#include "storage/s3/xml.hpp"

#include <algorithm>
#include <climits>
#include <expat.h>
#include <memory>

namespace signet::storage::s3 {
namespace {

struct tree_builder {
  static constexpr std::size_t depth_max = 16, elements_max = 200'000;
  XML_Parser parser;
  std::vector<xml_element> open{1}; // the first one receives the root
  std::size_t elements = 0;

  static void start(void* data, const char* name, const char**) {
    auto& self = *static_cast<tree_builder*>(data);
    const std::string_view qualified{name};
    self.open.emplace_back().name = qualified.substr(qualified.rfind(':') + 1);
    if (self.open.size() > depth_max || ++self.elements > elements_max)
      XML_StopParser(self.parser, XML_FALSE);
  }

  static void end(void* data, const char*) {
    auto& open = static_cast<tree_builder*>(data)->open;
    open[open.size() - 2].children.push_back(std::move(open.back()));
    open.pop_back();
  }

  static void add_text(void* data, const char* text, int size) {
    static_cast<tree_builder*>(data)->open.back().text.append(text, static_cast<std::size_t>(size));
  }

  static void refuse_doctype(void* data, const char*, const char*, const char*, int) {
    XML_StopParser(static_cast<tree_builder*>(data)->parser, XML_FALSE);
  }
};

} // namespace

std::string xml_element::text_of(std::string_view child) const {
  const auto found = std::ranges::find(children, child, &xml_element::name);
  return found == children.end() ? std::string{} : found->text;
}

std::optional<xml_element> parse_xml(std::string_view text) {
  // A server keeps a slow request alive by sending white space, which may precede the XML declaration.
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser{XML_ParserCreate(nullptr), XML_ParserFree};
  if (!parser || text.size() > INT_MAX)
    return std::nullopt;
  tree_builder tree{parser.get()};
  XML_SetUserData(parser.get(), &tree);
  XML_SetElementHandler(parser.get(), tree_builder::start, tree_builder::end);
  XML_SetCharacterDataHandler(parser.get(), tree_builder::add_text);
  XML_SetStartDoctypeDeclHandler(parser.get(), tree_builder::refuse_doctype);
  if (XML_Parse(parser.get(), text.data(), static_cast<int>(text.size()), XML_TRUE) != XML_STATUS_OK)
    return std::nullopt;
  return std::move(tree.open.front().children.front());
}

std::string xml_escaped(std::string_view text) {
  std::string out;
  for (const char c : text)
    out += c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : std::string(1, c);
  return out;
}

} // namespace signet::storage::s3
