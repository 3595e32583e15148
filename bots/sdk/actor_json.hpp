#pragma once
// The fields that contract 2 adds to JSON lines (docs/reference/bot-protocol/actors.md), and what turn_json.cpp shares
// with them.

#include "json_fields.hpp"
#include "signet/turn.hpp"

namespace signet::bots {

template <class F>
void each(const json* list, const char* name, F&& take) {
  if (!list)
    return;
  if (!list->is_array())
    throw std::invalid_argument{std::string{name} + " is no list"};
  for (const auto& item : *list)
    take(item);
}

/// Empty if the field is absent.
text_map texts_in(json_fields& fields, const char* name);

json state_to_json(const state_value& state);
state_value state_from_json(const json& value);

json rows_to_json(const std::vector<table_row>& rows);
std::vector<table_row> rows_from_json(const json* list);
json mail_to_json(const actor_mail& mail);
actor_mail mail_from_json(const json& value);

void write_actor_fields(json& into, const turn_request& request);
void read_actor_fields(json_fields& from, turn_request& request);
void write_actor_fields(json& into, const turn_result& result);
/// `failed`: the rule alone counts.
void read_actor_fields(json_fields& from, bool failed, turn_result& result);

} // namespace signet::bots
