// Optimised copies of the library functions in which an unoptimised `signet` spends most of its time.
// This file is linked first, so the linker keeps these copies of the templates and inline functions for the whole
// program.
#include <CLI/CLI.hpp>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

template class std::basic_string<char>;
template class std::vector<char>;
template class std::vector<std::uint8_t>;
template class std::vector<std::string>;

using text_input = nlohmann::detail::iterator_input_adapter<const char*>;
using string_input = nlohmann::detail::iterator_input_adapter<std::string::const_iterator>;
template class nlohmann::detail::lexer<nlohmann::json, text_input>;
template class nlohmann::detail::lexer<nlohmann::json, string_input>;
template class nlohmann::detail::lexer<nlohmann::ordered_json, text_input>;
template class nlohmann::detail::serializer<nlohmann::json>;
template class nlohmann::detail::serializer<nlohmann::ordered_json>;

/// Never called. It makes the compiler emit the functions with which every command builds its options.
void emit_optimised_functions(CLI::App& app, std::string& text, bool& flag) {
  auto* command = app.add_subcommand(text, text);
  command->add_option(text, text, text);
  command->add_flag(text, flag, text);
}
