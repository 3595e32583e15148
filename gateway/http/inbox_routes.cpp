// GET /v1/inbox and DELETE /v1/inbox/{ids}
#include "gateway/http/exchange.hpp"

namespace signet::gateway {
namespace {

/// What the inbox holds now, as far as the feed has capacity.
result<std::vector<received_ptr>> collect(const exchange& at, inbox_feed& feed) {
  // Messages may be deleted while the request holds them, so it does not wait long for more.
  constexpr std::chrono::seconds holding_max{2};
  std::vector<received_ptr> out;
  for (auto until = in(cluster_timeout);; until = std::min(until, in(holding_max))) {
    const auto list =
        feed.lists.take(until, [&] { return at.is_wanted(); }).value_or(fail(ec::io, "the inbox was not read in time"));
    if (!list && out.empty())
      return std::unexpected(cluster_unavailable(list.error()));
    if (!list || list->empty())
      return out;
    out.insert(out.end(), list->begin(), list->end());
  }
}

status poll_inbox(const exchange& at, const feed_ptr& feed, std::uint32_t limit) {
  const auto wait = at.wait_time();
  if (!wait)
    return std::unexpected(wait.error());
  at.post(input::feed_opened{feed, true});
  const auto until = in(*wait);
  auto messages = collect(at, *feed);
  if (!messages)
    return std::unexpected(messages.error());
  if (messages->empty())
    messages = feed->lists.take(until, [&] { return at.is_wanted(); }).value_or(*messages);
  if (!at.user.is_valid())
    return fail(ec::not_authorized, "the account was removed, or has another password");
  std::string body;
  for (const auto& each : std::span{*messages}.first(std::min<std::size_t>(messages->size(), limit)))
    body.append(body.empty() ? "" : ",").append(message_json(*at.user.config, *each));
  at.connection.respond(200, json_headers, "{\"messages\":[" + body + "]}\n");
  return {};
}

/// A client gives up for good at any status but 200, so the stream stays open while the cluster is away.
void stream_inbox(const exchange& at, const feed_ptr& feed) {
  constexpr std::chrono::seconds comment_period{15};
  if (!at.connection.begin_response(200, {{"Content-Type", "text/event-stream"}, {"X-Accel-Buffering", "no"}},
                                    std::nullopt) ||
      at.connection.is_head())
    return;
  at.post(input::feed_opened{feed, false});
  const auto is_wanted = [&] { return at.is_wanted(); };
  for (std::string events = "retry: 1000\n\n"; is_wanted() && at.connection.write_body(as_bytes(events));) {
    const auto messages = feed->lists.take(in(comment_period), is_wanted);
    events = messages ? feed->read_progress() : ":\n\n";
    if (!messages)
      continue;
    for (const auto& each : messages->value())
      events += "id: " + id_text(each->id) + "\ndata: " + message_json(*at.user.config, *each) + "\n\n";
    at.post(input::feed_drained{feed, messages->value()});
  }
}

} // namespace

status read_inbox(const exchange& at, const std::string&) {
  const bool streams = prefers(at.request.header("accept"), "text/event-stream", "application/json");
  if (auto known = streams ? at.request.allow_parameters({}) : at.request.allow_parameters({"limit", "wait"}); !known)
    return known;
  constexpr std::uint32_t usual_limit = 100, limit_max = 1'000;
  const auto limit = at.request.number("limit", limit_max, usual_limit);
  if (!limit || *limit == 0)
    return fail(ec::configuration, "the parameter limit must be a whole number from 1 to 1000");
  const auto feed = std::make_shared<inbox_feed>(*limit, streams);
  const posted_at_exit leave{at, input::feed_closed{feed}};
  if (!streams)
    return poll_inbox(at, feed, *limit);
  stream_inbox(at, feed);
  return {};
}

status acknowledge_messages(const exchange& at, const std::string& ids) {
  constexpr std::size_t ids_max = 200;
  if (auto known = at.request.allow_parameters({"all"}); !known)
    return known;
  const bool is_for_all = at.request.query.contains("all");
  if (is_for_all && at.request.parameter("all") != "true")
    return fail(ec::configuration, "the parameter all must be true; leave it out to acknowledge only for HTTP clients");
  std::vector<message_id> parsed;
  for (std::size_t begin = 0; begin <= ids.size();) {
    const auto end = std::min(ids.find(',', begin), ids.size());
    const auto id = parse_message_id(std::string_view{ids}.substr(begin, end - begin));
    if (!id || parsed.size() == ids_max)
      return fail(ec::configuration, "name 1 to 200 messages by their id, separated by commas");
    parsed.push_back(*id);
    begin = end + 1;
  }
  const auto done = std::make_shared<handoff<status>>();
  at.post(input::messages_acknowledged{parsed, done, is_for_all});
  const auto saved = done->take(in(cluster_timeout), [&] { return at.is_wanted(); });
  return saved.value_or(fail(ec::io, "the inbox was not read in time"))
      .transform_error(cluster_unavailable)
      .transform([&] { at.connection.respond(204, {}, {}); });
}

} // namespace signet::gateway
