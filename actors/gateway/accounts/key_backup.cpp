#include "actors/gateway/accounts/key_backup.hpp"

#include "messages/envelope/secret_file.hpp"

#include <charconv>

namespace signet::gateway {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view backup_heading = "signet-gateway-backup-v1\n", any_heading = "signet-gateway-backup-v";
constexpr std::size_t backup_bytes_max = std::size_t{1} << 30;

struct backup_contents {
  std::map<std::string, std::string> files{}, names{};
  SIGNET_JSON_FIELDS(files, names)
};

status add_file(backup_contents& to, const gateway_home& from, const fs::path& file) {
  return client_core::read_file(file, backup_bytes_max).map([&](const bytes& content) {
    to.files[file.lexically_relative(from.directory()).string()] = to_base64url(content);
  });
}

/// The versions and the secret keys, without the read history and the uploads.
status add_identity(backup_contents& to, const gateway_home& from, const fs::path& directory) {
  for (const auto& each : {directory, directory / "reading"}) {
    std::error_code problem;
    for (fs::directory_iterator file{each, problem}, end; !problem && file != end; file.increment(problem))
      if (file->is_regular_file() && file->path().filename().string().find(".new-") == std::string::npos)
        if (auto added = add_file(to, from, file->path()); !added)
          return added;
    if (problem && problem != std::errc::no_such_file_or_directory)
      return fail(ec::io, "cannot list " + each.string() + ": " + problem.message());
  }
  return {};
}

/// Topics contain these names, so a restored gateway must know them too.
void add_names(backup_contents& to, const client_core::home& from) {
  for (const auto& [name, who] : from.aliases())
    to.names[name] = who.hex();
  for (const auto& name : from.names())
    if (const auto own = from.load(name))
      to.names[name] = own->who().hex();
}

/// A name that the home already uses stays as it is.
status restore_names(const client_core::home& into, const backup_contents& backup) {
  for (const auto& [name, hex] : backup.names)
    if (const auto who = permalink::parse(hex); who && is_account_name(name) && !into.resolve(name))
      if (auto named = into.set_alias(name, *who); !named)
        return named;
  return {};
}

result<backup_contents> open_backup(const fs::path& file, const operator_key& with) {
  const auto raw = client_core::read_file(file, backup_bytes_max);
  if (!raw)
    return tl::make_unexpected(raw.error());
  const auto text = as_text(*raw);
  const auto version = text.starts_with(any_heading) ? text.substr(any_heading.size()) : "";
  if (unsigned number = 0;
      std::from_chars(version.data(), version.data() + version.size(), number).ec == std::errc{} && number > 1)
    return fail(ec::wrong_format, file.string() + " was written by a newer release; restore it with that release");
  const auto lock_end =
      text.starts_with(backup_heading) ? text.find('\n', backup_heading.size()) : std::string_view::npos;
  if (lock_end == std::string_view::npos)
    return fail(ec::configuration, file.string() + " was not written by signet gateway backup, or was changed since");
  const auto key = with.unlock(text.substr(backup_heading.size(), lock_end - backup_heading.size()));
  if (!key)
    return tl::make_unexpected(key.error());
  const auto plain = key->decrypt(as_bytes(backup_heading), as_bytes(text.substr(lock_end + 1)));
  if (!plain)
    return fail(ec::corrupt, file.string() + " is damaged or truncated; use another copy");
  return read_json_text<backup_contents>(as_text(plain->view()));
}

status check_restorable(const gateway_home& into, const backup_contents& backup) {
  for (const auto& [name, content] : backup.files) {
    const fs::path path{name};
    if (path.is_absolute() || path != path.lexically_normal() || *path.begin() == ".." || !from_base64url(content))
      return fail(ec::corrupt, "the backup holds an invalid file");
    const auto here = client_core::read_file(into.directory() / path, backup_bytes_max);
    if (path.filename() == "v1" && here && to_base64url(*here) != content)
      return fail(ec::already_exists, "another identity is in " + (into.directory() / path).parent_path().string() +
                                          "; restore into another --home");
  }
  return {};
}

} // namespace

result<std::size_t> write_key_backup(const gateway_home& from, const operator_key& with, const fs::path& file) {
  const auto names = from.account_names();
  if (!names)
    return tl::make_unexpected(names.error());
  if (names->empty())
    return fail(ec::not_found, "there are no accounts in " + from.directory().string() + "; check --home");
  backup_contents backup;
  for (const auto& name : *names) {
    const auto added =
        from.load(name)
            .and_then([&](const account_config_ptr&) { return from.identities(name).load(name); })
            .and_then([&](const auto& identity) { return add_identity(backup, from, identity.directory); })
            .and_then([&] { return add_file(backup, from, from.account_file(name)); });
    if (!added)
      return tl::make_unexpected(added.error());
  }
  if (auto added = add_file(backup, from, from.directory() / "clusters.json");
      !added && added.error().code != ec::not_found)
    return tl::make_unexpected(added.error());
  add_names(backup, from.owner());
  const auto key = data_key::generate(system_random());
  return with.lock(key, system_random())
      .and_then([&](const std::string& lock) {
        auto out = to_bytes(as_bytes(std::string{backup_heading} + lock + "\n"));
        append(out, key.encrypt(as_bytes(backup_heading), as_bytes(to_json_text(backup)), system_random()));
        return write_secret_file(fs::absolute(file), out);
      })
      .map([&] { return names->size(); });
}

result<restore_outcome> restore_key_backup(const gateway_home& into, const operator_key& with, const fs::path& file) {
  const auto backup = open_backup(file, with);
  if (const auto checked = backup.and_then([&](const auto& each) { return check_restorable(into, each); }); !checked)
    return tl::make_unexpected(checked.error());
  restore_outcome outcome;
  // In reverse order, so that an account appears after its identity.
  for (auto each = backup->files.rbegin(); each != backup->files.rend(); ++each) {
    const auto path = into.directory() / each->first;
    const auto content = from_base64url(each->second).value();
    const auto written =
        make_owner_directory(path.parent_path()).and_then([&] { return write_secret_file(path, content); });
    if (!written && written.error().code != ec::already_exists)
      return tl::make_unexpected(written.error());
    if (const auto here = client_core::read_file(path, backup_bytes_max); !here || *here != content)
      outcome.kept.push_back(path.string());
    else if (path.parent_path() == into.accounts())
      outcome.restored.insert(outcome.restored.begin(), path.stem().string());
  }
  return restore_names(into.owner(), *backup).map([&] { return outcome; });
}

} // namespace signet::gateway
