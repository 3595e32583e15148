#include "tools/cli/bots/bot_directory.hpp"

#include "actors/bots/sandbox/program_archive.hpp"
#include "messages/entries/entries.hpp"
#include "messages/envelope/saved_text.hpp"
#include "messages/util/json_input.hpp"
#include "tools/cli/bots/ignore_rules.hpp"
#include "tools/cli/bots/python_packaging.hpp"
#include "tools/cli/client_library.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {
namespace fs = std::filesystem;
using entry_type = archive_entry::type;

constexpr const char* ignore_file = ".signetignore";
constexpr std::size_t ignore_file_bytes_max = 65'536;

std::unexpected<error> directory_exceeds(const fs::path& root, const std::string& limit) {
  return fail(ec::too_large, root.string() + " holds more than " + limit + "; list what the bot does not need in " +
                                 (root / ignore_file).string());
}

result<ignore_rules> read_ignore_rules(const fs::path& directory) {
  const auto file = directory / ignore_file;
  if (!fs::exists(fs::symlink_status(file)))
    return ignore_rules{};
  return read_saved_text(file, ignore_file_bytes_max).and_then([&](const bytes& text) {
    return ignore_rules::parse(with_unix_line_ends(as_text(text)), directory).transform_error([&](const error& why) {
      return error{why.code, file.string() + ": " + harmless(why.context)};
    });
  });
}

/// No pattern can include these again.
bool is_never_deployed(std::span<const std::string> path, bool is_directory) {
  const auto& name = path.back();
  return (path.size() == 1 && name.starts_with('.')) || name.starts_with(".env") ||
         (name.ends_with(".env") && !is_directory) || name == ".git" || name == "__pycache__" || name == ignore_file;
}

/// `rules` has the ignore file of each directory above the file. The nearest one with a matching pattern decides.
bool is_ignored(std::span<const ignore_rules> rules, std::span<const std::string> path, bool is_directory) {
  for (auto depth = rules.size(); depth-- > 0;)
    if (const auto decided = rules[depth].excludes(path.subspan(depth), is_directory))
      return *decided;
  return false;
}

/// A data directory or an identity home. `signet bot run .` creates the former inside the bot's directory.
bool holds_signet_keys(const fs::path& directory) {
  std::error_code absent;
  if (fs::exists(directory / "data.mdb", absent) && fs::exists(directory / "keys", absent))
    return true;
  const fs::directory_iterator identities{directory / "identities", absent};
  return std::any_of(begin(identities), end(identities),
                     [&](const auto& each) { return fs::exists(each.path() / "v1", absent); });
}

/// What is packed, by relative path. Links are not followed. Throws fs::filesystem_error.
result<std::map<std::string, fs::directory_entry>> list_bot_files(const fs::path& root) {
  if (holds_signet_keys(root))
    return fail(ec::configuration, root.string() + " is a data directory or a home of Signet, not a bot");
  std::vector<ignore_rules> rules;
  std::map<std::string, fs::directory_entry> out;
  for (fs::recursive_directory_iterator each{root}, end; each != end; ++each) {
    const auto relative = each->path().lexically_relative(root);
    const std::vector<std::string> path{relative.begin(), relative.end()};
    if (rules.size() < path.size()) { // the first entry of its directory
      auto own = read_ignore_rules(each->path().parent_path());
      if (!own)
        return std::unexpected(own.error());
      rules.push_back(std::move(*own));
    }
    rules.resize(path.size());
    const bool is_directory = !each->is_symlink() && each->is_directory();
    if (is_never_deployed(path, is_directory) || is_ignored(rules, path, is_directory) ||
        (each->is_directory() && holds_signet_keys(each->path())))
      each.disable_recursion_pending();
    else
      out.emplace(relative.string(), *each);
    if (out.size() > program_archive_entries_max)
      return directory_exceeds(root, std::to_string(program_archive_entries_max) + " files and directories");
  }
  return out;
}

result<archive_entry> read_bot_link(const fs::path& root, const fs::path& link) {
  const auto target = fs::weakly_canonical(link.parent_path() / fs::read_symlink(link)).lexically_relative(root);
  if (*target.begin() == "..")
    return fail(ec::configuration, link.string() + " is a symbolic link that leaves the bot's directory; replace it " +
                                       "with a copy (for npm: npm install --install-links), or list it in " +
                                       ignore_file);
  return archive_entry{entry_type::link, (target.has_filename() ? target : target.parent_path()).string()};
}

result<archive_entry> read_bot_file(const fs::path& root, const fs::directory_entry& file) {
  if (file.is_symlink())
    return read_bot_link(root, file.path());
  if (file.is_directory())
    return archive_entry{entry_type::directory};
  if (!file.is_regular_file())
    return fail(ec::configuration, file.path().string() + " is not a regular file; list it in " + ignore_file);
  const auto content = read_file(file.path(), program_bytes_max);
  if (!content && content.error().code == ec::not_found)
    return fail_explained(ec::not_found, "cannot read " + file.path().string() + ": no permission to read it");
  if (!content)
    return std::unexpected(content.error());
  const bool executable = (file.status().permissions() & fs::perms::owner_exec) != fs::perms::none;
  return archive_entry{executable ? entry_type::executable : entry_type::file, std::string{as_text(*content)}};
}

void set_bot_command(archive_entries& entries, std::initializer_list<std::string> words) {
  auto& command = entries[program_command_file].content;
  for (const auto& word : words)
    command += word + '\0';
}

