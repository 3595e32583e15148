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

std::optional<std::string> find_unknown_command(const CLI::App& app) {
  std::string path = app.get_name();
  const auto* level = &app;
  while (!level->get_subcommands().empty()) {
    level = level->get_subcommands().front();
    path += " " + level->get_name();
  }
  std::vector<std::string> known;
  for (const auto* command : level->get_subcommands({}))
    known.push_back(command->get_name());
  const auto extra = level->remaining();
  if (known.empty() || extra.empty() || extra.front().starts_with('-'))
    return std::nullopt;
  const auto meant = closest(extra.front(), known);
  return "unknown command \"" + extra.front() + "\"; " +
         (meant ? "did you mean \"" + *meant + "\"?" : "for a list, run: " + path + " --help");
}

} // namespace signet::cli
