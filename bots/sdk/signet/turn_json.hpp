#pragma once
// The contract between a node and a bot's process, in any language: JSON lines. The node writes one request a line to the
// program's standard input, the program writes one result a line to its standard output, in any order; `id` joins them.
// Standard error is the bot's own log (signet bot tail). End of input: finish and exit.
//
//   → {"id":7,"bot":"<64 hex>","user":"<64 hex>","number":3,"attempt":1,"now_ms":1700000000000,"seed":"<64 hex>",
//      "state":{"count":2},                                      null: nothing is remembered yet
//      "outside":[{"name":"rate","answer":"1.08"}],              left out if there are none
//      "message":{"link":"<64 hex>","position":9,"index":41,"time_ms":1700000000000,"type":"text","text":"hello"}}
//   ← {"id":7,"state":{"count":3},"send":[{"text":"hello yourself"}]}
//
//   instead of "message":  "timer":{"name":"reminder","due_ms":…,"text":"…"}     "presence":{"online":true}
//                          "sealed":{"message":"<64 hex>","seal":{…}}    docs/protocol.md says what a seal is
//   in a message:          "content_type", "thread", "reply_to" where there are any
//   bodies and payloads:   "text" if they are UTF-8 without control characters (but tab and line ends), else "base64"
//                          (RFC 4648 section 5, no padding); neither if they are empty. A program may write either
//   a result:              "state"    any JSON value; null forgets; left out: unchanged. A JSON string is a string; bytes
//                                     travel as {"$bytes":"<base64>"}
//                          "send"     [{"to","type","content_type","text"|"base64","thread","reply_to"}]; "to" is the user
//                                     and "type" is "text" if left out; what goes to the user whose message came names
//                                     that message in "reply_to" and stays in its "thread", unless these are given ("" for
//                                     none)
//                          "timers"   [{"name","after_ms"|"due_ms","text"|"base64"}]; neither time: taken away
//                          "seal"     [0,1]: messages to be sealed: 0 is the one that came, 1 the first of "send"
//                          "outside"  [{"name","answer"|"base64"}]: everything done outside, those of the request included
//                          "error"    one line; with "trace" if there is more to say. Nothing else counts then but "outside"
// Actors, tables, rules for failures, settings, HTTP and journals add fields: docs/reference/bot-protocol/README.md.
// Unknown fields of a request are to be ignored; unknown fields of a result are an error of the program. Numbers are whole
// and written without point or exponent; values nest at most 64 deep, and no object has more than 2048 names.

#include "signet/turn.hpp"

#include <string>
#include <string_view>

namespace signet::bots {

/// One line without its end.
std::string to_line(const turn_request& request);
/// Needs the request: a result leaves out what follows from it.
std::string to_line(const turn_result& result, const turn_request& of);

/// Throw std::invalid_argument with a sentence for the author of the program. Caps before allocation are the caller's:
/// no result is longer than line_bytes_max.
turn_request read_request(std::string_view line);
/// Which request a result line answers, without judging the rest. Nothing: the line is no result at all.
std::optional<std::uint64_t> find_id(std::string_view line);
turn_result read_result(std::string_view line, const turn_request& of);
/// Of a result that read_result refuses: the outside calls that it reports, so that they are not made again. Those of the request if they are unreadable.
std::vector<outside_call> find_outside_calls(std::string_view line, const turn_request& of);

std::string to_text(const program_manifest& manifest);
/// Unknown keys are errors, and so are values out of range.
program_manifest read_manifest(std::string_view json);

inline constexpr std::size_t line_bytes_max = 2 * 1024 * 1024;
/// Of a request with a journal.
inline constexpr std::size_t request_bytes_max = line_bytes_max + 3 * resumable_journal_bytes_max;

} // namespace signet::bots
