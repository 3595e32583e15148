#pragma once
// Whether what a program answers may go into the log. Programs are not trusted: whatever passes here makes a well-formed
// entry, so that one bot's answer can never spoil the entry of another conversation.

#include "actors/bots/scheduler/bot_ports.hpp"

namespace signet {

/// Nothing: it is within its limits. Else a sentence for the bot's author.
std::optional<std::string> judge_result(const bots::turn_result& result);
std::optional<std::string> validate_turn_size(const bot_turn& turn, const std::vector<bots::outgoing>& messages);
/// Whether the outside calls alone are within theirs: they count also for a failed turn.
bool outside_fits(const bots::turn_result& result);
bool outside_fits(const std::vector<bot_outside_call>& calls);
/// Adds results to those of the turn. False: they do not fit, and the turn is unchanged.
bool keep_results(bot_turn& turn, std::vector<bot_outside_call> results);
std::vector<bot_outside_call> outside_of(const bots::turn_result& result);

/// What a turn takes in an entry, never less.
std::size_t size_of(const bot_turn& turn, const std::vector<bots::outgoing>& messages);

/// UTF-8 without control characters, cut to size: what a program says of its failure.
std::string clean(std::string_view text, std::size_t size_bytes_max);

} // namespace signet
