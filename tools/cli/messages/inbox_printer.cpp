#include "tools/cli/messages/inbox_printer.hpp"

#include "tools/cli/messages/printing.hpp"

#include <array>

namespace signet::cli {

inbox_position inbox_printer::resume() {
  resumed_after_ = std::max(resumed_after_, read_up_to_);
  return inbox_position{flags_.from == 0 || value(resumed_after_) == 0 ? flags_.from : value(resumed_after_) + 1};
}

status inbox_printer::print(std::span<const inbox_entry> entries, inbox_reader& reader, file_transfer& files) {
  for (const auto& entry : entries) {
    if (is_at_limit())
      break;
    if (auto printed = std::visit([&](const auto& each) { return print_entry(each, reader, files); }, entry); !printed)
      return printed;
    read_up_to_ = std::visit([](const auto& each) { return each.position; }, entry);
  }
  return {};
}

status inbox_printer::print_entry(const delivered_reference& reference, inbox_reader&, file_transfer&) {
  // The read history holds no references, so a repeated one is recognised by its position.
  if (reference.position > resumed_after_) {
    ++printed_;
    print_reference(reference, common_);
  }
  return {};
}

status inbox_printer::print_entry(const delivered_message& message, inbox_reader& reader, file_transfer& files) {
  // A position alone does not identify a message, because a restored cluster uses positions again.
  const bool is_resumed = message.position <= resumed_after_;
  if ((flags_.from == 0 || is_resumed) && reader.history().was_processed(message)) {
    redelivered_ += is_resumed ? 0 : 1;
    return {};
  }
  const auto opened = reader.open(message);
  if (!opened)
    return std::unexpected(opened.error());
  saved_file file;
  if (const auto metadata = flags_.save.empty() ? std::nullopt : opened->attachment()) {
    // A failure that may pass stops the command here. A permanent one must not block the inbox.
    constexpr std::array permanent{ec::not_found, ec::bad_signature};
    const auto& saved = file.emplace(files.download(*metadata, flags_.save));
    if (!saved && std::ranges::count(permanent, saved.error().code) == 0)
      return fail(saved.error(), saved.error().context + (saved.error().context.empty() ? "" : "; ") +
                                     "the file at position " + to_string(message.position) +
                                     " was not saved, and its message is not acknowledged. Try again, "
                                     "or continue without --save");
    has_missed_files_ = has_missed_files_ || !saved;
  }
  reader.history().mark_processed(message);
  if (opened->is_note())
    return {};
  ++printed_;
  print_message(message, *opened, file, authorship::verified, false, where_, common_);
  return {};
}

} // namespace signet::cli
