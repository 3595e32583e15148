#include "actors/admin/console.hpp"

#include <algorithm>
#include <iterator>

namespace signet {
namespace {
constexpr console_file files[] = {
  {"/", "text/html; charset=utf-8",
#include "embedded/actors/admin/console/index.html.inc"
  },
  {"/console.css", "text/css; charset=utf-8",
#include "embedded/actors/admin/console/console.css.inc"
  },
  {"/console.js", "text/javascript; charset=utf-8",
#include "embedded/actors/admin/console/console.js.inc"
  },
  {"/inspect", "text/html; charset=utf-8",
#include "embedded/actors/admin/console/inspect.html.inc"
  },
  {"/inspect.css", "text/css; charset=utf-8",
#include "embedded/actors/admin/console/inspect.css.inc"
  },
  {"/inspect.js", "text/javascript; charset=utf-8",
#include "embedded/actors/admin/console/inspect.js.inc"
  },
  {"/inspect-api.js", "text/javascript; charset=utf-8",
#include "embedded/actors/admin/console/inspect-api.js.inc"
  },
  {"/inspect-parts.js", "text/javascript; charset=utf-8",
#include "embedded/actors/admin/console/inspect-parts.js.inc"
  },
  {"/inspect-views.js", "text/javascript; charset=utf-8",
#include "embedded/actors/admin/console/inspect-views.js.inc"
  },
  {"/icon.svg", "image/svg+xml",
#include "embedded/actors/admin/console/icon.svg.inc"
  },
};
} // namespace

const console_file* find_console_file(std::string_view target) {
  const auto found = std::find_if(std::begin(files), std::end(files), [&](const auto& each) { return each.target == target; });
  return found == std::end(files) ? nullptr : found;
}

} // namespace signet
