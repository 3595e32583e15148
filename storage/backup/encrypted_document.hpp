#pragma once
// A text that a key file or a passphrase encrypts as a whole.
//
//   document = heading ‖ lock of the data key (operator_key.hpp) ‖ "\n" ‖ box (data_key.hpp), about the heading
//   heading  = kind ‖ "-v1\n"

#include "messages/envelope/operator_key.hpp"

namespace signet::storage {

result<bytes> encrypt_document(std::string_view kind, bytes_view content, const operator_key& with);
/// Documents that share a key and its lock need only one derivation from a passphrase. It replaces `out`.
void encrypt_document(bytes& out, std::string_view kind, bytes_view content, const data_key& key,
                      const std::string& lock);

using document_unlocker = std::function<result<data_key>(std::string_view lock)>;
result<secret_bytes> decrypt_document(std::string_view kind, bytes_view document, const document_unlocker& unlock,
                                      const std::string& name);
/// `name` is for errors. configuration: it has another key. malformed: it is not of this kind. corrupt, wrong_format.
result<secret_bytes> decrypt_document(std::string_view kind, bytes_view document, const operator_key& with,
                                      const std::string& name);

} // namespace signet::storage
