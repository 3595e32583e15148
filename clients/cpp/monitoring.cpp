#include "clients/cpp/monitoring.hpp"

#include "messages/admin/node_status.hpp"

namespace signet::client_core {

result<mqtt::publish> next_report(client& node) {
  auto got = node.next(in(std::chrono::seconds{30}));
  if (!got)
    return std::unexpected(got.error());
  if (!*got)
    return fail(
        ec::unknown_outcome,
        "the node has sent no report for 30 s; the connection may be dead, or some of its actors may not respond");
  return std::move(**got);
}

error report_cache::follow(client& node, const std::function<void()>& on_report) {
  for (;; on_report()) {
    const auto report = next_report(node);
    if (!report)
      return report.error();
    const std::lock_guard lock{mutex_};
    (report->topic == metrics_topic ? metrics_ : status_) = as_text(report->payload);
    received_at_ = std::chrono::steady_clock::now();
    failure_.clear();
  }
}

void report_cache::note_failure(const error& why) {
  const std::lock_guard lock{mutex_};
  failure_ = render(why);
}

result<std::string> report_cache::ready() const {
  const auto now = status();
  if (now && read_json_text<admin::node_status>(*now).ready)
    return "ready\n";
  return fail(ec::unavailable, "not ready: " + (now ? "/status says why" : now.error().context));
}

result<std::string> report_cache::if_fresh(const std::string& report) const {
  const std::lock_guard lock{mutex_};
  if (report.empty() || std::chrono::steady_clock::now() - received_at_ > std::chrono::seconds{10})
    return fail(ec::not_found, failure_.empty() ? "no recent report from the node" : failure_);
  return report;
}

} // namespace signet::client_core
