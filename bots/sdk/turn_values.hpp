#pragma once
// What the system's clock and random sources give to a handler that can wait. witness.cpp asks for these values.

#include "signet/context.hpp"

namespace signet::bots {

/// The turn from which this thread takes them. Null: it sees the real values.
extern constinit thread_local context::parts* supplying_turn;

/// While it exists, this thread runs that turn's handler.
class handler_scope {
public:
  explicit handler_scope(context::parts& turn);
  handler_scope(const handler_scope&) = delete;
  handler_scope& operator=(const handler_scope&) = delete;
  ~handler_scope();

  /// From now on, the handler of this thread takes its values from its turn. No effect if there is none.
  static void note_that_it_can_wait();

private:
  context::parts *outer_handler_, *outer_supplier_;
};

wall_ms time_of(const context::parts& turn);
/// For std::random_device.
std::uint32_t draw_device_number(context::parts& turn);
/// For rand() and random(), whose generator belongs to the invocation.
std::int32_t draw_library_number(context::parts& turn);
void seed_library_numbers(context::parts& turn, unsigned seed);
/// Fails the turn finally, but does not throw, because the caller may be written in C. `from`: where it returns to.
void reject_entropy(context::parts& turn, const void* from);

} // namespace signet::bots
