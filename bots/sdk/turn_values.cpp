#include "turn_values.hpp"

#include "callers.hpp"
#include "context_parts.hpp"

#include <sodium.h>

#include <utility>

namespace signet::bots {
namespace {

thread_local context::parts* handled_turn = nullptr;

/// Independent of c.random(), which uses the seed itself as its key.
digest derive_from_seed(const turn_request& request, const std::string& purpose) {
  digest out;
  crypto_generichash(out.raw.data(), digest::size, as_bytes(purpose).data(), purpose.size(), request.seed.data(),
                     request.seed.size());
  return out;
}

} // namespace

constinit thread_local context::parts* supplying_turn = nullptr;

handler_scope::handler_scope(context::parts& turn)
    : outer_handler_{std::exchange(handled_turn, turn.course.now.given_up ? nullptr : &turn)},
      outer_supplier_{std::exchange(supplying_turn, nullptr)} {}

handler_scope::~handler_scope() {
  handled_turn = outer_handler_;
  supplying_turn = outer_supplier_;
}

void handler_scope::note_that_it_can_wait() {
  if (handled_turn != nullptr && !handled_turn->running_effect)
    supplying_turn = handled_turn;
}

wall_ms time_of(const context::parts& turn) { return turn.request.now; }

std::uint32_t draw_device_number(context::parts& turn) {
  if (!turn.device_random)
    turn.device_random = std::make_unique<randomness>(derive_from_seed(turn.request, "random_device").raw);
  return static_cast<std::uint32_t>((*turn.device_random)());
}

std::int32_t draw_library_number(context::parts& turn) {
  if (!turn.course.library_random)
    seed_library_numbers(turn, read_u32(derive_from_seed(turn.request, "rand").raw.data()));
  draw_device_number(turn); // the fingerprint counts a turn's draws by the position of that generator
  std::int32_t number = 0;
  random_r(&turn.course.library_random->data, &number);
  return number;
}

void seed_library_numbers(context::parts& turn, unsigned seed) {
  auto& generator = turn.course.library_random = std::make_unique<library_generator>();
  initstate_r(seed, generator->state.data(), generator->state.size(), &generator->data);
}

void reject_entropy(context::parts& turn, const void* from) {
  if (!turn.course.is_now() || turn.final_error) // a turn that an older SDK has recorded must still be replayed
    return;
  turn.final_error =
      "a handler that can wait cannot use the system's entropy, because a replay would get other values; "
      "create the secret in a step (c.run), or use a UUID from c.uuid()";
  turn.final_trace = trace_of_call(from);
}

std::string context::uuid() {
  std::array<std::uint8_t, digest::size> id{};
  if (is_in_step() || parts_.running_effect) // a replay skips these, so they must not use up values of the turn
    randombytes_buf(id.data(), id.size());
  else
    id = derive_from_seed(parts_.request, "uuid " + std::to_string(parts_.uuids_made++)).raw;
  id[6] = (id[6] & 0x0F) | 0x40; // version 4, RFC 9562
  id[8] = (id[8] & 0x3F) | 0x80; // its variant
  auto text = to_hex(std::span{id}.first(16));
  for (const std::size_t at : {8, 13, 18, 23})
    text.insert(at, 1, '-');
  return text;
}

} // namespace signet::bots
