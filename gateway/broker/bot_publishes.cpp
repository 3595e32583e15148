#include "gateway/broker/bot_publishes.hpp"

#include "messages/mqtt/topics.hpp"
#include "messages/util/json_input.hpp"

namespace signet::gateway {
namespace {

const std::string bot_publish_type = "signet.publish";

struct bot_publish_fields {
  std::string topic{};
  bool retain = false;
  SIGNET_JSON_FIELDS(topic, retain)
};

mqtt::publish packet_of_bot(std::string_view body) {
  const auto head = body.substr(0, body.find('\n'));
  auto fields = read_json<bot_publish_fields>(parse_json(head));
  mqtt::publish out;
  out.quality = mqtt::qos::exactly_once;
  out.retain = fields.retain;
  out.topic = std::move(fields.topic);
  out.payload = to_bytes(as_bytes(body.substr(std::min(body.size(), head.size() + 1))));
  return out;
}

} // namespace

const std::string& bot_publishes::reader() const {
  static const std::string name = "bot publishes";
  return name;
}

bool bot_publishes::matches(const received& message) const { return message.message.type == bot_publish_type; }

void bot_publishes::configure() {
  if (!context_.config->publishers.empty()) {
    inbox_.readers().follow(reader(), {"from/+/" + bot_publish_type});
    joins_at_ = context_.now();
    return;
  }
  joins_at_.reset();
  queued_.clear();
  inbox_.remove(this);
  inbox_.readers().follow(reader(), {});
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
  const auto message = make_local_message(packet_of_bot(what.message.body), context_.wall());
  const auto& topic = message->packet.topic;
  const bool is_valid =
      mqtt::is_topic_name(topic) && topic.size() <= topic_bytes_max && mqtt::depth(topic) <= topic_depth_max;
  if (!is_valid || !std::ranges::contains(context_.config->publishers, what.author)) {
    const auto missing_rule = what.from + " may not publish here; run: signet gateway set " + context_.config->name +
                              " --publisher " + what.from;
    publisher_.report_refusal(*message, {ec::not_authorized, is_valid ? missing_rule : "this is not a valid topic"});
    return finish(what.id);
  }
  is_publishing_ = true;
  const auto on_outcome = [this, id = what.id, message](const status& outcome) {
    is_publishing_ = false;
    const bool must_wait = !outcome && !refusals::is_lasting(outcome.error());
    if (outcome || (!must_wait && refused_.set_aside(publisher_.describe_refusal(message, "", outcome.error()))))
      return finish(id);
    queued_.clear();
    inbox_.remove(this);
    joins_at_ = context_.now() + std::chrono::seconds{5};
  };
  publisher_.publish(message, nullptr, on_outcome, will_key(*context_.config, read_u64(what.id.first.raw.data())));
}

/// The inbox may have been read again while the message was being sent.
void bot_publishes::finish(const message_id& id) {
  if (!queued_.empty() && queued_.front()->id == id)
    queued_.pop_front();
  inbox_.acknowledge_with_commit(every_reader, id, true);
}

} // namespace signet::gateway
