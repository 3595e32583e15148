#include "group_version.hpp"

#include <algorithm>
#include <format>
#include <sodium.h>

namespace room {
namespace {

constexpr std::size_t name_characters_max = 256;
constexpr std::size_t signature_characters = 86;
constexpr std::size_t stamp_characters = 32;

bool is_hex_id(capnp::Text::Reader text) {
  return text.size() == 64 && view(text).find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

bool is_list_of_people(capnp::List<capnp::Text>::Reader people, std::size_t max) {
  return people.size() <= max && std::all_of(people.begin(), people.end(), is_hex_id);
}

std::string joined(capnp::List<capnp::Text>::Reader people) {
  std::string text;
  for (const auto who : people)
    text += view(who);
  return text;
}

std::string hash_in_hex(std::string_view text, std::string_view key) {
  signet::bytes hash(crypto_generichash_BYTES);
  crypto_generichash(hash.data(), hash.size(), signet::as_bytes(text).data(), text.size(), signet::as_bytes(key).data(),
                     key.size());
  return signet::to_hex(hash);
}

} // namespace

bool is_well_formed(Version::Reader version) {
  const auto granted = version.getAdd().size() + version.getPromote().size() + version.getSuccessors().size() +
                       version.getName().size() + version.getParts();
  return version.getNumber() > 0 && (version.getPrevious().size() == 0 || is_hex_id(version.getPrevious())) &&
         is_hex_id(version.getBy()) && is_hex_id(version.getDevice()) && (version.getVouches() || granted == 0) &&
         is_list_of_people(version.getRemove(), people_per_change_max) &&
         is_list_of_people(version.getAdd(), people_per_change_max) &&
         is_list_of_people(version.getDemote(), admins_max) && is_list_of_people(version.getPromote(), admins_max) &&
         is_list_of_people(version.getSuccessors(), successors_max) &&
         version.getName().size() <= name_characters_max && signet::from_base64url(view(version.getName())) &&
         version.getSignature().size() == signature_characters &&
         signet::from_base64url(view(version.getSignature())) && version.getStamp().size() <= stamp_characters;
}

std::string link_of(std::string_view group, Version::Reader version) {
  const auto text = std::format("signet/v1/group-version{}{},{},{},{},{},{},{},{},{},{},{},{},{}", '\0', group,
                                version.getNumber(), view(version.getPrevious()), view(version.getBy()),
                                view(version.getDevice()), joined(version.getRemove()), joined(version.getDemote()),
                                version.getVouches(), joined(version.getAdd()), joined(version.getPromote()),
                                joined(version.getSuccessors()), view(version.getName()), version.getParts());
  return hash_in_hex(text, {});
}

std::string stamp_of(std::string_view secret, std::string_view link) {
  return hash_in_hex(link, secret).substr(0, stamp_characters);
}

} // namespace room
