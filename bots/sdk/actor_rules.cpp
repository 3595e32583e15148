#include "actor_rules.hpp"

#include "json_fields.hpp"
#include "step_rules.hpp"

#include <algorithm>
#include <charconv>

namespace signet::bots {
namespace {

constexpr std::size_t cycle_search_max = 1'024; ///< actors that one search visits

/// In the key of a row, it follows a text that would otherwise be read as a number.
constexpr char text_mark = '\x1F';

bool is_key(std::string_view key, bool is_of_row = false) {
  const auto is_refused = [&](unsigned char c) {
    return (c < ' ' && c != '\t' && !(is_of_row && c == text_mark)) || c == 0x7F;
  };
  return key.find('/') != std::string_view::npos && key.size() <= key_bytes_max && is_utf8(key) &&
         std::ranges::none_of(key, is_refused);
}
bool is_bound(std::string_view key) {
  return !key.empty() && key.size() <= key_bytes_max + 1 && is_utf8(key) && key.find('\0') == std::string_view::npos;
}

/// RFC 9110, section 5.6.2.
bool is_http_token(std::string_view text) {
  constexpr std::string_view marks = "!#$%&'*+-.^_`|~";
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || marks.find(c) != std::string_view::npos;
  });
}

std::string more_than(std::size_t max, const char* what) { return "more than " + std::to_string(max) + " " + what; }
std::string bad_key(const char* of) {
  return std::string{"the key of "} + of + " is no text of one line, or has " +
         more_than(key_bytes_max, "bytes with the name before it");
}

} // namespace

std::optional<std::string> find_excess_of_actors(const turn_result& result) {
  if (result.mail.size() > turn_mail_max)
    return more_than(turn_mail_max, "tells in one turn");
  if (result.rows.size() > turn_rows_max)
    return more_than(turn_rows_max, "rows changed in one turn");
  if (result.read && !(is_bound(result.read->from) && is_bound(result.read->before)))
    return bad_key("a row");
  std::size_t together = 0;
  for (const auto& message : result.messages)
    together += message.audience.size();
  if (std::exchange(together, 0) > turn_audience_max)
    return more_than(turn_audience_max, "people to whom one turn sends");
  for (const auto& mail : result.mail) {
    if (!is_key(mail.actor))
      return bad_key("an actor");
    if (mail.type.empty() || mail.type.size() > message_type_bytes_max || !is_bound(mail.type))
      return "mail whose type is no name";
    if (mail.body.size() > mail_bytes_max)
      return more_than(mail_bytes_max, "bytes in one tell, call or answer");
    together += mail.actor.size() + mail.body.size();
  }
  for (const auto& row : result.rows) {
    if (!is_key(row.key, true))
      return bad_key("a row");
    if (row.value.data.size() > row_bytes_max)
      return more_than(row_bytes_max, "bytes in one row");
    together += size_of(row);
  }
  return together > turn_bytes_max
             ? std::optional{more_than(turn_bytes_max, "bytes of mail and changed rows in one turn")}
             : std::nullopt;
}

bool is_last_attempt(const failure_rule& rule, const program_manifest& manifest, std::uint32_t attempt,
                     std::uint32_t excused) {
  if (!rule.is_outage())
    return attempt - std::min(attempt, excused) >= rule.attempts.value_or(manifest.attempts_max);
  // The log counts attempts, so no restart moves the end. Waits double from 0.2 s to a minute, and take half of that on
  // average.
  const std::uint64_t waits = attempt - 1, doubling = std::min<std::uint64_t>(waits, 9);
  return (std::uint64_t{100} << doubling) + (waits - doubling) * 30'000 >= rule.retry_ms;
}

std::optional<std::string> method_after_redirect(long status, const std::string& method) {
  if (status == 303)
    return method == "HEAD" ? method : "GET";
  if (status == 301 || status == 302)
    return method == "POST" ? "GET" : method;
  return status == 307 || status == 308 ? std::optional{method} : std::nullopt;
}

