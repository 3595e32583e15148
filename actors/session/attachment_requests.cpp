// Handles the topics `file` and `object`. The work is done in actors/files.

#include "actors/files/file_requests.hpp"
#include "actors/files/object_requests.hpp"
#include "actors/requests/answer_or_else.hpp"
#include "actors/session/request_context.hpp"

namespace signet {

void handle_file_request(request_context& context, const client_request& request) {
  auto queued = request;
  queued.tell = answer_or_else(request.tell, [request] { request.answer(ec::overloaded); });
  const auto& files = context.services.files;
  files->post([queued = std::move(queued), files](file_service& service, bot_file_access&) {
    queued.attend([&] { attend_to_file(service, *files, queued); });
  });
}

void handle_object_request(request_context& context, const client_request& request) {
  if (context.admit(context.lookups, request, 2))
    attend_to_object(context.services.disk->read(), request);
}

} // namespace signet
