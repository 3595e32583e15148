#pragma once

#include "messages/util/histogram.hpp"

#include <nlohmann/json.hpp>

namespace signet {

/// A histogram as it travels inside a status.
template <std::size_t N>
nlohmann::json to_json(const histogram<N>& from) {
  return {{"bounds", from.bounds}, {"counts", from.counts}, {"sum", from.sum}};
}

} // namespace signet
