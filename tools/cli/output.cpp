#include "tools/cli/output.hpp"

#include "storage/lmdb/environment.hpp"

#include <fmt/format.h>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <iostream>
#include <nlohmann/json.hpp>
#include <unistd.h>

namespace signet::cli {

int exit_code_of(ec code) {
  switch (code) {
    case ec::ok: return exit_good;
    case ec::internal: return exit_internal;
    case ec::io: case ec::corrupt: case ec::locked: case ec::wrong_format: return exit_io;
    case ec::configuration: return exit_configuration;
    default: return exit_refused;
  }
}

std::string error_text(const error& what) {
  // This code also stands for a wrong argument, so its general sentence would mislead.
  const bool is_argument = what.code == ec::configuration && !what.context.empty();
  // The general sentences of these codes add nothing to a context that says what failed.
  const bool is_vague = what.code == ec::not_found || what.code == ec::already_exists || what.code == ec::unknown_identity ||
                        what.code == ec::unknown_outcome || what.code == ec::overloaded || what.code == ec::unavailable ||
                        what.code == ec::version_conflict || what.code == ec::not_authorized;
  auto text = is_argument || (is_vague && what.cause == error_cause::explained) ? std::string{} : harmless(describe(what.code));
  if (!what.context.empty())
    text += (text.empty() ? "" : ": ") + harmless_lines(what.context);  // a list of problems
  return text;
}

error with_dev_flag(error what) {
  if (what.cause == error_cause::mqtt_listener)
    what.context += " (for signet dev: --mqtt PORT)";
  else if (what.cause == error_cause::ws_listener)
    what.context += " (for signet dev: --ws PORT)";
  return what;
}

int report(const error& what, const common_flags& flags) {
  if (flags.json)
    print({{"error", name(what.code)}, {"message", describe(what.code)}, {"context", what.context}});
  std::cerr << paint(colour::red, "signet: ", 2) << error_text(what) << "\n";
  return exit_code_of(what.code);
}

void print(const nlohmann::json& what) {
  print_buffered(what);
  std::cout.flush();
}

void print_buffered(const nlohmann::json& what) {
  std::cout << what.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) << '\n';
}

std::string size_text(std::uint64_t count) {
  for (const auto& [shift, unit] : {std::pair{30, "GiB"}, {20, "MiB"}, {10, "KiB"}})
    if (count >> shift != 0)
      return fmt::format("{:.1f} {}", static_cast<double>(count) / static_cast<double>(1 << shift), unit);
  return std::to_string(count) + " B";
}

std::string files_text(std::uint64_t count) { return std::to_string(count) + (count == 1 ? " file" : " files"); }

bool is_terminal(int descriptor) { return ::isatty(descriptor) == 1; }

std::function<void(std::uint64_t, std::uint64_t)> rewriting_progress(const common_flags& common) {
  if (!is_terminal(2) || common.json)
    return nullptr;
  return [](std::uint64_t rows, std::uint64_t total) {
    std::cerr << "\rwritten and compared " << rows << " of " << total << " rows" << (rows == total ? "\n" : "") << std::flush;
  };
}

std::string paint(colour how, const std::string& text, int descriptor) {
  static const bool is_output_terminal = is_terminal(1); // a system call for each printed message otherwise
  if (!(descriptor == 1 ? is_output_terminal : is_terminal(descriptor)) || std::getenv("NO_COLOR"))
    return text;
  static constexpr const char* codes[] = {"32", "31", "33", "2"};
  return std::string("\033[") + codes[static_cast<int>(how)] + "m" + text + "\033[0m";
}

std::string harmless(std::string_view text) {
  std::string out(text);
  for (std::size_t i = 0; i < out.size(); ++i) {
    const auto c = static_cast<unsigned char>(out[i]);
    const auto next = i + 1 < out.size() ? static_cast<unsigned char>(out[i + 1]) : 0;
    // C0 and DEL; and C1 (U+0080 to U+009F), which terminals obey too.
    if (c < 0x20 || c == 0x7f)
      out[i] = '?';
    else if (c == 0xc2 && next >= 0x80 && next <= 0x9f)
      out[i] = out[i + 1] = '?';
  }
  return out;
}

std::string harmless_lines(std::string_view text) {
  auto out = harmless(text);
  for (std::size_t i = 0; i < out.size(); ++i)
    if (text[i] == '\n')
      out[i] = '\n';
  return out;
}

std::string utc_text(std::uint64_t ms) {
  const auto seconds = static_cast<std::time_t>(ms / 1000);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  char text[32];
  std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &parts);
  char whole[48];
  std::snprintf(whole, sizeof whole, "%s.%03uZ", text, static_cast<unsigned>(ms % 1000));
  return whole;
}

int guarded(const common_flags& common, const std::function<int()>& run) {
  try {
    return run();
  } catch (const storage::storage_failure& why) {
    return report({why.code(), why.what()}, common);
  }
}

} // namespace signet::cli
