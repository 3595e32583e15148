#include "actors/links/peering.hpp"

#include "messages/security_events.hpp"
#include "storage/cluster/replicator.hpp"
#include "storage/peer/frame.hpp"

#include <caf/send.hpp>
#include <spdlog/spdlog.h>

namespace signet {
namespace {

shared_bytes aside_frame(aside kind, bytes_view content) {
  bytes raw(1, static_cast<std::uint8_t>(kind));
  append(raw, content);
  return share(std::move(raw));
}

} // namespace

peering::peering(const node_settings& settings, const cluster_id& cluster, peer::process_id process)
    : settings_{settings}, cluster_{cluster}, process_{process}, wire_{std::make_shared<links>()},
      table_{settings.nodes} {}

std::vector<link_peer> peering::peers_of(const std::vector<cluster_node>& table) const {
  std::vector<link_peer> out;
  for (const auto& each : table) {
    if (each.name == settings_.name || each.link.empty())
      continue;
    if (each.link_key)
      out.push_back({each.name, each.link, *each.link_key});
    else
      spdlog::warn(
          "peer_without_key peer={} next=\"signet node init on that node prints its link_key for cluster.conf\"",
          each.name);
  }
  return out;
}

status peering::open(const signing_key& link_key) {
  links_settings how;
  how.cluster = cluster_;
  how.self = settings_.name;
  how.listen = settings_.link_listener();
  how.process = process_;
  how.heartbeat = std::chrono::milliseconds{settings_.consensus.heartbeat_ms};
  return wire_->open(std::move(how), link_key);
}

void peering::run(const replica_actor& replica, storage::replicator& log) {
  verifier_.emplace(log.proven(), verifying_threads());
  // Changes of a link take the same way as its frames, so that they stay in order.
  const auto pass_on = [this, replica](auto message, const std::vector<bytes_view>& entries = {}) {
    verifier_->submit(entries, [replica, message = std::move(message)]() mutable { caf::anon_send(replica, std::move(message)); });
  };
  links_handlers handlers;
  handlers.up = [pass_on](const std::string& node, const peer::hello&) { pass_on(peer_link_changed{node, true}); };
  handlers.down = [pass_on](const std::string& node) { pass_on(peer_link_changed{node, false}); };
  handlers.frame = [this, pass_on, &log](const std::string& node, shared_bytes raw, link_credit_ptr credit) {
    if (const auto found = raw->empty() ? asides_.end() : asides_.find(aside{raw->front()}); found != asides_.end())
      return found->second(node, bytes_view{*raw}.subspan(1), std::move(credit));
    auto frame = peer::decode_frame(*raw);
    if (!frame) {
      spdlog::warn("peer_frame_malformed peer={} bytes={} problem=\"{}\"", node, raw->size(), render(frame.error()));
      return;
    }
    const auto decoded = std::make_shared<peer::frame>(std::move(*frame));
    pass_on(peer_frame_arrived{node, decoded, std::move(credit)}, entries_to_verify(*decoded, log.checked_up_to()));
  };
  handlers.refused = [this](link_refusal reason, const std::string&, const std::string& address) {
    const std::lock_guard lock{mutex_};
    if (security_)
      caf::anon_send(
          security_,
          security_event_seen{
              std::string{name(security_kind::peer_handshake_failed)}, {}, {}, std::string{name(reason)}, address});
  };
  wire_->run(std::move(handlers), peers_of(table()));
}

void peering::say(aside kind, bytes_view content, const std::string& node) {
  const auto frame = aside_frame(kind, content);
  for (const auto& each : table())
    if (each.name != settings_.name && (node.empty() || each.name == node))
      wire_->send(each.name, frame);
}

link_sent peering::say_in_background(aside kind, bytes_view content, const std::string& node) {
  return wire_->send(node, aside_frame(kind, content), link_priority::background);
}

void peering::report_to(const security_actor& security) {
  const std::lock_guard lock{mutex_};
  security_ = security;
}

void peering::set_table(const std::vector<cluster_node>& table) {
  {
    const std::lock_guard lock{mutex_};
    if (std::exchange(table_, table) == table)
      return;
  }
  const auto peers = peers_of(table);
  spdlog::info("node_table_changed peers={}", peers.size());
  wire_->set_peers(peers);
}

std::vector<cluster_node> peering::table() const {
  const std::lock_guard lock{mutex_};
  return table_;
}

admin::links_status peering::picture() const {
  admin::links_status out{.listening = wire_->listening()};
  for (const auto& each : wire_->picture())
    out.peers.push_back({.node = each.name,
                         .endpoint = each.endpoint,
                         .state = each.state,
                         .round_trip_us = each.round_trip_us,
                         .received_bytes = each.bytes_in,
                         .sent_bytes = each.bytes_out,
                         .frames_in = each.frames_in,
                         .frames_out = each.frames_out,
                         .queued_bytes = each.queued_bytes,
                         .unprocessed_bytes = each.unprocessed_bytes,
                         .dropped = each.dropped,
                         .reconnects = each.reconnects,
                         .last_error = each.last_error});
  for (const auto& [reason, count] : wire_->refusals())
    out.refused[std::string{name(reason)}] = count;
  return out;
}

void peering::stop() {
  wire_->stop();
  verifier_.reset();
  const std::lock_guard lock{mutex_};
  security_ = nullptr;
}

} // namespace signet
