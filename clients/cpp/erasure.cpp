#include "clients/cpp/erasure.hpp"

#include "messages/envelope/canonical.hpp"
#include "messages/schema/session.capnp.h"

namespace signet::client_core {
namespace {

result<erasure_outcome> request_erasure(client& node, bytes request) {
  const auto acked = node.publish("signet/v1/session", std::move(request));
  if (!acked)
    return std::unexpected(acked.error());
  if (acked->code == mqtt::reason_code::success)
    return acked->reason == "pruned" ? erasure_outcome::pruned : erasure_outcome::erased;
  for (const auto code : {ec::acknowledged, ec::not_found})
    if (acked->reason == name(code))
      return fail(code);
  return fail(ec::unknown_outcome, "the node answered the erasure request with " + acked->reason + "; try again later");
}

} // namespace

result<erasure_outcome> erase_message(client& node, log_index index, const std::optional<link>& which) {
  outer_builder<schema::SessionRequest> request;
  request.root().initErase().setIndex(value(index));
  if (which)
    request.root().getErase().setLink(data_of(which->view()));
  return request_erasure(node, request.finish());
}

result<erasure_outcome> empty_inbox(client& node, inbox_position up_to) {
  outer_builder<schema::SessionRequest> request;
  request.root().setEmptyInbox(value(up_to));
  return request_erasure(node, request.finish());
}

} // namespace signet::client_core
