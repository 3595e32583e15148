// signet inbox: what a node has sent, checked and printed.

#include "clients/cpp/encryption_keys.hpp"
#include "clients/cpp/inbox_reader.hpp"
#include "tools/cli/messages.hpp"
#include "tools/cli/printing.hpp"

#include <array>
#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

int report_lie(const std::string& what, const common_flags& common) {
  const std::string sentence = "the node sent a delivery that does not verify";
  if (common.json)
    print({{"error", "bad_delivery"}, {"message", sentence}, {"context", what}});
  std::cerr << paint(colour::red, "signet: ", 2) << sentence << ": " << harmless(what)
            << ". Nothing of this delivery was printed or acknowledged; try another node with --node\n";
  return exit_refused;
}

/// Prints one Delivery to its reader: all of it, or nothing if any of it does not hold.
class inbox_printer {
public:
  inbox_printer(const home& where, inbox_reader& reader, bool again, const common_flags& common)
    : where_{where}, reader_{reader}, again_{again}, common_{common} {}

  std::uint64_t printed = 0;
  std::uint64_t limit = 0;       ///< 0: none
  bool has_left_some = false;    ///< of the last delivery, because of the limit
  std::uint64_t came_again = 0;
  inbox_position read_up_to{};
  std::function<result<std::filesystem::path>(const attachment_metadata&)> save;
  bool has_missed_files = false;
  status trouble;  ///< of our own: the rest of the delivery was not printed

  /// Why an honest node cannot have delivered this.
  std::optional<std::string> print(bytes_view raw) {
    const auto entries = reader_.verify(raw);
    if (!entries)
      return entries.error();
    for (std::size_t i = 0; trouble && !has_left_some && i < entries->size(); ++i) {
      trouble = print((*entries)[i]);
      has_left_some = limit != 0 && printed == limit && i + 1 < entries->size();
    }
    std::cout.flush();
    return std::nullopt;
  }

private:
  status print(const inbox_entry& entry) {
    read_up_to = std::visit([](const auto& each) { return each.position; }, entry);
    if (const auto* reference = std::get_if<delivered_reference>(&entry)) {
      ++printed;
      print_reference(*reference, common_);
      return {};
    }
    const auto& message = std::get<delivered_message>(entry);
    if (!again_ && reader_.history().was_processed(message)) {
      ++came_again;
      return {};
    }
    const auto opened = reader_.open(message);
    if (!opened)
      return tl::make_unexpected(opened.error());
    saved_file file;
    if (const auto metadata = save ? opened->attachment() : std::nullopt) {
      // What may work next time stops us here. What will not must not hold up the inbox.
      constexpr std::array for_good{ec::not_found, ec::bad_signature};
      const auto& saved = file.emplace(save(*metadata));
      if (!saved && std::ranges::count(for_good, saved.error().code) == 0)
        return fail(saved.error().code, saved.error().context + (saved.error().context.empty() ? "" : "; ") + "the file at position " +
                                          to_string(message.position) + " was not saved, and its message is not acknowledged. Try again, "
                                              "or continue without --save");
      has_missed_files = has_missed_files || !saved;
    }
    reader_.history().mark_processed(message);
    if (opened->is_note())
      return {};
    ++printed;
    print_message(message, *opened, file, authorship::verified, false, where_, common_);
    return {};
  }
  const home& where_;
  inbox_reader& reader_;
  bool again_;
  const common_flags& common_;
};

} // namespace

int inbox(const message_flags& flags, const common_flags& common) {
  const auto where = home::find(common.home);
  auto who = where.load(flags.as);
  if (!who)
    return report(who.error(), common);
  auto from = client::connect(where, *who, options_from(flags, common));
  if (!from)
    return report(from.error(), common);
  auto reader = inbox_reader::subscribe(where, *who, **from, {.announces_key = flags.privacy != "off", .from = inbox_position{flags.from}, .warn = print_warning});
  if (!reader)
    return report(reader.error(), common);
  inbox_printer out{where, *reader, flags.from > 0, common};
  out.limit = flags.limit;
  auto files = make_file_transfer(where, *who, options_from(flags, common), from->get());
  if (!flags.save.empty()) {
    if (std::error_code why; !std::filesystem::create_directories(flags.save, why) && why)
      return report({ec::configuration, "--save " + flags.save + ": " + why.message()}, common);
    out.save = [&](const attachment_metadata& metadata) { return files.download(metadata, flags.save); };
  }
  const auto wait = std::chrono::milliseconds(static_cast<std::int64_t>(flags.wait_s * 1000));
  while (flags.limit == 0 || out.printed < flags.limit) {
    reader->maintain_keys(out.read_up_to);
    auto got = (*from)->next(in(flags.follow ? std::chrono::milliseconds(3'600'000) : wait));
    if (!got)
      return report(got.error(), common);
    if (!*got) {
      if (flags.follow)
        continue;
      break;
    }
    if ((*got)->topic == inbox_topic) {
      if (const auto lie = out.print((*got)->payload))
        return report_lie(*lie, common);
      // Acknowledged only now that it stands on the screen, or in the pipe: a crash before shows it again.
      if (!std::cout)
        return exit_io;
      if (auto saved = reader->history().save().and_then([&] { return out.trouble; }); !saved)
        return report(saved.error(), common);
    }
    if (auto acked = out.has_left_some ? reader->acknowledge_up_to(out.read_up_to) : (*from)->ack(**got); !acked)
      return report(acked.error(), common);
  }
  if (flags.from == 0)
    delete_old_reading_keys(where, *who, **from, out.read_up_to);
  (*from)->leave();
  if (out.came_again > 0)
    std::cerr << "signet: " << out.came_again << " redelivered messages were skipped; to print all messages, run: signet inbox --as "
        << who->name
              << " --from 1\n";
  return out.has_missed_files ? exit_refused : exit_good;
}

} // namespace signet::cli
