// signet inbox, signet decode: what a node has sent, checked and printed.

#include "clients/cpp/encryption_keys.hpp"
#include "clients/cpp/inbox_reader.hpp"
#include "messages/envelope/canonical.hpp"
#include "messages/envelope/receipt.hpp"
#include "messages/util/file_io.hpp"
#include "messages/schema/identity.capnp.h"
#include "messages/schema/message.capnp.h"
#include "messages/schema/session.capnp.h"
#include "tools/cli/messages.hpp"
#include "tools/cli/printing.hpp"

#include <array>
#include <capnp/message.h>
#include <capnp/serialize.h>
#include <iostream>
#include <nlohmann/json.hpp>
#include <unistd.h>

namespace signet::cli {
namespace {

/// Prints one Delivery, whoever it is for. False: something in it does not verify.
bool print_delivery(bytes_view raw, const home& where, author_verifier& judge, const common_flags& common) {
  const auto entries = open_entries(raw);
  if (!entries) {
    report(entries.error(), common);
    return false;
  }
  bool good = true;
  message_opener opener{where};
  for (const auto& entry : *entries) {
    if (const auto* reference = std::get_if<delivered_reference>(&entry)) {
      print_reference(*reference, common);
      continue;
    }
    const auto& message = std::get<delivered_message>(entry);
    const auto verdict = judge.verify(message);
    good = good && verdict != authorship::foreign_key;
    if (const auto opened = opener.open(message)) {
      print_message(message, *opened, {}, verdict, true, where, common);
    } else {
      report(opened.error(), common);
      good = false;
    }
  }
  std::cout.flush();
  return good;
}

int report_lie(const std::string& what, const common_flags& common) {
  const std::string sentence = "the node does not tell the truth";
  if (common.json)
    print({{"error", "bad_delivery"}, {"message", sentence}, {"context", what}});
  std::cerr << paint(colour::red, "signet: ", 2) << sentence << ": " << harmless(what)
            << ". Nothing of this delivery was printed or acknowledged; ask another node with --node\n";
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
    if (const auto card = save ? opened->attachment() : std::nullopt) {
      // What may work next time stops us here. What will not must not hold up the inbox.
      constexpr std::array for_good{ec::not_found, ec::bad_signature};
      const auto& saved = file.emplace(save(*card));
      if (!saved && std::ranges::count(for_good, saved.error().code) == 0)
        return fail(saved.error().code, saved.error().context + (saved.error().context.empty() ? "" : "; ") + "the file at position " +
                                          to_string(message.position) + " was not saved, and its message is not acknowledged. Try again, or read on without --save");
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

/// What a flat Cap'n Proto message is, told by the size of its root struct (data words, pointers).
enum class kind { delivery, receipt, notice, identity_answer, unknown };
kind kind_of(bytes_view raw) {
  if (raw.size() < 16 || (raw[8] & 3) != 0)
    return kind::unknown;
  const auto data_words = raw[12] | raw[13] << 8, pointers = raw[14] | raw[15] << 8;
  auto is = [&](auto size) { return size.data == data_words && size.pointers == pointers; };
  if (is(capnp::_::structSize<schema::Delivery>()))
    return kind::delivery;
  if (is(capnp::_::structSize<schema::Receipt>()))
    return kind::receipt;
  if (is(capnp::_::structSize<schema::SessionNotice>()))
    return kind::notice;
  if (is(capnp::_::structSize<schema::IdentityAnswer>()))
    return kind::identity_answer;
  return kind::unknown;
}

bool print_notice(bytes_view raw, const common_flags& common) {
  auto words = kj::heapArray<capnp::word>(raw.size() / 8);
  std::memcpy(words.begin(), raw.data(), words.size() * 8);
  capnp::FlatArrayMessageReader message(words);
  auto notice = message.getRoot<schema::SessionNotice>();
  std::string what, detail;
  switch (notice.which()) {
    case schema::SessionNotice::EXPIRING: what = "expiring"; detail = utc_text(notice.getExpiring()); break;
    case schema::SessionNotice::RENEWED: what = "renewed"; detail = utc_text(notice.getRenewed()); break;
    case schema::SessionNotice::CLOSING: what = "closing"; detail = notice.getClosing().cStr(); break;
    case schema::SessionNotice::STALE: what = "stale"; detail = notice.getStale() ? "true" : "false"; break;
    case schema::SessionNotice::CURSOR: what = "cursor"; detail = std::to_string(notice.getCursor()); break;
    case schema::SessionNotice::REFUSED: what = "refused"; detail = notice.getRefused().cStr(); break;
  }
  if (common.json)
    print({{"notice", what}, {"detail", detail}, {"server_time_ms", notice.getServerTimeMs()}});
  else
    std::cout << "notice: " << what << " " << harmless(detail) << std::endl;
  return true;
}

bool print_receipt(bytes_view raw, const common_flags& common) {
  auto opened = open_receipt(raw);
  if (!opened) {
    report(opened.error(), common);
    return false;
  }
  if (common.json) {
    nlohmann::json lines = nlohmann::json::array();
    for (const auto& line : opened->lines)
      lines.push_back(to_json(line.outcome, line.link));
    print({{"receipt", opened->root.hex()}, {"outcomes", lines}, {"problem", opened->problem}, {"retry_after_ms", opened->retry_after_ms}});
  } else {
    std::cout << "receipt " << opened->root.hex().substr(0, 16) << (opened->problem.empty() ? "" : "  refused: " + harmless(opened->problem)) << "\n";
    for (const auto& line : opened->lines)
      std::cout << "  " << name(line.outcome.code) << (line.outcome.good() ? "  log index " + std::to_string(value(line.outcome.index)) : "")
                << (value(line.outcome.expected) ? "  expected n " + std::to_string(value(line.outcome.expected)) : "") << "\n";
    std::cout.flush();
  }
  return true;
}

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
    out.save = [&](const attachment_metadata& card) { return files.download(card, flags.save); };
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
    std::cerr << "signet: " << out.came_again << " messages came again and are not repeated here; all of them: signet inbox --as " << who->name
              << " --from 1\n";
  return out.has_missed_files ? exit_refused : exit_good;
}

int decode(const message_flags& flags, const common_flags& common) {
  const auto where = home::find(common.home);
  author_verifier judge(where, nullptr);
  bytes buffer;
  bool good = true;
  // Flat messages say how long they are, so a stream of them can be cut even though mosquitto_sub ends each with a line
  // feed: a message begins with four zero bytes, never with 0x0A.
  auto take = [&]() -> bool {
    while (!buffer.empty() && (buffer.front() == '\n' || buffer.front() == '\r'))
      buffer.erase(buffer.begin());
    if (buffer.size() < 8)
      return false;
    if (buffer[0] | buffer[1] | buffer[2] | buffer[3]) {
      report({ec::malformed, "standard input holds something that is no delivery, receipt, notice or identity answer"}, common);
      good = false;
      buffer.clear();
      return false;
    }
    const std::size_t words = buffer[4] | buffer[5] << 8 | buffer[6] << 16 | static_cast<std::size_t>(buffer[7]) << 24;
    if (words > delivery_bytes_max / 8) {
      report({ec::too_large, "a message of " + std::to_string(words) + " words"}, common);
      good = false;
      buffer.clear();
      return false;
    }
    const auto size = 8 + words * 8;
    if (buffer.size() < size)
      return false;
    const bytes one(buffer.begin(), buffer.begin() + static_cast<std::ptrdiff_t>(size));
    buffer.erase(buffer.begin(), buffer.begin() + static_cast<std::ptrdiff_t>(size));
    try {
      switch (kind_of(one)) {
        case kind::delivery: good = print_delivery(one, where, judge, common) && good; break;
        case kind::receipt: good = print_receipt(one, common) && good; break;
        case kind::notice: good = print_notice(one, common) && good; break;
        case kind::identity_answer: {
          auto words_copy = kj::heapArray<capnp::word>(one.size() / 8);
          std::memcpy(words_copy.begin(), one.data(), one.size());
          capnp::FlatArrayMessageReader message(words_copy);
          auto answer = message.getRoot<schema::IdentityAnswer>();
          if (common.json)
            print({{"identity_answer", answer.getCode().cStr()}, {"correlation", answer.getCorrelation()}, {"versions", answer.getVersions().size()}, {"index", answer.getIndex()}});
          else
            std::cout << "identity: " << harmless(answer.getCode().cStr()) << ", " << answer.getVersions().size() << " versions" << std::endl;
          break;
        }
        case kind::unknown:
          report({ec::malformed, "an unknown kind of message of " + std::to_string(size) + " bytes"}, common);
          good = false;
      }
    } catch (const kj::Exception&) {
      report({ec::malformed, "a message that cannot be read"}, common);
      good = false;
    }
    return true;
  };
  std::string hex_rest;
  std::array<char, 65'536> chunk;
  for (ssize_t n; (n = ::read(0, chunk.data(), chunk.size())) != 0;) {
    if (n < 0)
      return report(io_failure("reading standard input").value(), common);
    if (flags.hex) {
      // mosquitto_sub -F %x: a line of hex digits for each message.
      for (char c : std::string_view(chunk.data(), static_cast<std::size_t>(n)))
        if (std::isxdigit(static_cast<unsigned char>(c)))
          hex_rest.push_back(c);
        else if (!std::isspace(static_cast<unsigned char>(c)))
          return report({ec::malformed, "with --hex, standard input holds only hexadecimal digits and line ends"}, common);
      const auto whole = hex_rest.size() / 2 * 2;
      if (auto raw = from_hex(std::string_view(hex_rest).substr(0, whole)))
        append(buffer, *raw);
      hex_rest.erase(0, whole);
    } else {
      append(buffer, as_bytes({chunk.data(), static_cast<std::size_t>(n)}));
    }
    while (take())
      ;
  }
  while (!buffer.empty() && (buffer.back() == '\n' || buffer.back() == '\r'))
    buffer.pop_back();
  if (!buffer.empty() || !hex_rest.empty()) {
    report({ec::malformed, "standard input ends within a message"}, common);
    good = false;
  }
  return good ? exit_good : exit_refused;
}

} // namespace signet::cli
