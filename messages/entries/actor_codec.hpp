#pragma once
// actor_parts.hpp in Cap'n Proto, for those who write and read entries. Readers give false for what is malformed.

#include "messages/entries/entries.hpp"
#include "messages/schema/log_entry.capnp.h"

namespace signet {

void write_place(schema::MailPlace::Builder out, const mail_place& place);
/// The cause and the span of a turn that continues a step.
void write_continued_step(schema::AwaitedStep::Builder out, const bot_turn& turn);
bool read_continued_step(schema::AwaitedStep::Reader in, bot_turn& turn);
void write_actor_parts(schema::TurnOfActor::Builder out, const bot_turn& turn);
bool read_actor_parts(schema::TurnOfActor::Reader in, bot_turn& turn);
void write_settings(schema::BotOrdered::Builder out, const std::vector<bot_setting>& settings);
bool read_settings(schema::BotOrdered::Reader in, std::vector<bot_setting>& settings);
std::vector<permalink> others_reached_in(schema::BotCommitted::Reader in);

} // namespace signet
