#pragma once
// One message of an inbox: opened if it is private, and printed.

#include "messages/envelope/box.hpp"
#include "messages/envelope/delivery.hpp"
#include "clients/cpp/attachment_metadata.hpp"
#include "clients/cpp/home.hpp"
#include "tools/cli/output.hpp"

namespace signet::cli {

enum class authorship : std::uint8_t { verified, unknown_author, foreign_key };

struct opened_message {
  box_contents contents;
  bool is_private = false;
  std::string_view unreadable{};                        ///< why; then the contents are the box
  std::optional<result<std::filesystem::path>> saved{}; ///< its file, if that was wanted
  std::optional<file_card> card() const {
    return contents.type == file_type ? read_file_card(contents.body) : std::nullopt;
  }
  /// Meant for a messenger, not for its user.
  bool is_note() const { return is_private && contents.type == note_type; }
};

/// With the keys that this home has for the recipient.
class message_opener {
public:
  explicit message_opener(const home& where) : where_{where} {}
  /// An error: a key of the home cannot be loaded.
  result<opened_message> open(const delivered_message& message);

private:
  status load_keys(const message_header& of);

  const home& where_;
  std::vector<reading_secret> keys_;
};

void print_reference(const delivered_reference& what, const common_flags& common);
/// `with_recipient`: there is no reader whom it must be for.
void print_message(const delivered_message& message, const opened_message& opened, authorship verdict,
                   bool with_recipient, const home& where, const common_flags& common);

} // namespace signet::cli
