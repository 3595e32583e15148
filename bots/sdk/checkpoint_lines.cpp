#include "checkpoint_lines.hpp"

#include "json_fields.hpp"
#include "signet/turn_json.hpp"

namespace signet::bots {

std::optional<turn_result> read_checkpoint(std::string_view line) {
  turn_request of;
  of.id = find_id(line).value_or(0);
  try {
    turn_result out;
    out.id = of.id;
    out.outside = read_result(line, of).outside;
    return out;
  } catch (const std::invalid_argument&) {
    return std::nullopt;
  }
}

std::string to_line(const checkpoint_answer& answer) {
  return json{{"id", answer.id}, {"durable", answer.is_durable}}.dump();
}

checkpoint_answer read_checkpoint_answer(std::string_view line) {
  const auto object = parse_object(line, line_bytes_max);
  json_fields fields{object, "checkpoint"};
  return {fields.get_number("id"), fields.find_bool("durable").value_or(false)};
}

} // namespace signet::bots
