#include "gateway/relay/presence_session.hpp"

namespace signet::gateway {

presence_session::~presence_session() {
  if (connection_ && !is_removed)
    connection_->nodes.drop();
}

status presence_session::open(const account_config& account) {
  if (connection_)
    return {};
  auto access = access_;
  access.options.client_id = "gateway-presence";
  access.options.session_expiry_s = 60;
  return account_connection::open(access, account.name).transform([&](auto opened) {
    connection_ = std::move(opened);
  });
}

presence_shown presence_session::run(const account_config& account, presence_request request) {
  const auto shown = open(account).and_then(
      [&] { return connection_->nodes.run([](client_core::client& node) { return node.poll(); }); });
  // After a denied login, the identity may have new keys.
  if (shown ? !request.is_online : client_core::is_login_denied(shown.error()))
    connection_.reset();
  return {request.is_online, shown};
}

} // namespace signet::gateway
