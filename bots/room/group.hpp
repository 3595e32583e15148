#pragma once
// A private group: the room keeps its record, and forwards posts to the members that the record lists
// (docs/reference/protocol/groups.md). The room decides who may append a version. The members verify the signatures.

#include "room.capnp.h"

#include <signet/bot.hpp>

namespace room {

/// Whether this room is named PERMALINK/32 HEX DIGITS.
bool is_group(signet::bots::context& c);

/// Refuses the message unless `holds`. The sentence begins with the group, by which its client recognises the refusal.
void require(signet::bots::context& c, bool holds, std::string_view sentence);

void change_group(signet::bots::context& c, Change::Reader change);

void post_to_group(signet::bots::context& c, Post::Reader post, const std::string& content_type);

/// Replies with a Record that has the versions after the number in the query's text.
void show_record(signet::bots::context& c);

void update_listing(signet::bots::context& c, Listing::Reader listing);

/// Replies with the word "groups", and then with a page of the user's groups after the one in the query's text.
void show_listing(signet::bots::context& c);

/// Stored data: replies with the members whom an earlier release has listed, and whom no version has added yet.
void show_unconverted_members(signet::bots::context& c);

} // namespace room
