#include "gateway/broker/bot_publishes.hpp"

#include "messages/mqtt/topics.hpp"
#include "messages/util/json_input.hpp"

namespace signet::gateway {
namespace {

struct bot_publish_fields {
  std::string topic{};
  bool retain = false;
  std::uint64_t expires_ms = 0; ///< 0: never
  SIGNET_JSON_FIELDS(topic, retain, expires_ms)
};

local_message_ptr message_of_bot(std::string_view body) {
  const auto head = body.substr(0, body.find('\n'));
  auto fields = read_json<bot_publish_fields>(parse_json(head));
  mqtt::publish out;
  out.quality = mqtt::qos::exactly_once;
  out.retain = fields.retain;
  out.topic = std::move(fields.topic);
  out.payload = to_bytes(as_bytes(body.substr(std::min(body.size(), head.size() + 1))));
  return std::make_shared<const local_message>(local_message{std::move(out), wall_ms{fields.expires_ms}});
}

} // namespace

void bot_publishes::configure() {
  const auto& publishers = context_.config->publishers;
  if (std::exchange(publishers_, publishers) != publishers) // it gets the messages again that it has declined
    leave_inbox();
  joins_at_ = publishers.empty() ? std::nullopt : std::optional{context_.now()};
  inbox_.readers().follow(reader(), joins_at_ ? std::vector{"from/+/" + bot_publish_type} : std::vector<std::string>{});
}

void bot_publishes::leave_inbox() {
  queued_.clear();
  inbox_.remove(this);
}

bool bot_publishes::has_work() const { return !queued_.empty() && !is_publishing_ && !context_.shared.is_stopping; }

void bot_publishes::advance() {
  if (joins_at_ && context_.is_due(*joins_at_)) {
    joins_at_.reset();
    inbox_.add_from_start(shared_from_this());
  }
  while (has_work()) {
    const auto next = std::move(queued_.front());
    queued_.pop_front();
    publish(*next);
  }
}

void bot_publishes::publish(const received& what) {
  constexpr std::size_t topic_bytes_max = 4'096, topic_depth_max = 200;
  const auto message = message_of_bot(what.message.body);
  const auto& topic = message->packet.topic;
  const bool is_valid =
      mqtt::is_topic_name(topic) && topic.size() <= topic_bytes_max && mqtt::depth(topic) <= topic_depth_max;
  if (!is_valid) {
    publisher_.report_refusal(*message, {ec::malformed, "this is not a valid topic"});
    return finish(what.id);
  }
  if (!std::ranges::contains(publishers_, what.author)) {
    const auto remedy = "signet gateway set " + context_.config->name + " --publisher " + what.from;
    publisher_.report_refusal(
        *message, {ec::not_authorized, what.from + " was not a publisher; its publishes wait for: " + remedy});
    return inbox_.decline(reader(), what.id);
  }
  if (message->has_expired(context_.wall()))
    return finish(what.id);
  is_publishing_ = true;
  const auto on_outcome = [this, id = what.id, message](const status& outcome) {
    is_publishing_ = false;
    const bool must_wait = !outcome && !refusals::is_lasting(outcome.error());
    if (outcome || (!must_wait && refused_.set_aside(publisher_.describe_refusal(message, "", outcome.error()))))
      return finish(id);
    leave_inbox();
    joins_at_ = context_.now() + std::chrono::seconds{5};
  };
  publisher_.publish(message, nullptr, on_outcome, will_key(*context_.config, read_u64(what.id.first.raw.data())));
}

/// The inbox may have been read again while the message was being sent.
void bot_publishes::finish(const message_id& id) {
  std::erase_if(queued_, [&](const received_ptr& each) { return each->id == id; });
  inbox_.acknowledge_with_commit(every_reader, id, true);
}

} // namespace signet::gateway
