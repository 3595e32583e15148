#include "tools/cli/invitation_link.hpp"

namespace signet::cli {

std::string to_text(const invitation_link& what) {
  return what.url + "#invitation=" + what.word + "&cluster=" + what.node.cluster.hex() +
         "&node=" + what.node.node_key.hex();
}

result<invitation_link> parse_invitation(std::string text) {
  std::erase_if(text, [](unsigned char c) { return c <= ' '; }); // mail breaks long lines
  if (text.find("://") == std::string::npos)
    return invitation_link{text, {}, {}};
  const auto hash = text.find('#');
  const auto field = [&](const std::string& name) {
    const auto at = text.find(name, hash);
    return at == std::string::npos ? "" : text.substr(at + name.size(), text.find('&', at) - at - name.size());
  };
  const auto cluster = cluster_id::parse(field("cluster="));
  const auto key = public_key::parse(field("node="));
  if (!cluster || !key || field("invitation=").empty())
    return fail(ec::configuration,
                "the invitation link is incomplete; put it in quotes, because a shell cuts it off at the &");
  return invitation_link{field("invitation="), text.substr(0, hash), {*cluster, *key}};
}

status follow_invitation(std::string& invitation, common_flags& common, bool node_named) {
  const auto link = parse_invitation(invitation);
  if (!link)
    return std::unexpected(link.error());
  invitation = link->word;
  if (link->url.empty())
    return {};
  if (!node_named) {
    common.node = link->url;
    common.fallback_nodes.clear();
  }
  const auto where = home::find(common.home);
  const auto known = where.find_pin(common.node);
  return known && known->cluster == link->node.cluster ? status{} : where.pin(common.node, link->node);
}

} // namespace signet::cli
