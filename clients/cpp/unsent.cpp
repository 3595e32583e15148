#include "clients/cpp/unsent.hpp"

#include "clients/cpp/lane_codec.hpp"

#include <nlohmann/json.hpp>

namespace signet::client_core {
namespace {

/// Lanes are replaced whole, so they can be read without their lock, which a running `signet send` holds.
std::optional<link> find_sent_at(const own_identity& who, log_index index) {
  std::vector<link> found;
  std::error_code no_lanes;
  for (const auto& file : std::filesystem::directory_iterator{who.directory / "lanes", no_lanes}) {
    const auto lane = read_lane_file(file.path()).value_or(lane_file{});
    for (const auto& each : lane.taken)
      if (each.index == index)
        found.push_back(each.link);
  }
  return found.size() == 1 ? std::optional{found.front()} : std::nullopt;
}

} // namespace

status note_unsent(const own_identity& who, const std::optional<link>& message, log_index index) {
  const auto which = message ? message : find_sent_at(who, index);
  if (!which)
    return {};
  std::error_code reported_below;
  std::filesystem::create_directory(who.directory / "unsent", reported_below);
  return write_file(who.directory / "unsent" / which->hex(), {}, true);
}

status note_erased_elsewhere(const own_identity& who, client& node, std::span<const lane_file::pending> messages) {
  constexpr std::size_t links_max = 100;
  if (messages.size() > links_max)
    return note_erased_elsewhere(who, node, messages.first(links_max)).and_then([&] {
      return note_erased_elsewhere(who, node, messages.subspan(links_max));
    });
  std::vector<std::string> links;
  for (const auto& each : messages)
    links.push_back(each.link.hex());
  auto answer = node.ask_json("readers", {{"erased", links}});
  if (!answer)
    return std::unexpected(answer.error());
  const auto& erased = answer->fields["erased"];
  for (const auto& each : messages)
    if (std::count(erased.begin(), erased.end(), each.link.hex()) > 0)
      if (auto noted = note_unsent(who, each.link, {}); !noted)
        return noted;
  return {};
}

bool is_unsent(const own_identity& who, const link& message) {
  std::error_code absent;
  return std::filesystem::exists(who.directory / "unsent" / message.hex(), absent);
}

} // namespace signet::client_core
