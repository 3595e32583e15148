#pragma once
// One version of a group's record, by itself: its form, its link and the room's stamp.

#include "room.capnp.h"

#include <signet/bot.hpp>

namespace room {

inline constexpr std::size_t admins_max = 16;
inline constexpr std::size_t successors_max = 3;
/// The people whom one request may add, remove or give a key.
inline constexpr std::size_t people_per_change_max = 100;

inline std::string_view view(capnp::Text::Reader text) { return {text.cStr(), text.size()}; }

bool is_well_formed(Version::Reader version);

/// The hash that the next version names, in hex. It covers all fields but the signature and the stamp.
std::string link_of(std::string_view group, Version::Reader version);

std::string stamp_of(std::string_view secret, std::string_view link);

} // namespace room
