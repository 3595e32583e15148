#pragma once

#include <string_view>

namespace signet {

/// From feature level 5 on, bots do not see an identity as online because of a session whose client id begins with it.
inline constexpr std::string_view background_session_prefix = "~";

} // namespace signet
