#include "tools/cli/bots/python_packaging.hpp"

#include <algorithm>
#include <filesystem>

namespace signet::cli {
namespace {

struct python_file {
  std::string_view path, text;
  std::string_view bytecode_path, bytecode;
  std::string_view script_entry; ///< of _signet_modules
};

constexpr python_file python_module_files[] = {
#include "embedded/python_module.inc"
};

constexpr std::string_view python_importer = R"(
class _SignetImporter:
    """Imports the modules that this script contains."""

    modules = _signet_modules
    spec_type = type(sys.__spec__)

    def find_spec(self, name, path=None, target=None):
        if name in self.modules:
            return self.spec_type(name, self, is_package=self.modules[name][0].endswith('__init__.py'))

    def create_module(self, spec):
        return None

    def exec_module(self, module):
        import binascii, importlib.util, marshal, zlib

        def unpack(packed):
            return zlib.decompress(binascii.a2b_base64(packed))

        path, text, bytecode = self.modules[module.__name__]
        bytecode, header_bytes = unpack(bytecode), 16
        if bytecode.startswith(importlib.util.MAGIC_NUMBER):
            code = marshal.loads(bytecode[header_bytes:])
        else:
            code = compile(unpack(text), path, 'exec')
        exec(code, vars(module))

sys.meta_path.insert(0, _SignetImporter())
import signet_bot as _signet_bot
)";

void add_python_file(archive_entries& entries, const std::filesystem::path& path, std::string_view content) {
  entries[path.parent_path().string()] = {archive_entry::type::directory};
  entries[path.string()] = {archive_entry::type::file, std::string{content}};
}

} // namespace

bytes package_python_script(bytes_view source, const std::string& file_name) {
  std::string out = "#!/usr/bin/env python3\nimport sys, types\n_signet_modules = {\n";
  for (const auto& file : python_module_files)
    out += "    " + std::string{file.script_entry} + ",\n";
  out += "}\n";
  out += python_importer;
  // A traceback prints the statement that failed, so the encoded source is in a statement of its own.
  out += "_signet_source = bytes.fromhex('" + to_hex(source) + "'), bytes.fromhex('" + to_hex(as_bytes(file_name));
  out += "')\n_signet_bot.serving.prepare_script(_signet_source[0])\n";
  out += "exec(compile(*_signet_source, 'exec'), globals())\n";
  return to_bytes(as_bytes(out));
}

void add_python_module(archive_entries& entries) {
  const auto own_copies = {"signet_bot.py", "signet_bot", "vendor/signet_bot.py", "vendor/signet_bot"};
  if (std::ranges::none_of(own_copies, [&](const char* path) { return entries.contains(path); }))
    for (const auto& file : python_module_files)
      add_python_file(entries, file.path, file.text);
  for (const std::filesystem::path root : {"", "vendor"})
    for (const auto& file : python_module_files)
      if (const auto found = entries.find(root / file.path);
          found != entries.end() && found->second.content == file.text)
        add_python_file(entries, root / file.bytecode_path, file.bytecode);
}

} // namespace signet::cli
