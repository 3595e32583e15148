#include "tools/cli/option_rules.hpp"

#include "messages/util/typed_values.hpp"
#include "storage/setup/settings.hpp"
#include "tools/cli/commands.hpp"

#include <algorithm>
#include <array>

namespace signet::cli {
namespace {

/// CLI11 would read 030 as octal, an empty value as 0, and -1 as the largest unsigned number.
CLI::Validator whole_number(bool is_signed) {
  return {[is_signed](std::string& text) -> std::string {
            const bool is_hexadecimal = text.starts_with("0x") || text.starts_with("0X");
            const bool exceeds_int64 =
                text.size() >= 19 && text.front() != '0' && text.find_first_not_of("0123456789") == std::string::npos;
            if (is_hexadecimal || exceeds_int64)
              return {}; // CLI11 reads these correctly, or refuses them
            const auto number = read_whole_number(text);
            if (!number)
              return number.error().context;
            if (*number < 0 && !is_signed)
              return "\"" + text + "\" is negative; give a whole number of 0 or more";
            text = std::to_string(*number);
            return {};
          },
          ""};
}

CLI::Validator decimal_number() {
  return {[](std::string& text) -> std::string {
            // The exponent form, which programs print, has only one meaning.
            if (const auto e = text.find_first_of("eE");
                e != std::string::npos && read_whole_number(text.substr(e + 1)))
              return {};
            const auto number = read_decimal(text);
            return number ? std::string{} : number.error().context;
          },
          ""};
}

/// Whether an empty value would mean "all", "none" or "as before", as an unset shell variable must not.
bool selects_something(const CLI::Option& option) {
  constexpr std::array placeholders{"WHO", "SIZE", "SPAN", "KIND/KEY", "KIND", "HEAD", "--link", "--file"};
  return std::ranges::count(placeholders, option.get_option_text()) > 0 ||
         std::ranges::count(placeholders, option.get_name()) > 0;
}

/// CLI11 prints neither a default nor REQUIRED beside a placeholder. Zero usually means "not given", so it is shown
/// only where a command asks for that.
void show_default(CLI::Option& option) {
  const auto asked_for = option.get_default_str();
  const auto value = option.capture_default_str()->get_default_str();
  option.default_str(asked_for);
  const bool is_unset = value == "0" || value == "[]" || value == "{}" || value == std::to_string(UINT64_MAX);
  const auto shown = is_unset ? asked_for : value;
  if (option.get_option_text().empty())
    return;
  if (option.get_required())
    option.option_text(option.get_option_text() + " REQUIRED");
  else if (!shown.empty())
    option.option_text(option.get_option_text() + "=" + shown);
}

std::string path_of(const CLI::App& command) {
  return command.get_parent() ? path_of(*command.get_parent()) + " " + command.get_name() : command.get_name();
}

std::string suggestion(const CLI::App& level, const std::string& word, const std::vector<std::string>& known) {
  const auto meant = closest(word, known);
  return "\"" + word + "\"; " +
         (meant ? "did you mean \"" + *meant + "\"?" : "for a list, run: " + path_of(level) + " --help");
}

std::string unknown_command(const CLI::App& level, const std::string& word) {
  std::vector<std::string> known;
  for (const auto* command : level.get_subcommands({}))
    known.push_back(command->get_name());
  return "unknown command " + suggestion(level, word, known);
}

/// Returns nothing for an option of this command that was only given in the wrong place.
std::optional<std::string> unknown_option(const CLI::App& level, const std::string& word) {
  std::vector<std::string> known;
  for (const auto* option : level.get_options())
    for (const auto& name : option->get_lnames())
      known.push_back("--" + name);
  if (std::ranges::count(known, word) > 0)
    return std::nullopt;
  return "unknown option " + suggestion(level, word, known);
}

} // namespace

void apply_option_rules(CLI::App& app) {
  for (auto* option : app.get_options()) {
    if (option->get_items_expected_max() == 0) // a flag
      continue;
    const auto type = option->get_type_name();
    if (type.starts_with("UINT") || type.starts_with("INT"))
      option->transform(whole_number(type.starts_with("INT")));
    else if (option->get_name() == "--days") // the other decimals are seconds, which scripts write as 1.250
      option->transform(decimal_number());
    else if (type.starts_with("FLOAT") || selects_something(*option))
      option->check(not_empty());
    show_default(*option);
  }
  for (auto* command : app.get_subcommands({}))
    apply_option_rules(*command);
}

std::optional<std::string> find_unknown_word(const CLI::App& app) {
  const auto* level = &app;
  while (!level->get_subcommands().empty())
    level = level->get_subcommands().front();
  const auto extra = app.remaining(true);
  if (extra.empty())
    return std::nullopt;
  if (const auto& word = extra.front(); word.starts_with("--") && word.size() > 2)
    return unknown_option(*level, word.substr(0, word.find('=')));
  if (level->remaining().empty() || level->remaining().front().starts_with('-') || level->get_subcommands({}).empty())
    return std::nullopt;
  return unknown_command(*level, level->remaining().front());
}

result<std::string> help_for(const CLI::App& app, std::span<char* const> words) {
  const auto* level = &app;
  for (const std::string word : words) {
    if (word.starts_with('-'))
      break;
    const auto found = level->get_subcommands([&](const CLI::App* command) { return command->check_name(word); });
    if (found.empty())
      return fail(ec::configuration, unknown_command(*level, word));
    level = found.front();
  }
  return level->help(level == &app ? "" : path_of(*level->get_parent()));
}

} // namespace signet::cli
