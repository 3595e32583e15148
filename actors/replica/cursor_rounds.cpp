#include "actors/replica/cursor_rounds.hpp"
#include "messages/util/json_input.hpp"

#include <nlohmann/json.hpp>

namespace signet {
namespace {
using nlohmann::json;

template <class Id>
std::optional<Id> id_in(const json& from, const char* key) {
  const auto found = from.find(key);
  return found != from.end() && found->is_string() ? Id::parse(found->get_ref<const std::string&>()) : std::nullopt;
}
} // namespace

std::uint64_t cursor_rounds::begin(const cursor_asked& whose, steady_ms now) {
  const auto number = next_++;
  auto& begun = rounds_[number];
  begun.until = steady_ms{value(now) + answer_ms};
  const auto text = json{{"do", "cursor"}, {"identity", whose.identity.hex()}, {"device", whose.device.hex()}}.dump();
  for (const auto& member : replicator_.cluster().members)
    if (!member.self && replicator_.send(member.node, peer::admin_request{number, text}))
      begun.waits_for.insert(member.node);
  return number;
}

std::vector<std::uint64_t> cursor_rounds::finished(steady_ms now) {
  std::vector<std::uint64_t> out;
  std::erase_if(rounds_, [&](const auto& each) {
    const auto& [number, round] = each;
    const bool over = (round.waits_for.empty() && round.needed <= replicator_.applied()) || round.until <= now;
    if (over)
      out.push_back(number);
    return over;
  });
  return out;
}

bool cursor_rounds::receive(const storage::peer_request& what) {
  const auto* answer = std::get_if<peer::admin_answer>(&what.what);
  const auto found = answer ? rounds_.find(answer->number) : rounds_.end();
  if (found == rounds_.end() || found->second.waits_for.erase(what.from) == 0)
    return false;
  const auto said = answer->done ? parse_json(answer->text) : json();
  if (said.is_object() && said.contains("applied") && said["applied"].is_number_unsigned())
    found->second.needed = std::max(found->second.needed, log_index{said["applied"].get<std::uint64_t>()});
  return true;
}

std::optional<cursor_asked> cursor_rounds::question(const storage::peer_request& what) {
  const auto* request = std::get_if<peer::admin_request>(&what.what);
  const auto asked = request ? parse_json(request->text) : json();
  if (!asked.is_object() || asked.value("do", json()) != "cursor")
    return std::nullopt;
  const auto identity = id_in<permalink>(asked, "identity");
  const auto device = id_in<public_key>(asked, "device");
  return identity && device ? std::optional{cursor_asked{*identity, *device}} : std::nullopt;
}

void cursor_rounds::answer(const storage::peer_request& question) {
  const auto number = std::get<peer::admin_request>(question.what).number;
  (void)replicator_.send(question.from,
                         peer::admin_answer{number, true, json{{"applied", value(replicator_.applied())}}.dump()});
}

} // namespace signet