/// Empty: the directory has no package.json, or that names no main file.
result<std::string> find_package_main(const fs::path& root, const archive_entries& entries) {
  const auto package = entries.find("package.json");
  if (package == entries.end())
    return std::string{};
  const auto fields = parse_json(package->second.content);
  if (!fields.is_object())
    return fail(ec::configuration, (root / "package.json").string() + " is not a JSON object");
  if (!fields.contains("main") || !fields["main"].is_string())
    return std::string{};
  const auto main = fs::path{fields["main"].get<std::string>()}.lexically_normal().string();
  if (!entries.contains(main) && !entries.contains(main + ".js"))
    return fail(ec::configuration, (root / "package.json").string() + " names \"" + main + "\" as main, but the " +
                                       "directory does not include that file; build the bot first");
  return main;
}

status add_entry_point(const fs::path& root, archive_entries& entries) {
  const auto has_file = [&](const char* name) { return entries.contains(name) && fs::is_regular_file(root / name); };
  if (has_file("bot") && ::access((root / "bot").c_str(), X_OK) == 0) {
    set_bot_command(entries, {"./bot"});
    return check_interpreter_line(root / "bot", entries.at("bot").content);
  }
  const auto main = find_package_main(root, entries);
  if (!main)
    return std::unexpected(main.error());
  if (!main->empty()) {
    set_bot_command(entries, {"/usr/bin/env", "node", "./" + *main});
    return {};
  }
  for (const char* script : {"__main__.py", "bot.py"})
    if (has_file(script)) {
      add_python_module(entries);
      set_bot_command(entries, {"/usr/bin/env", "python3", script});
      return {};
    }
  return fail(ec::configuration, root.string() + " has no entry point; add an executable file named bot, a " +
                                     "package.json with \"main\", __main__.py or bot.py (see docs/bots/sandbox.md)");
}

result<bytes> pack_canonical_directory(const fs::path& root) {
  const auto too_large = [&] { return directory_exceeds(root, std::to_string(program_bytes_max >> 20) + " MiB"); };
  const auto files = list_bot_files(root);
  if (!files)
    return std::unexpected(files.error());
  archive_entries entries;
  std::uint64_t total_bytes = 0;
  for (const auto& [path, file] : *files) {
    total_bytes += !file.is_symlink() && file.is_regular_file() ? file.file_size() : 0;
    if (total_bytes > program_bytes_max)
      return too_large();
    auto entry = read_bot_file(root, file);
    if (!entry)
      return std::unexpected(entry.error());
    entries.emplace(path, std::move(*entry));
  }
  if (auto added = add_entry_point(root, entries); !added)
    return std::unexpected(added.error());
  auto archive = write_program_archive(entries);
  if (archive.size() > program_bytes_max)
    return too_large();
  return archive;
}

} // namespace

status check_interpreter_line(const fs::path& file, std::string_view content) {
  if (content.starts_with("\xEF\xBB\xBF#!") || content.starts_with("\xFF\xFE#"))
    return fail(ec::configuration, file.string() + " begins with a byte order mark; save it as UTF-8 without one");
  if (content.starts_with("#!") && content.substr(0, content.find('\n')).ends_with('\r'))
    return fail(ec::configuration, file.string() + " has CRLF line endings; save it with LF line endings");
  return {};
}

result<bytes> pack_bot_directory(const fs::path& directory) {
  try {
    return pack_canonical_directory(fs::canonical(directory));
  } catch (const fs::filesystem_error& why) {
    const auto& where = why.path1().empty() ? directory : why.path1();
    return fail(ec::io, "cannot read " + where.string() + ": " + why.code().message());
  }
}

std::optional<fs::path> find_uncompiled_source(const fs::path& directory) {
  std::error_code unreadable;
  if (!fs::exists(directory / "tsconfig.json", unreadable))
    return std::nullopt;
  std::optional<fs::path> source;
  auto edited = fs::file_time_type::min(), compiled = edited;
  // Ignored files count too: a build that changes no output only writes its .tsbuildinfo.
  for (fs::recursive_directory_iterator each{directory, unreadable}, end; each != end; each.increment(unreadable)) {
    const auto name = each->path().filename().string();
    const auto type = each->path().extension();
    const auto written = each->last_write_time(unreadable);
    if (name == "node_modules" || name.starts_with('.')) {
      each.disable_recursion_pending();
    } else if (type == ".js" || type == ".mjs" || type == ".cjs" || type == ".tsbuildinfo") {
      compiled = std::max(compiled, written);
    } else if (type == ".ts" && !name.ends_with(".d.ts") && written > edited) {
      edited = written;
      source = each->path();
    }
  }
  return edited > compiled ? source : std::nullopt;
}

bytes pack_javascript_file(bytes_view source, const std::string& file_name) {
  archive_entries entries{{file_name, {entry_type::file, std::string{as_text(source)}}}};
  set_bot_command(entries, {"/usr/bin/env", "node", "./" + file_name});
  return write_program_archive(entries);
}

std::string bot_directory_fingerprint(const fs::path& directory) {
  try {
    const auto files = list_bot_files(fs::canonical(directory));
    if (!files)
      return files.error().context;
    std::string out;
    for (const auto& [path, file] : *files) {
      out += path + '\0';
      if (file.is_regular_file())
        out += std::to_string(file.last_write_time().time_since_epoch().count()) + '\0';
    }
    return out;
  } catch (const fs::filesystem_error& why) {
    return why.what();
  }
}

} // namespace signet::cli
