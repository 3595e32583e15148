#include "tools/cli/bots/python_packaging.hpp"

#include <algorithm>
#include <filesystem>

namespace signet::cli {
namespace {

struct python_source {
  std::string_view path, text;
};

constexpr python_source python_module_sources[] = {
#include "embedded/python_module_sources.inc"
};

constexpr std::string_view python_importer = R"(
class _SignetImporter:
    """Imports the modules that this script contains."""

    sources = _signet_modules
    spec_type = type(sys.__spec__)

    def find_spec(self, name, path=None, target=None):
        if name in self.sources:
            return self.spec_type(name, self, is_package=self.sources[name][1].endswith('__init__.py'))

    def create_module(self, spec):
        return None

    def exec_module(self, module):
        text, path = self.sources[module.__name__]
        exec(compile(bytes.fromhex(text), path, 'exec'), vars(module))

sys.meta_path.insert(0, _SignetImporter())
import signet_bot as _signet_bot
)";

std::string python_module_name(std::filesystem::path path) {
  auto name = (path.filename() == "__init__.py" ? path.parent_path() : path.replace_extension()).string();
  std::ranges::replace(name, '/', '.');
  return name;
}

} // namespace

bytes package_python_script(bytes_view source, const std::string& file_name) {
  std::string out = "#!/usr/bin/env python3\nimport sys, types\n_signet_modules = {\n";
  for (const auto& [path, text] : python_module_sources)
    out += "    '" + python_module_name(path) + "': ('" + to_hex(as_bytes(text)) + "', '" + std::string{path} + "'),\n";
  out += "}\n";
  out += python_importer;
  // A traceback prints the statement that failed, so the encoded source is in a statement of its own.
  out += "_signet_source = bytes.fromhex('" + to_hex(source) + "'), bytes.fromhex('" + to_hex(as_bytes(file_name));
  out += "')\n_signet_bot.serving.prepare_script(_signet_source[0])\n";
  out += "exec(compile(*_signet_source, 'exec'), globals())\n";
  return to_bytes(as_bytes(out));
}

void add_python_module(archive_entries& entries) {
  for (const char* own : {"signet_bot.py", "signet_bot", "vendor/signet_bot.py", "vendor/signet_bot"})
    if (entries.contains(own))
      return;
  for (const auto& [path, text] : python_module_sources) {
    if (const auto package = std::filesystem::path{path}.parent_path(); !package.empty())
      entries[package.string()] = {archive_entry::type::directory};
    entries[std::string{path}] = {archive_entry::type::file, std::string{text}};
  }
}

} // namespace signet::cli
