#pragma once
// The refusal of a move or a retry whose steps share a name. It has its own advice, because no other release may help.

#include <string_view>

namespace signet {

/// The end of its reason.
inline constexpr std::string_view unproven_step_order = "the replay cannot show that they keep their order";

inline constexpr std::string_view advice_for_shared_names =
    "check that the steps keep their order, and add --force; give steps distinct names to avoid this in future";

} // namespace signet
