#pragma once
// Uploads and downloads of attached clients (docs/protocol.md, 18.3).

#include "actors/files/files.hpp"
#include "actors/requests/client_request.hpp"

namespace signet {

/// On the file service's thread.
void attend_to_file(file_service& service, const file_service_handle& handle, const client_request& request);

} // namespace signet
