#pragma once
// Invitations: a word that lets newcomers into a cluster. The log holds only its hash. People read it aloud and type
// it, so case, blanks and dashes do not count.
#include "messages/envelope/labels.hpp"
#include "messages/seams.hpp"

namespace signet {

inline constexpr std::size_t invitation_bytes_max = 64;
/// The user property of the AUTH with the proof that holds the word.
inline constexpr std::string_view invitation_property = "invitation";

/// 80 bits, in four groups of letters and digits that nobody mistakes for each other.
std::string draw_invitation(random_source& random);
/// What counts of a word.
std::string bare_invitation(std::string_view word);
/// Zero for no word.
digest invitation_hash(std::string_view word);

} // namespace signet
