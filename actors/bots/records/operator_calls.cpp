#include "actors/bots/records/operator_calls.hpp"

#include "actors/bots/records/client_calls.hpp"

namespace signet {

const permalink& operator_caller() {
  static const auto id = id_of_actor("an operator");
  return id;
}

std::uint64_t number_of_operator_call(std::string_view id) {
  return client_call_bit | confirm_bit | read_u64(from_hex(id).value().data()) % hook_bit;
}

} // namespace signet
