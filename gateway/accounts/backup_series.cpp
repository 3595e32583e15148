#include "gateway/accounts/backup_series.hpp"

#include "messages/envelope/labels.hpp"
#include "storage/backup/bucket_manifest.hpp"

namespace signet::gateway {
namespace {

constexpr std::string_view series_directory = "gateway/";

std::string run_in(const std::string& name) {
  return name.substr(series_directory.size(), name.rfind('-') - series_directory.size());
}

result<std::vector<std::string>> list_series(const storage::backup_target& in) {
  return in.list(std::string{series_directory}, ".backup").transform([](std::vector<std::string> names) {
    std::erase_if(names, [](const std::string& name) { return !storage::is_run_name(run_in(name)); });
    return names;
  });
}

/// Old backups hold keys that the gateway has deleted, so few are kept.
status delete_old_backups(const storage::backup_target& in, const std::vector<std::string>& names) {
  constexpr std::uint64_t newest_kept = 3, days_kept = 7;
  const auto day_of = [](const std::string& name) { return value(storage::start_of(run_in(name))) / 86'400'000; };
  for (std::size_t i = 0; i + newest_kept < names.size(); ++i)
    if (day_of(names[i]) == day_of(names[i + 1]) || day_of(names[i]) + days_kept < day_of(names.back()))
      if (auto removed = in.remove(names[i]); !removed)
        return removed;
  return {};
}

} // namespace

result<std::string> add_backup(const storage::backup_target& to, const public_key& gateway, bytes_view document,
                               void (*warn)(const std::string&)) {
  const auto ending = "-" + hash(label::backup, {as_bytes("gateway"), gateway.view()}).hex().substr(0, 16) + ".backup";
  auto names = list_series(to);
  if (!names)
    return std::unexpected(names.error());
  if (!std::ranges::all_of(*names, [&](const std::string& name) { return name.ends_with(ending); }))
    return fail(ec::configuration,
                to.url_of("") +
                    " has the backups of another gateway. If this one replaces it, run signet gateway restore into an "
                    "empty home; otherwise choose another location");
  const auto sequence = names->empty() ? 1 : storage::sequence_of(run_in(names->back())) + 1;
  names->push_back(std::string{series_directory} + storage::new_run_name(sequence, system_clock().wall()) + ending);
  return to.put(names->back(), document).transform([&] {
    if (const auto deleted = delete_old_backups(to, *names); !deleted)
      warn("old backups were not deleted: " + render(deleted.error()));
    return to.url_of(names->back());
  });
}

result<bytes> read_newest_backup(const std::string& location) {
  if (const auto at = location.rfind(series_directory); at != std::string::npos && location.ends_with(".backup"))
    return storage::backup_target::open(location.substr(0, at)).and_then([&](const auto& in) {
      return in.get(location.substr(at));
    });
  const auto from = storage::backup_target::open(location);
  return from.and_then(list_series).and_then([&](const std::vector<std::string>& names) -> result<bytes> {
    if (names.empty())
      return fail_explained(ec::not_found, "cannot find a backup of a gateway in " + location);
    return from->get(names.back());
  });
}

} // namespace signet::gateway
