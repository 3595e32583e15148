#include "messages/entries/actor_parts.hpp"

#include "messages/envelope/labels.hpp"

namespace signet {

permalink id_of_actor(std::string_view name) {
  constexpr std::string_view of_user = "user/";
  const auto user = name.starts_with(of_user) ? permalink::parse(name.substr(of_user.size())) : std::nullopt;
  return user ? *user : permalink{hash(label::actor, as_bytes(name)).raw};
}

} // namespace signet
