#include "tools/cli/messages/readable_body.hpp"

#include "messages/util/json_input.hpp"
#include "signet/dialogue.capnp.h"
#include "signet/typed.hpp"
#include "tools/cli/commands.hpp"

#include <nlohmann/json.hpp>

namespace signet::cli {

bool is_json_body(bytes_view body) { return parse_json(as_text(body)).is_structured(); }

std::string readable_body(std::string_view type, bytes_view body) {
  auto refusal = type == "Refusal" ? bots::read_object(body, bots::type_of<bots::Refusal>(), bots::content_type_json)
                                   : std::nullopt;
  if (type != "text" && !refusal && is_json_body(body))
    return harmless(type) + "  " + readable_body("text", body);
  if (type != "text" && !refusal)
    return "(" + harmless(type) + ", " + std::to_string(body.size()) + " bytes)";
  const auto text = refusal ? std::string{"refused: "} + refusal->read<bots::Refusal>().getSentence().cStr()
                            : std::string{as_text(body)};
  std::string out;
  for (std::size_t at = 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find('\n', at), text.size());
    const auto line = std::string_view{text}.substr(at, end - at);
    out.append(at == 0 ? "" : "\n   | ").append(harmless(line.substr(0, line.size() - (line.ends_with('\r') ? 1 : 0))));
  }
  return out;
}

} // namespace signet::cli
