#include "gateway/health.hpp"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

namespace signet::gateway {

status readiness::check() {
  if (shared_.is_stopping)
    return fail(ec::unavailable, "the gateway is stopping");
  if (const auto space = shared_.disk->check_space(); !space)
    return fail(ec::unavailable, space.error().context);
  return nodes_.check().and_then([&] { return cluster_.check_quorum(); });
}

std::string metrics_text(const services& shared, const listener_figures& listeners) {
  const auto& counts = shared.counts;
  std::vector<prometheus::MetricFamily> families;
  const auto add = [&](const std::string& name, const char* help, std::int64_t number) {
    prometheus::ClientMetric sample;
    sample.counter.value = sample.gauge.value = static_cast<double>(number);
    const auto type = name.ends_with("_total") ? prometheus::MetricType::Counter : prometheus::MetricType::Gauge;
    families.push_back({"signet_gateway_" + name, help, type, {sample}});
  };
  add("messages_sent_total", "Messages that the cluster has accepted", counts.messages_sent);
  add("messages_repeated_total", "Repeats that QoS 2 or an idempotency key has kept from being sent again",
      counts.messages_repeated);
  add("messages_refused_total", "Publishes, wills and POST requests that were refused", counts.messages_refused);
  add("messages_ignored_total", "Publishes and received messages on ignored topics", counts.messages_ignored);
  add("messages_dropped_total", "QoS 0 publishes that arrived after a refusal, or while the gateway was stopping",
      counts.messages_dropped);
  add("messages_acknowledged_total", "Received messages that a client has acknowledged", counts.messages_acknowledged);
  add("deliveries_too_large_total", "Deliveries that were too large for an MQTT client", counts.deliveries_too_large);
  add("messages_unreadable_total", "Inbox entries without readable contents to which no MQTT client was subscribed",
      counts.messages_unreadable);
  add("login_failures_total", "Logins that were refused", counts.login_failures);
  add("webhook_failures_total", "Webhook attempts that have failed", counts.webhook_failures);
  add("account_restarts_total", "Restarts of account actors", counts.account_restarts);
  add("messages_set_aside_total", "Refused publishes and wills that were kept because their client could not be told",
      counts.messages_set_aside);
  add("sessions_overflowed_total", "MQTT sessions that were ended because too much was queued for them",
      counts.sessions_overflowed);
  add("duplicates_detected_total", "Times that another gateway with the same accounts was noticed",
      counts.duplicates_detected);
  add("readers_expired_total", "Durable readers that were removed while messages may have been owed to them",
      counts.readers_expired);
  add("messages_unwanted_total", "Received messages that were discarded because no reader wanted them",
      counts.messages_unwanted);
  add("messages_shared_total", "Publishes on topics that their account shares", counts.messages_shared);
  add("topic_bytes", "Size of the shared publishes that are retained or queued", counts.topic_bytes);
  add("accounts_connected", "Accounts that have an MQTT connection", counts.accounts_connected);
  add("nodes_known", "Nodes that the gateway was given or has learned of", counts.nodes_known);
  add("nodes_usable", "Those of them that have proved a trusted key at the last check", counts.nodes_usable);
  add("accounts", "Accounts", counts.accounts);
  add("accounts_missing", "Accounts that have data in the store and no usable file", counts.accounts_missing);
  add("damaged_rows", "Damaged rows that were read since the start",
      static_cast<std::int64_t>(shared.disk->damaged_rows()));
  add("disk_full", "1 while new messages are refused for lack of space", shared.disk->check_space() ? 0 : 1);
  add("session_queue_bytes", "Size of the deliveries that persistent MQTT sessions hold", counts.session_queue_bytes);
  add("accounts_stalled", "Accounts whose messages have been waiting for the cluster for more than 10 s",
      counts.accounts_stalled);
  add("messages_queued", "Messages that the cluster has not confirmed yet", counts.messages_queued);
  add("messages_unacknowledged", "Received messages in memory that a reader has not acknowledged yet",
      counts.messages_unacknowledged);
  add("backup_overdue_seconds", "Time for which a scheduled backup has been failing", counts.backup_overdue_s);
  add("mqtt_connections", "Open MQTT connections", static_cast<std::int64_t>(listeners.mqtt_connections));
  add("http_connections", "Open HTTP connections", static_cast<std::int64_t>(listeners.http_connections));
  if (listeners.certificate_left_s)
    add("certificate_left_seconds", "Time until the TLS certificate expires", *listeners.certificate_left_s);
  return prometheus::TextSerializer{}.Serialize(families);
}

} // namespace signet::gateway
