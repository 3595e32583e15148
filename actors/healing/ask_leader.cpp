#include "actors/healing/ask_leader.hpp"

#include "actors/replica/operator_desk.hpp"
#include "messages/seams.hpp"
#include "messages/util/json_input.hpp"
#include "storage/peer/frame.hpp"
#include "storage/setup/founding.hpp"

#include <nlohmann/json.hpp>

namespace signet {

result<std::unique_ptr<leader_asked>> leader_asked::open(const node_settings& settings, const cluster_id& cluster) {
  auto key = load_link_key(settings);
  if (!key)
    return std::unexpected(key.error());
  std::unique_ptr<leader_asked> out{new leader_asked};
  std::array<std::uint8_t, 8> drawn;
  system_random().fill(drawn);
  out->number_ = read_u64(drawn.data());
  links_settings how;
  how.cluster = cluster;
  how.self = settings.name;
  how.listen = settings.link_listener();
  how.process = random_id<peer::process_id>(system_random());
  how.heartbeat = std::chrono::milliseconds{settings.consensus.heartbeat_ms};
  std::vector<link_peer> peers;
  for (const auto& each : settings.nodes)
    if (each.name != settings.name && !each.link.empty() && each.link_key)
      peers.push_back({each.name, each.link, *each.link_key});
  links_handlers handlers;
  auto* self = out.get();
  handlers.up = [self](const std::string& node, const peer::hello&) {
    const std::lock_guard lock{self->mutex_};
    self->up_[node] = true;
    self->send(node);
  };
  handlers.down = [self](const std::string& node) {
    const std::lock_guard lock{self->mutex_};
    self->up_.erase(node);
  };
  handlers.frame = [self](const std::string& node, const shared_bytes& raw, const link_credit_ptr&) {
    self->receive(node, raw);
  };
  handlers.refused = [](link_refusal, const std::string&, const std::string&) {};
  if (auto opened = out->wire_.start(std::move(how), *key, std::move(handlers), std::move(peers)); !opened)
    return std::unexpected(opened.error());
  return out;
}

leader_asked::~leader_asked() { wire_.stop(); }

/// With the mutex held.
void leader_asked::send(const std::string& node) {
  if (!text_.empty())
    (void)wire_.send(node, share(peer::encode(peer::frame{{}, {}, {}, peer::admin_request{number_, text_}})));
}

void leader_asked::receive(const std::string& node, const shared_bytes& raw) {
  auto frame = peer::decode_frame(*raw);
  const auto* said = frame ? std::get_if<peer::admin_answer>(&frame->body) : nullptr;
  const std::lock_guard lock{mutex_};
  if (said == nullptr || said->number != number_ || answer_)
    return;
  if (said->done) {
    answer_ = answer{node, said->text};
  } else {
    const auto why = parse_json(said->text);
    const bool readable = why.is_object() && why.contains("code") && why["code"].is_number_unsigned() &&
                          why.contains("context") && why["context"].is_string();
    const auto code = readable ? why["code"].get<std::uint64_t>() : 0;
    if (code == static_cast<std::uint64_t>(ec::not_leader))
      return;
    const bool known = code > 0 && code <= static_cast<std::uint64_t>(ec::internal);
    answer_ = answer{node, fail(known ? static_cast<ec>(code) : ec::malformed,
                                readable ? why["context"].get<std::string>() : "no reason")};
  }
  arrived_.notify_all();
}

leader_asked::answer leader_asked::ask(const std::string& text, std::chrono::milliseconds timeout) {
  std::unique_lock lock{mutex_};
  text_ = text;
  ++number_; // answers to an earlier question count no more
  answer_.reset();
  for (const auto& [node, up] : up_)
    send(node);
  arrived_.wait_for(lock, timeout, [&] { return answer_.has_value(); });
  text_.clear();
  if (answer_)
    return std::move(*answer_);
  return {{},
          fail(ec::not_leader, up_.empty()
                                   ? "no other node can be reached"
                                   : "there is no leader: a majority of the voters must be running and connected")};
}

result<bytes> fetch_record(leader_asked& others, log_index index, log_index applied, std::string& from) {
  bytes out;
  for (;;) {
    const auto answer =
        others.ask(std::string{operator_desk::record_request_prefix} + ",\"index\":" + to_string(index) +
                       ",\"at\":" + std::to_string(out.size()) + ",\"applied\":" + to_string(applied) + "}",
                   std::chrono::seconds{1});
    if (!answer.what)
      return std::unexpected(answer.what.error());
    const auto said = parse_json(*answer.what);
    const auto part = said.is_object() ? from_base64url(said.value("part", std::string{})) : std::nullopt;
    if (!part || part->empty() || out.size() + part->size() > peer::frame_bytes_max)
      return fail(ec::malformed, "node " + answer.node + " returned no log record");
    if (said.value("applied", std::uint64_t{0}) < value(applied))
      return fail(ec::overloaded, "node " + answer.node + " may still hold contents that are deleted here");
    append(out, *part);
    from = answer.node;
    if (out.size() >= said.value("size", std::uint64_t{0}))
      return out;
  }
}

bool leader_asked::reaches_any() {
  const std::lock_guard lock{mutex_};
  return !up_.empty();
}

} // namespace signet
