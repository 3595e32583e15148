#include "tools/cli/node_list.hpp"

namespace signet::cli {
namespace {

/// The path of a WebSocket URL may contain commas, so a comma separates only if a scheme follows it.
std::size_t find_url_separator(std::string_view list) {
  for (auto at = list.find(','); at != std::string_view::npos; at = list.find(',', at + 1)) {
    const auto scheme_end = list.find_first_of(",:/", at + 1);
    if (scheme_end != std::string_view::npos && list.substr(scheme_end).starts_with("://"))
      return at;
  }
  return std::string_view::npos;
}

} // namespace

std::string select_nodes(std::string_view list, common_flags& into) {
  auto end = find_url_separator(list);
  into.node = list.substr(0, end);
  into.fallback_nodes.clear();
  while (end != std::string_view::npos) {
    list.remove_prefix(list.find_first_not_of(' ', end + 1));
    end = find_url_separator(list);
    into.fallback_nodes.emplace_back(list.substr(0, end));
  }
  return into.node;
}

std::vector<std::string> node_urls(const common_flags& common) {
  auto out = common.fallback_nodes;
  out.insert(out.begin(), common.node);
  return out;
}

result<std::unique_ptr<client>> connect_to_any(const home& where, const own_identity& who,
                                               const client_options& options, const common_flags& common,
                                               const warning_handler& warn) {
  if (client_core::with_members(where, node_urls(common)).size() == 1)
    return client::connect(where, who, options);
  // A mistyped URL must be reported now, and not when the other nodes have failed.
  for (const auto& url : node_urls(common))
    if (const auto parsed = parse_node_url(url); !parsed)
      return std::unexpected(parsed.error());
  return failover_connection{where, who, node_urls(common), options, warn}.connect_any();
}

warning_handler warning_filter::handler() {
  return [this](const std::string& text) {
    constexpr std::size_t remembered_max = 256;
    if (printed_.size() == remembered_max)
      reset();
    if (printed_.insert(text).second)
      print_warning(text);
  };
}

} // namespace signet::cli
