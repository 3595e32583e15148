// All that a program without a witness needs of it.
#include "turn_values.hpp"
#include "witness_parts.hpp"

#include <utility>

namespace signet::bots {

constinit thread_local watch* watching = nullptr;

unwitnessed::unwitnessed() : watch_{std::exchange(watching, nullptr)}, turn_{std::exchange(supplying_turn, nullptr)} {}
unwitnessed::~unwitnessed() {
  watching = static_cast<watch*>(watch_);
  supplying_turn = turn_;
}

} // namespace signet::bots
