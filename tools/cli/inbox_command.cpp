// signet inbox, signet decode: what a node has sent, checked and printed.

#include "messages/envelope/canonical.hpp"
#include "messages/envelope/receipt.hpp"
#include "messages/util/file_io.hpp"
#include "messages/schema/identity.capnp.h"
#include "messages/schema/message.capnp.h"
#include "messages/schema/session.capnp.h"
#include "clients/cpp/file_transfer.hpp"
#include "tools/cli/messages.hpp"
#include "tools/cli/printing.hpp"
#include "clients/cpp/read_history.hpp"
#include "clients/cpp/encryption_keys.hpp"

#include <array>
#include <capnp/message.h>
#include <capnp/serialize.h>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <thread>
#include <unistd.h>

namespace signet::cli {
namespace {

/// Checks who wrote a message: the signing key must be a sign key of the author's identity, whose chain is checked too.
class authors {
public:
  authors(const home& where, client* ask) : where_{where}, ask_{ask} {}

  static constexpr int tries_when_busy = 50;
  using verdict = authorship;
  verdict judge(const delivered_message& message) {
    const auto& author = message.header.author;
    auto [found, is_new] = known_.try_emplace(author);
    if (is_new)
      found->second = fetch(author);
    else if (ask_ && !found->second.contains(message.signer))
      found->second = fetch(author);  // the author may have a new device since
    if (found->second.empty())
      return verdict::unknown_author;
    return found->second.contains(message.signer) ? verdict::verified : verdict::foreign_key;
  }

private:
  std::set<public_key> fetch(const permalink& who) {
    std::set<public_key> out;
    for (int i = 0; ask_ && i < tries_when_busy; ++i) {
      const auto answer = ask_->lookup(who);
      if (answer && answer->code == "ok")
        (void)where_.save_contact(who, answer->versions);
      if (!answer || (answer->code != "rate_limited" && answer->code != "overloaded"))
        break;
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    if (auto chain = where_.load_chain(who))
      for (const auto& version : *chain)
        for (const auto& key : version.keys())
          if (key.purpose == key_purpose::sign)
            out.insert(key.key);
    return out;
  }
  const home& where_;
  client* ask_;
  std::map<permalink, std::set<public_key>> known_;
};

/// Prints one Delivery, whoever it is for. False: something in it does not verify.
bool print_delivery(bytes_view raw, const home& where, authors& judge, const common_flags& common) {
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
    const auto verdict = judge.judge(message);
    good = good && verdict != authors::verdict::foreign_key;
    if (const auto opened = opener.open(message)) {
      print_message(message, *opened, verdict, true, where, common);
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
  inbox_printer(const home& where, client& node, reading& order, bool again, const common_flags& common)
    : where_{where}, judge_{where, &node}, opener_{where}, order_{order}, again_{again}, common_{common} {}

  std::uint64_t printed = 0;
  std::uint64_t limit = 0;       ///< 0: none
  bool has_left_some = false;    ///< of the last delivery, because of the limit
  std::uint64_t came_again = 0;
  inbox_position read_up_to{};
  std::function<result<std::filesystem::path>(const file_card&)> save;
  bool has_missed_files = false;
  status trouble;  ///< of our own: the rest of the delivery was not printed

  /// Why an honest node cannot have delivered this.
  std::optional<std::string> print(bytes_view raw) {
    const auto entries = open_entries(raw);
    if (!entries)
      return render(entries.error());
    std::vector<authors::verdict> verdicts;
    for (const auto& entry : *entries) {
      if (auto lie = order_.follow(entry))
        return lie;
      const auto* message = std::get_if<delivered_message>(&entry);
      verdicts.push_back(message ? judge_.judge(*message) : authors::verdict::verified);
      // Whoever has written to somebody here is published here.
      if (verdicts.back() == authors::verdict::unknown_author)
        return "position " + to_string(message->position) + " holds a message by " + message->header.author.hex() + ", and the node does not prove who that is";
      if (verdicts.back() == authors::verdict::foreign_key)
        return "position " + to_string(message->position) + " holds a message that its author, " + message->header.author.hex() +
               ", has not signed";
    }
    for (std::size_t i = 0; trouble && !has_left_some && i < entries->size(); ++i) {
      trouble = print((*entries)[i], verdicts[i]);
      has_left_some = limit != 0 && printed == limit && i + 1 < entries->size();
    }
    std::cout.flush();
    return std::nullopt;
  }

private:
  status print(const inbox_entry& entry, authors::verdict verdict) {
    read_up_to = std::visit([](const auto& each) { return each.position; }, entry);
    if (const auto* reference = std::get_if<delivered_reference>(&entry)) {
      ++printed;
      print_reference(*reference, common_);
      return {};
    }
    const auto& message = std::get<delivered_message>(entry);
    if (!again_ && order_.was_printed(message)) {
      ++came_again;
      return {};
    }
    auto opened = opener_.open(message);
    if (!opened)
      return tl::make_unexpected(opened.error());
    if (const auto card = save ? opened->card() : std::nullopt) {
      // What may work next time stops us here. What will not must not hold up the inbox.
      constexpr std::array for_good{ec::not_found, ec::bad_signature};
      const auto& saved = opened->saved.emplace(save(*card));
      if (!saved && std::ranges::count(for_good, saved.error().code) == 0)
        return fail(saved.error().code, saved.error().context + (saved.error().context.empty() ? "" : "; ") + "the file at position " +
                                          to_string(message.position) + " was not saved, and its message is not acknowledged. Try again, or read on without --save");
      has_missed_files = has_missed_files || !saved;
    }
    order_.note_printed(message);
    if (opened->is_note())
      return {};
    ++printed;
    print_message(message, *opened, verdict, false, where_, common_);
    return {};
  }
  const home& where_;
  authors judge_;
  message_opener opener_;
  reading& order_;
  bool again_;
  const common_flags& common_;
};

/// For a part of a delivery, whose PUBACK would acknowledge all of it.
status acknowledge_up_to(client& node, inbox_position position) {
  outer_builder<schema::Position> request;
  request.root().setPosition(value(position));
  return node.publish("signet/v1/ack", request.finish()).map([](const client::acknowledged&) {});
}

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
  auto order = reading::begin(who->who(), who->directory, (*from)->device(), (*from)->node().cluster);
  if (!order)
    return report(order.error(), common);
  if (how_it_reads(*who) != reads_with::no_key && flags.privacy != "off")
    (void)note_how_it_reads(*who, reads_with::signet);
  const auto tend_keys = [&] {
    if (flags.privacy != "off")
      announce_reading_key(where, *who, **from);
    return in(std::chrono::hours(1));
  };
  auto next_tending = tend_keys();
  std::vector<std::string> topics{"signet/v1/identity", "signet/v1/session"};
  if (auto subscribed = (*from)->subscribe(topics); !subscribed)
    return report(subscribed.error(), common);
  if (flags.from > 0) {
    capnp::MallocMessageBuilder message;
    message.initRoot<schema::SessionRequest>().setDeliverFrom(flags.from);
    auto words = capnp::messageToFlatArray(message);
    auto raw = words.asBytes();
    if (auto asked = (*from)->publish("signet/v1/session", {raw.begin(), raw.end()}); !asked)
      return report(asked.error(), common);
  }
  if (auto subscribed = (*from)->subscribe({"signet/v1/inbox"}); !subscribed)
    return report(subscribed.error(), common);
  inbox_printer out{where, **from, *order, flags.from > 0, common};
  out.limit = flags.limit;
  file_transfer files{where, *who, options_from(flags, common), [&] { (void)(*from)->keep_alive(); }};
  if (!flags.save.empty()) {
    if (std::error_code why; !std::filesystem::create_directories(flags.save, why) && why)
      return report({ec::configuration, "--save " + flags.save + ": " + why.message()}, common);
    out.save = [&](const file_card& card) { return files.download(card, flags.save); };
  }
  const auto wait = std::chrono::milliseconds(static_cast<std::int64_t>(flags.wait_s * 1000));
  while (flags.limit == 0 || out.printed < flags.limit) {
    if (std::chrono::steady_clock::now() > next_tending) {
      next_tending = tend_keys();
      forget_reading_keys(where, *who, **from, flags.from > 0 ? inbox_position{} : out.read_up_to);
    }
    auto got = (*from)->next(in(flags.follow ? std::chrono::milliseconds(3'600'000) : wait));
    if (!got)
      return report(got.error(), common);
    if (!*got) {
      if (flags.follow)
        continue;
      break;
    }
    if ((*got)->topic == "signet/v1/inbox") {
      if (const auto lie = out.print((*got)->payload))
        return report_lie(*lie, common);
      // Acknowledged only now that it stands on the screen, or in the pipe: a crash before shows it again.
      if (!std::cout)
        return exit_io;
      if (auto saved = order->save().and_then([&] { return out.trouble; }); !saved)
        return report(saved.error(), common);
    }
    if (auto acked = out.has_left_some ? acknowledge_up_to(**from, out.read_up_to) : (*from)->ack(**got); !acked)
      return report(acked.error(), common);
  }
  if (flags.from == 0)
    forget_reading_keys(where, *who, **from, out.read_up_to);
  (*from)->leave();
  if (out.came_again > 0)
    std::cerr << "signet: " << out.came_again << " messages came again and are not repeated here; all of them: signet inbox --as " << who->name
              << " --from 1\n";
  return out.has_missed_files ? exit_refused : exit_good;
}

int decode(const message_flags& flags, const common_flags& common) {
  const auto where = home::find(common.home);
  authors judge(where, nullptr);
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
