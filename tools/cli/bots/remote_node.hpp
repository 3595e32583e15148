#pragma once
// The admin API over a client's connection, for an identity that has a grant (docs/protocol.md, 25).

#include "tools/cli/client_library.hpp"

namespace signet::cli {

class remote_node {
public:
  static result<std::shared_ptr<remote_node>> connect(const std::string& as, const tls_trust& trust,
                                                      const common_flags& common);
  remote_node(std::unique_ptr<client> node, const permalink& who) : node_{std::move(node)}, who_{who} {}
  ~remote_node() { node_->leave(); }

  /// Errors: those of the connection, and what the node said.
  result<std::string> ask(std::string_view path, std::string_view body);
  const cluster_id& cluster() const { return node_->node().cluster; }
  const permalink& who() const { return who_; }

private:
  result<client::json_answer> exchange(const nlohmann::json& fields, std::string_view data = {});

  std::unique_ptr<client> node_;
  permalink who_;
};

} // namespace signet::cli
