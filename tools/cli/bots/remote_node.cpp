#include "tools/cli/bots/remote_node.hpp"

#include "messages/admin/endpoint.hpp"
#include "tools/cli/node_list.hpp"

#include <thread>

namespace signet::cli {
namespace {

struct admin_answer_head {
  std::uint64_t size{};
  bool refused = false;
  SIGNET_JSON_FIELDS(size, refused)
};

} // namespace

result<std::shared_ptr<remote_node>> remote_node::connect(const std::string& as, const tls_trust& trust,
                                                          const common_flags& common) {
  const auto where = home::find(common.home);
  auto options = options_for(trust, common);
  options.patience = std::chrono::seconds{30}; // as on the admin socket
  return where.load(as).and_then([&](const own_identity& who) {
    return connect_to_any(where, who, options, common).transform([&](std::unique_ptr<client> node) {
      return std::make_shared<remote_node>(std::move(node), who.who());
    });
  });
}

result<client::json_answer> remote_node::exchange(const nlohmann::json& fields, std::string_view data) {
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{100})) {
    auto out = node_->post("admin", fields, as_bytes(data)).and_then([&](auto id) { return node_->answer_to(id); });
    if (!out && out.error().code == ec::not_authorized)
      return fail(ec::not_authorized, out.error().context + "; an operator gives one with: signet monitor grant " +
                                          who_.hex() + " --bot NAME --role full");
    if (out || out.error().code != ec::rate_limited)
      return out;
  }
}

result<std::string> remote_node::ask(std::string_view path, std::string_view body) {
  const auto part_bytes = std::min<std::size_t>(128UL * 1024, node_->packet_bytes_max() / 2);
  for (; body.size() > part_bytes; body.remove_prefix(part_bytes))
    if (const auto sent = exchange({{"path", path}, {"more", true}}, body.substr(0, part_bytes)); !sent)
      return std::unexpected(sent.error());
  std::string out;
  for (auto part = exchange({{"path", path}}, body);; part = exchange({{"offset", out.size()}})) {
    if (!part)
      return std::unexpected(part.error());
    const auto head = read_json<admin_answer_head>(part->fields);
    out += as_text(part->data);
    if (out.size() < head.size && part->data.empty())
      return fail(ec::malformed, "the node's answer is incomplete");
    if (out.size() < head.size)
      continue;
    if (!head.refused)
      return out;
    const auto why = read_json_text<admin::refusal>(out);
    return fail(static_cast<ec>(why.code), why.context);
  }
}

} // namespace signet::cli