std::optional<std::string> judge_request(const http_request& request) {
  if (!is_http_token(request.method) || request.method == "CONNECT" || request.method == "TRACE" ||
      std::ranges::any_of(request.method, [](unsigned char c) { return std::islower(c) != 0; }))
    return "a request has an unknown method; methods are written in capitals, and CONNECT and TRACE are not allowed";
  if (!request.body.empty() && (request.method == "GET" || request.method == "HEAD"))
    return "a " + request.method + " request has a body; use POST, or put the values into the URL";
  for (const auto& [name, text] : request.headers) {
    auto lower = name;
    std::ranges::transform(lower, lower.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    if (!is_http_token(name) ||
        std::ranges::any_of(text, [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7F; }))
      return "a request has a header that is not one line, or whose name is no token";
    if (std::ranges::count(std::array{"host", "content-length", "transfer-encoding", "connection", "upgrade"}, lower) >
        0)
      return "a request has the header " + name + ", which the node sets itself";
  }
  return std::nullopt;
}

std::optional<std::string> validate_mail_address(const actor_mail& mail, const std::vector<std::string>* kinds) {
  const auto kind = mail.actor.substr(0, mail.actor.find('/'));
  if (kinds == nullptr)
    return "there is no bot " + mail.bot;
  if ((!mail.answers() || (mail.cancels && mail.call == 0)) && std::ranges::count(*kinds, kind) == 0)
    return (mail.bot.empty() ? "this bot" : "bot " + mail.bot) + " has no actor_kind(\"" + kind + "\")";
  return std::nullopt;
}

bool names_callee(std::string_view payload) {
  constexpr std::string_view of_names = "abcdefghijklmnopqrstuvwxyz0123456789-_";
  const auto bot_end = payload.find_first_not_of(of_names);
  if (bot_end == std::string_view::npos || payload[bot_end] != '/')
    return false;
  const auto kind_end = payload.find_first_not_of(of_names, bot_end + 1);
  return kind_end != std::string_view::npos && kind_end > bot_end + 1 && payload[kind_end] == '/';
}

std::optional<std::string>
find_cycle(const actor_address& self, const actor_mail& call, const turn_result& result,
           const std::function<std::vector<actor_address>(const actor_address&)>& waits_for) {
  const auto address = [&](const actor_mail& mail) {
    return actor_address{mail.bot.empty() ? self.bot : mail.bot, mail.actor};
  };
  // A breadth-first search. Each actor is listed with the place of the one that waits for it.
  std::vector<std::pair<actor_address, std::size_t>> found{{self, 0}, {address(call), 0}};
  for (std::size_t at = 1; at < found.size() && at <= cycle_search_max; ++at) {
    const auto who = found[at].first;
    if (who == self) {
      std::string calls;
      for (auto place = at; place != 0; place = found[place].second) {
        const auto& [bot, actor] = found[place].first;
        calls.insert(0, " calls " + (bot == self.bot ? "" : bot + "/") + actor);
      }
      return "This call would deadlock: " + self.actor + calls;
    }
    // This turn may answer it, and then it no longer waits for this actor.
    const bool is_answered = std::ranges::any_of(
        result.mail, [&](const actor_mail& mail) { return mail.answers() && !mail.cancels && address(mail) == who; });
    for (auto& next : waits_for(who))
      if (next == self ? !is_answered
                       : std::ranges::none_of(found, [&](const auto& each) { return each.first == next; }))
        found.emplace_back(std::move(next), at);
  }
  return std::nullopt;
}

range_reader::range_reader(const rows_wanted& wanted, const std::vector<row_range>& before)
    : range_{wanted.from, wanted.before}, max_{wanted.max} {
  for (const auto& range : before)
    for (const auto& row : range.rows)
      bytes_ += size_of(row);
}

bool range_reader::take(table_row row) {
  if (row.key >= range_.before || range_.rows.size() >= max_ || bytes_ > turn_read_bytes_max)
    return false;
  if (row.value.data.empty())
    return true;
  bytes_ += size_of(row);
  range_.rows.push_back(std::move(row));
  if (range_.rows.size() >= max_)
    range_.before = range_.rows.back().key + '\1';
  return range_.rows.size() < max_;
}

std::optional<std::string> range_reader::finish(std::vector<row_range>& into) {
  if (into.size() == turn_reads_max)
    return more_than(turn_reads_max, "reads in one turn; read a range at once");
  if (bytes_ > turn_read_bytes_max)
    return more_than(turn_read_bytes_max,
                     "bytes of rows read in one turn; give the read a limit, and go on in another turn");
  into.push_back(std::move(range_));
  return std::nullopt;
}

std::string object_answer(const version_mark& version, std::string_view type, bytes_view body) {
  bytes head;
  append_u32(head, version.number);
  append(head, version.link.view());
  return std::string{as_text(head)}.append(type).append(1, '\0').append(as_text(body));
}

std::string to_answer(const http_response& response) {
  auto out = std::to_string(response.status) + "\n";
  for (const auto& [name, text] : response.headers)
    out.append(name).append(":").append(text).append("\n");
  return out + "\n" + response.body;
}

http_response read_http_answer(std::string_view answer) {
  const auto next_line = [&] {
    const auto line = answer.substr(0, answer.find('\n'));
    answer.remove_prefix(std::min(answer.size(), line.size() + 1));
    return line;
  };
  http_response out{0};
  auto line = next_line();
  std::from_chars(line.data(), line.data() + line.size(), out.status);
  for (line = next_line(); !line.empty(); line = next_line())
    out.headers.emplace(line.substr(0, line.find(':')), line.substr(line.find(':') + 1));
  out.body = answer;
  return out;
}

} // namespace signet::bots
