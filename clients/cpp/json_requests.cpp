// The requests of a client that speak JSON.
#include "clients/cpp/client.hpp"
#include "messages/util/json_input.hpp"

namespace signet::client_core {
namespace {

error refusal_of(const nlohmann::json& answer) {
  const auto detail =
      answer.contains("detail") && answer["detail"].is_string() ? answer["detail"].get<std::string>() : "";
  // A node that refuses an upload says why, and that is seldom the load to which the general sentence refers.
  if (answer["error"] == std::string{name(ec::overloaded)} && !detail.empty())
    return {ec::overloaded, detail, error_cause::explained};
  for (auto code = ec::malformed; code <= ec::behind; code = static_cast<ec>(static_cast<int>(code) + 1))
    if (answer["error"] == std::string{name(code)})
      return {code, detail};
  return {ec::unknown_outcome, "the node answers " + answer.dump()};
}

} // namespace

status client::subscribe_to_json(const std::string& topic) {
  json_topics_.insert(topic);
  return topics_.contains(topic) ? status{} : subscribe({topic});
}

result<std::uint64_t> client::post(const std::string& topic, nlohmann::json request, bytes_view data) {
  mqtt::publish packet;
  packet.topic = "signet/v1/" + topic;
  if (auto subscribed = subscribe_to_json(packet.topic); !subscribed)
    return std::unexpected(subscribed.error());
  request["id"] = ++last_correlation_;
  posted_[last_correlation_] = std::nullopt;
  packet.payload = to_bytes(as_bytes(request.dump() + "\n"));
  append(packet.payload, data);
  return send(std::move(packet)).transform([&] { return last_correlation_; });
}

status client::follow_progress() { return subscribe_to_json("signet/v1/progress"); }

void client::keep_json_answer(bytes_view payload) {
  const auto line = as_text(payload).substr(0, as_text(payload).find('\n'));
  auto fields = parse_json(line);
  if (fields.contains("reply_to") && !fields.contains("id")) {
    constexpr std::size_t progress_max = 1'000;
    progress_.push_back(std::move(fields));
    if (progress_.size() > progress_max)
      progress_.pop_front();
    return;
  }
  if (!fields.contains("id") || !fields["id"].is_number_unsigned())
    return;
  if (const auto found = posted_.find(fields["id"].get<std::uint64_t>()); found != posted_.end()) {
    fields.erase("id");
    found->second = {std::move(fields), to_bytes(payload.subspan(std::min(line.size() + 1, payload.size())))};
  }
}

result<client::json_answer> client::answer_to(std::uint64_t id) {
  for (const auto until = in(options_.patience); !posted_[id];) {
    auto got = receive(std::max(until, moving_until_));
    if (got && !*got)
      return fail(ec::unknown_outcome, "the request timed out");
    if (auto kept = got.and_then([&](auto& packet) { return keep(std::move(*packet)); }); !kept)
      return std::unexpected(kept.error());
  }
  auto out = std::move(*posted_.extract(id).mapped());
  if (out.fields.contains("error"))
    return std::unexpected(refusal_of(out.fields));
  return out;
}

result<client::json_answer> client::ask_json(const std::string& topic, const nlohmann::json& request) {
  for (const auto until = in(options_.patience);; pause_for(std::chrono::milliseconds(100))) {
    auto out = post(topic, request).and_then([&](std::uint64_t id) { return answer_to(id); });
    if (out && topic == "readers" && out->fields.contains("time_ms") && out->fields["time_ms"].is_number_unsigned())
      told_time_ = {wall_ms{out->fields["time_ms"].get<std::uint64_t>()}, in({})};
    if (out || (out.error().code != ec::rate_limited && out.error().code != ec::overloaded) || in({}) > until)
      return out;
  }
}

result<wall_ms> client::cluster_time() {
  using namespace std::chrono_literals;
  if (!told_time_ || in({}) > told_time_->second + 10s)
    if (const auto asked = ask_json("readers", nlohmann::json::object()); !asked)
      return std::unexpected(asked.error());
  if (!told_time_)
    return fail(ec::malformed, "the node's answer has no cluster time");
  const auto local = local_time();
  constexpr std::uint64_t tolerance_ms = 250;
  const wall_ms estimate{value(told_time_->first) + static_cast<std::uint64_t>((in({}) - told_time_->second) / 1ms)};
  return value(std::max(local, estimate)) - value(std::min(local, estimate)) <= tolerance_ms ? local : estimate;
}

} // namespace signet::client_core
