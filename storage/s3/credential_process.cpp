#include "storage/s3/credential_process.hpp"

#include "messages/util/child_process.hpp"
#include "messages/util/json_input.hpp"
#include "storage/s3/credentials.hpp"

#include <condition_variable>
#include <ctime>
#include <mutex>

namespace signet::storage::s3 {
namespace {

struct temporary_credentials {
  credentials values;
  std::time_t renew_at = 0, expires = 0;
};

/// Reads a time of RFC 3339.
std::optional<std::time_t> parse_expiration(const std::string& text) {
  std::tm parts{}, zone{};
  const char* rest = ::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &parts);
  while (rest != nullptr && (*rest == '.' || (*rest >= '0' && *rest <= '9')))
    ++rest;
  if (rest == nullptr || (*rest != '\0' && ::strptime(rest, "%z", &zone) == nullptr))
    return std::nullopt;
  return ::timegm(&parts) - zone.tm_gmtoff;
}

result<temporary_credentials> read_process_output(const std::string& output, const std::string& source) {
  constexpr std::time_t unstated_lifetime_s = 3'600;
  auto said = parse_json(output);
  const auto text_of = [&](const char* field) { return said[field].is_string() ? said[field].get<std::string>() : ""; };
  if (!said.is_object() || said["Version"] != 1)
    return fail(ec::configuration, source + " must print a JSON object with \"Version\": 1");
  const auto now = std::time(nullptr);
  const auto expires =
      said["Expiration"].is_null() ? now + unstated_lifetime_s : parse_expiration(text_of("Expiration"));
  if (!expires || *expires <= now)
    return fail(ec::configuration,
                source + " printed an Expiration that has passed, or is not of the form 2027-01-31T12:00:00Z");
  return check_credentials({text_of("AccessKeyId"), text_of("SecretAccessKey"), text_of("SessionToken")},
                           "the output of " + source)
      .transform([&](const credentials& found) {
        return temporary_credentials{found, now + (*expires - now) / 2, *expires};
      });
}

/// The last line of its standard error. A careless program may have put credentials there, so the values of its
/// output and all words that look like a key are hidden.
std::string message_of_process(const child_process::outcome& done) {
  constexpr std::size_t key_bytes_min = 32, shown_bytes_max = 300;
  constexpr std::string_view hidden = "[hidden]";
  constexpr std::string_view key_characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=_-";
  auto line = done.errors.substr(0, done.errors.find_last_not_of(" \r\n") + 1);
  line.erase(0, line.rfind('\n') + 1);
  if (const auto said = parse_json(done.output); said.is_object())
    for (const auto& each : said)
      if (const auto* text = each.get_ptr<const std::string*>(); text != nullptr && !text->empty())
        for (auto at = line.find(*text); at != line.npos; at = line.find(*text, at + hidden.size()))
          line.replace(at, text->size(), hidden);
  std::string out;
  for (std::size_t at = 0; at < line.size() && out.size() < shown_bytes_max;) {
    const auto size = std::min(line.find_first_not_of(key_characters, at), line.size()) - at;
    const bool is_printable = line[at] >= ' ' && line[at] < 0x7f;
    out += size >= key_bytes_min ? hidden : is_printable ? std::string_view{line}.substr(at, std::max(size, 1UZ)) : "?";
    at += std::max(size, 1UZ);
  }
  return out;
}

result<temporary_credentials> ask_process(const std::string& command, const std::string& source) {
  const auto words = split_words(command);
  if (words.empty())
    return fail(ec::configuration, source + " is empty, or has a quote that is not closed");
  child_process program;
  if (const auto started = program.start(words.front(), words, process_variables()); !started)
    return fail(ec::configuration, source + ": " + started.error().context);
  const auto done = program.wait(std::chrono::seconds{20});
  if (!done)
    return fail(ec::configuration, source + " did not end within 20 s; run it as the same user to see why");
  if (!done->has_succeeded) {
    const auto message = message_of_process(*done);
    return fail(ec::configuration,
                source + " has failed" + (message.empty() ? "; run it as the same user to see why" : ": " + message));
  }
  return read_process_output(done->output, source);
}

} // namespace

std::vector<std::string> split_words(std::string_view line) {
  std::vector<std::string> out;
  bool is_in_word = false;
  char quote = 0;
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char c = line[at], following = at + 1 < line.size() ? line[at + 1] : '\0';
    if (quote == 0 && (c == ' ' || c == '\t')) {
      is_in_word = false;
      continue;
    }
    if (!std::exchange(is_in_word, true))
      out.emplace_back();
    const bool can_escape = quote == 0 ? following != 0 : quote == '"' && (following == '"' || following == '\\');
    if (c == '\\' && can_escape)
      out.back() += line[++at];
    else if (quote == 0 ? c == '"' || c == '\'' : c == quote)
      quote = quote == 0 ? c : '\0';
    else
      out.back() += c;
  }
  return quote == 0 ? out : std::vector<std::string>{};
}

result<credentials> run_credential_process(const std::string& command, const std::string& source) {
  constexpr std::time_t retry_s = 5;
  struct cached {
    temporary_credentials last;
    error failure{ec::configuration, "the temporary S3 credentials have expired"};
    bool is_running = false;
  };
  static std::mutex mutex;
  static std::condition_variable ended;
  static std::map<std::string, cached> by_command;
  std::unique_lock lock{mutex};
  auto& known = by_command[command];
  const auto is_valid = [&] { return std::time(nullptr) < known.last.expires; };
  ended.wait(lock, [&] { return !known.is_running || is_valid(); });
  if (!known.is_running && std::time(nullptr) >= known.last.renew_at) {
    known.is_running = true;
    lock.unlock();
    const auto fresh = ask_process(command, source);
    lock.lock();
    known.is_running = false;
    ended.notify_all();
    if (fresh)
      return (known.last = *fresh).values;
    known.failure = fresh.error();
    known.last.renew_at = std::time(nullptr) + retry_s;
  }
  return is_valid() ? result<credentials>{known.last.values} : std::unexpected(known.failure);
}

} // namespace signet::storage::s3
