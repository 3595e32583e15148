#include "gateway/relay/receiver.hpp"

namespace signet::gateway {
namespace {

struct inbox_extent {
  std::uint64_t inbox_end = 0, acknowledged = 0, inbox_read = 0, restored_ms = 0;
  SIGNET_JSON_FIELDS(inbox_end, acknowledged, inbox_read, restored_ms)
};

struct step_progress {
  std::string from{}, bot{}, reply_to{}, text{};
  SIGNET_JSON_FIELDS(from, bot, reply_to, text)
};

} // namespace

status message_receiver::open(const account_config& account) {
  return inbox_ ? status{} : account_connection::open(access_, account.name).and_then([&](auto opened) {
    // Acknowledgements are saved under the key that has read the message, also after that key was replaced.
    if (auto inherited = client_core::read_history::inherit(opened->where, opened->who); !inherited)
      return inherited;
    connection_ = std::move(opened);
    auto& to = *connection_;
    inbox_.emplace(to.where, to.who, to.nodes, account.settings.privacy != "off", to.warn);
    inbox_->choose_start = std::bind_front(&message_receiver::choose_start, this);
    return status{};
  });
}

read_result message_receiver::run(const account_config& account, const read_request& request) {
  auto out = acknowledge_and_read(account, request);
  if (out.read && inbox_->is_cursor_confirmed() && (out.is_at_end || inbox_->is_cursor_held()))
    is_cursor_behind_ = false;
  out.progress = take_progress(account);
  out.is_cursor_behind = is_cursor_behind_;
  out.start = std::exchange(new_start_, std::nullopt);
  if (!out.messages.empty())
    next_position_ = std::max(next_position_, out.messages.back()->message.position + 1);
  // Only busy accounts keep their keys loaded.
  if (inbox_ && client_core::in({}) > busy_until_)
    inbox_->unload_keys();
  if (!out.messages.empty())
    busy_until_ = client_core::in(std::chrono::seconds{1});
  return out;
}

read_result message_receiver::acknowledge_and_read(const account_config& account, const read_request& request) {
  read_result out;
  out.read = out.acknowledged = open(account).and_then([&] { return inbox_->acknowledge_only(request.acknowledged); });
  if (out.acknowledged && !request.acknowledged.empty() && !inbox_->is_cursor_confirmed())
    is_cursor_behind_ = true;
  if (inbox_)
    inbox_->set_aside(request.set_aside);
  if (inbox_ && request.rewinds_from) {
    next_position_ = std::min(next_position_, *request.rewinds_from);
    inbox_->rewind();
  }
  if (inbox_ && request.discards_waiting && inbox_->needs_receive()) // also after a failure, as it is asked only once
    connection_->nodes.close();
  if (!out.read)
    return out;
  if (request.wants_messages) {
    auto messages = request.finds_end ? receive_or_find_end() : inbox_->receive(client_core::in({}));
    if (!messages) {
      out.read = std::unexpected(messages.error());
      return out;
    }
    out.is_at_end = request.finds_end && messages->empty();
    out.read = describe(account, std::move(*messages), out.messages);
    if (!out.read) {
      inbox_->rewind();
      return out;
    }
  }
  if (auto* node = connection_->nodes.current(); request.wants_progress && node != nullptr && !node->follow_progress())
    connection_->nodes.drop();
  if (!inbox_->needs_receive())
    out.socket = connection_->nodes.current()->socket();
  return out;
}

std::vector<std::string> message_receiver::take_progress(const account_config& account) {
  std::vector<std::string> out;
  if (auto* node = connection_ ? connection_->nodes.current() : nullptr)
    for (const auto& each : node->take_progress()) {
      auto progress = read_json<step_progress>(each);
      progress.from = names_.name_of(account, permalink::parse(progress.bot).value_or(permalink{}));
      out.push_back(to_json_text(progress));
    }
  return out;
}

status message_receiver::describe(const account_config& account, std::vector<clients::message> messages,
                                  std::vector<received_ptr>& into) {
  if (!messages.empty())
    names_.refresh();
  for (auto& each : messages) {
    const auto id = client_core::inbox::key_of_returned(each);
    const auto author = permalink::parse(each.author).value_or(permalink{});
    const auto expires = find_deadline(inbox_->expiry_of(id));
    if (!expires)
      return std::unexpected(expires.error());
    into.push_back(std::make_shared<const received>(
        received{id, std::move(each), author, names_.name_of(account, author), *expires}));
  }
  return {};
}

result<client_core::deadline> message_receiver::find_deadline(wall_ms expires) {
  constexpr std::uint64_t left_ms_max = std::uint64_t{UINT32_MAX} * 1'000;
  if (value(expires) == 0)
    return client_core::deadline::max();
  return connection_->nodes.current()->cluster_time().transform([&](wall_ms now) {
    return client_core::in(
        std::chrono::milliseconds{std::min(value(std::max(expires, now)) - value(now), left_ms_max)});
  });
}

/// A new connection continues where the last one has ended, so that no backlog of an absent reader is read again.
result<inbox_position> message_receiver::choose_start(client_core::client& node) {
  return node.ask_json("readers", nlohmann::json::object()).transform([&](const auto& answer) {
    const auto extent = read_json<inbox_extent>(answer.fields);
    const auto history = node.node().cluster.hex() + "-" + std::to_string(extent.restored_ms);
    if (std::exchange(history_, history) != history)
      next_position_ = 0;
    new_start_ = {history, std::max(extent.acknowledged, extent.inbox_read)};
    return inbox_position{next_position_ > extent.acknowledged + 1 ? next_position_ : 0};
  });
}

result<std::vector<clients::message>> message_receiver::receive_or_find_end() {
  using namespace std::chrono_literals;
  std::optional<client_core::deadline> started; // after the first receive(), which may include a failover
  for (auto pause = 0ms;; pause = 50ms) {
    auto messages = inbox_->receive(client_core::in(pause));
    auto* node = connection_->nodes.current();
    if (!messages || !messages->empty())
      return messages;
    started = started.value_or(client_core::in({}));
    const auto answer = node->ask_json("readers", nlohmann::json::object());
    if (!answer) {
      connection_->nodes.drop();
      return std::unexpected(answer.error());
    }
    const auto extent = read_json<inbox_extent>(answer->fields);
    if (inbox_->has_reached(inbox_position{extent.inbox_end}, inbox_position{extent.acknowledged}))
      return messages;
    if (client_core::in({}) - *started > node->timeout()) {
      connection_->nodes.drop();
      return fail(ec::unknown_outcome, "the node does not deliver the rest of the inbox");
    }
  }
}

} // namespace signet::gateway
