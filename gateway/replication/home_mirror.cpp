#include "gateway/replication/home_mirror.hpp"

#include "gateway/accounts/bulk_files.hpp"
#include "messages/envelope/secret_file.hpp"

namespace signet::gateway {

struct home_mirror::download {
  std::map<std::string, mirrored_file> files;
  std::map<std::string, bytes> changed;
  bool is_new_origin;
};

home_mirror::home_mirror(gateway_home home, state_link& link, const row_codec& codec)
    : home_{std::move(home)}, link_{link}, codec_{codec} {}

result<client_core::home::lock> home_mirror::lock() {
  return client_core::home::lock_file(home_.directory() / "mirror.lock").transform([&](client_core::home::lock held) {
    std::error_code absent;
    if (const auto time = std::filesystem::last_write_time(index_file(), absent);
        std::exchange(index_time_, time) != time)
      index_ = read_json_text<mirror_index>(as_text(read_file(index_file(), 1 << 30).value_or(bytes{})));
    return held;
  });
}

status home_mirror::save_index() {
  return client_core::write_file(index_file(), as_bytes(to_json_text(index_)), true).transform([&] {
    std::error_code absent;
    index_time_ = std::filesystem::last_write_time(index_file(), absent);
  });
}

status home_mirror::pull() {
  const auto held = lock();
  return held.and_then([&](const auto&) { return follow_cluster(); }).transform([&] { pulled_ = index_.files; });
}

result<home_mirror::download> home_mirror::fetch(const admin::gateway_status& now, bool is_new_origin) const {
  std::map<std::pair<std::string, gateway_row_name>, std::string> paths;
  for (const auto& [path, file] : index_.files)
    paths[{file.owner, codec_.name_of(file_slot, as_bytes(path))}] = path;
  download out{{}, {}, is_new_origin};
  const auto check = [&](const admin::gateway_status& page) {
    const bool is_same = page.edited == now.edited && page.restored_ms == now.restored_ms;
    return is_same ? status{} : fail(ec::version_conflict, "the accounts are being changed elsewhere; try again");
  };
  const auto visit = [&](const gateway_row& each) {
    const auto known = paths.find({each.owner.hex(), each.name});
    const auto known_index = known == paths.end() ? 0 : index_.index_of(known->second);
    if (!is_new_origin && known_index == value(each.index)) {
      out.files[known->second] = index_.files.at(known->second);
      return status{};
    }
    return codec_.open(each).transform([&](plain_row row) {
      const std::string path{as_text(row.key)};
      out.files[path] = {each.owner.hex(), hash_of_file(row.value), value(each.index)};
      // After a restore, this home may have a later version, which the next push uploads.
      if (known_index <= value(each.index) && !account_of_path(path).empty())
        out.changed[path] = std::move(row.value);
    });
  };
  const log_index since{is_new_origin ? 0 : index_.edited};
  return read_rows(link_, storage::gateway_section::files, since, check, visit).transform([&] {
    return std::move(out);
  });
}

/// An account appears after its identity.
status home_mirror::write_files(const download& from) const {
  constexpr std::size_t few = 32;
  status done;
  for (const bool is_identity : {true, false}) {
    std::vector<new_file> added;
    for (const auto& [path, content] : from.changed) {
      const auto file = home_.directory() / path;
      const auto here = path.starts_with("identities/") == is_identity ? read_file(file, 4 << 20) : content;
      if (!here && here.error().code == ec::not_found && from.changed.size() > few)
        added.push_back({file, content});
      else if (done && here != content)
        done = make_owner_directory(file.parent_path()).and_then([&] {
          return write_secret_file(file, content, standing_file::is_replaced);
        });
    }
    done = done.and_then([&] { return create_files(home_.directory(), added); });
  }

  nlohmann::json aliases = nlohmann::json::object();
  for (const auto& [path, file] : from.files)
    if (path.starts_with(names_prefix))
      aliases[path.substr(names_prefix.size())] = file.owner;
  const auto file = home_.directory() / "names" / "aliases.json";
  const auto text = to_bytes(as_bytes(aliases.dump(2) + "\n"));
  if (!done || read_file(file, 1 << 30) == text)
    return done;
  return make_owner_directory(file.parent_path()).and_then([&] { return client_core::write_file(file, text, true); });
}

/// If the first version of an identity has gone, its owner was erased. A separate gateway leaves those keys to its
/// operator, because a node could pretend that.
status home_mirror::delete_files(const download& from) const {
  const bool trusts_nodes = home_.replication().value_or(admin::gateway_replication{}).is_in_node;
  status done;
  std::error_code next_time;
  for (const auto& [path, file] : index_.files) {
    const auto name = from.files.contains(path) || from.is_new_origin ? "" : account_of_path(path);
    const auto identity = "identities/" + name;
    if (name.empty() || path.starts_with("removed/"))
      continue;
    if (from.files.contains(identity + "/v1"))
      std::filesystem::remove(home_.directory() / path, next_time);
    else if (path == account_path(name) && home_.load(name))
      done = done.and_then([&] { return home_.remove(name, {}); });
    else if (trusts_nodes && done && path == identity + "/v1")
      std::filesystem::remove_all(home_.directory() / identity, next_time);
  }
  return done;
}

status home_mirror::follow_cluster() {
  const auto now = accepted(link_.ask(gateway_frame::kind::status, {}));
  if (!now)
    return std::unexpected(now.error());
  const auto pins = client_core::home{home_.directory()}.pins();
  const auto origin = codec_.gateway().hex() + " " + (pins.empty() ? "" : pins.front().cluster.hex()) + " " +
                      std::to_string(now->restored_ms);
  const bool is_new_origin = origin != index_.origin;
  if (!is_new_origin && now->edited < index_.edited)
    return fail(ec::version_conflict, "the node lags behind this home; try again");
  if (!is_new_origin && now->edited == index_.edited)
    return {};
  return fetch(*now, is_new_origin).and_then([&](download found) {
    return delete_files(found).and_then([&] { return write_files(found); }).and_then([&] {
      index_ = {origin, now->edited, std::move(found.files)};
      return save_index();
    });
  });
}

status home_mirror::write_edits(const std::vector<file_changes>& groups) {
  constexpr std::size_t entry_bytes = 256 << 10, entry_rows = 1'024;
  log_index guard{index_.index_of(std::string{guard_path})};
  gateway_update next{.what = gateway_update::kind::edit, .gateway = codec_.gateway()};
  std::size_t size_bytes = 0;
  for (const auto& group : groups) {
    for (const auto& [path, owner, content] : group) {
      const auto known = index_.files.find(path);
      const log_index expected{known != index_.files.end() && known->second.owner == owner.hex() ? known->second.index
                                                                                                 : 0};
      if (content)
        codec_.append_parts(next.puts, owner, {file_slot, to_bytes(as_bytes(path)), *content}, expected);
      else
        next.erasures.push_back({owner, codec_.name_of(file_slot, as_bytes(path)), 0, expected});
      size_bytes += path.size() + (content ? content->size() : 0);
    }
    if (&group != &groups.back() && size_bytes < entry_bytes && next.puts.size() + next.erasures.size() < entry_rows)
      continue;
    codec_.append_parts(next.puts, {}, {file_slot, to_bytes(as_bytes(guard_path))}, guard);
    const auto written = accepted(link_.write(next));
    if (!written)
      return std::unexpected(written.error());
    guard = log_index{written->written};
    next.puts.clear();
    next.erasures.clear();
    size_bytes = 0;
  }
  return {};
}

status home_mirror::edit(const edit_plan& plan) {
  constexpr int attempts_max = 20;
  const auto held = lock();
  if (!held)
    return std::unexpected(held.error());
  const auto attempt = [&]() -> status {
    auto comparison = follow_cluster().and_then([&] { return home_comparison::begin(home_, index_); });
    auto groups = comparison.and_then([&](home_comparison& with) { return plan(with); });
    if (!groups)
      return std::unexpected(groups.error());
    std::erase_if(*groups, [](const file_changes& each) { return each.empty(); });
    if (groups->empty() && comparison->missing.empty())
      return {};
    return write_edits(*groups).and_then([&] {
      for (const auto& path : comparison->missing) {
        index_.files.erase(path);
        index_.edited = 0;
      }
      return follow_cluster();
    });
  };
  auto done = attempt();
  for (int count = 1; count < attempts_max && !done && done.error().code == ec::version_conflict; ++count) {
    client_core::pause_for(std::chrono::milliseconds{10 * count});
    done = attempt();
  }
  return done;
}

status home_mirror::push(const std::optional<std::set<std::string>>& names) {
  status skipped; // one damaged account must not hold up the others
  const auto done = edit([&](home_comparison& with) {
    return (names ? *names : with.account_names()).transform([&](const std::set<std::string>& all) {
      std::vector<file_changes> out;
      for (const auto& name : all)
        if (auto changes = with.find_changes(name, nullptr))
          out.push_back(std::move(*changes));
        else
          skipped = std::unexpected(changes.error());
      return out;
    });
  });
  return done ? skipped : done;
}

status home_mirror::save(std::span<const account_config_ptr> accounts, const std::map<std::string, permalink>& names) {
  const auto find_name_changes = [&](const std::string& name, const permalink& who) {
    const auto path = std::string{names_prefix} + name;
    const auto known = index_.files.find(path);
    if (known == index_.files.end())
      return file_changes{{path, who, bytes{}}};
    if (known->second.owner == who.hex() || index_.files.contains("identities/" + name + "/v1"))
      return file_changes{};
    return file_changes{{path, permalink::parse(known->second.owner).value_or(permalink{})}, {path, who, bytes{}}};
  };
  return edit([&](home_comparison& with) -> result<std::vector<file_changes>> {
    std::vector<file_changes> out;
    for (const auto& each : accounts) {
      const auto path = account_path(each->name);
      const auto now = index_.files.find(path), before = pulled_.find(path);
      if (now != index_.files.end() && now->second.hash == hash_of_file(as_bytes(account_file_text(each->settings))))
        continue;
      if (index_.index_of(path) != (before == pulled_.end() ? 0 : before->second.index))
        return fail(ec::already_exists,
                    "the account " + each->name + " was changed elsewhere at the same time; run this command again");
      auto changes = with.find_changes(each->name, each.get());
      if (!changes)
        return std::unexpected(changes.error());
      changes->append_range(find_name_changes(each->name, permalink::parse(each->settings.permalink).value()));
      out.push_back(std::move(*changes));
    }
    for (const auto& [name, who] : names)
      if (is_account_name(name) && !std::ranges::contains(accounts, name, &account_config::name))
        out.push_back(find_name_changes(name, who));
    return out;
  });
}

} // namespace signet::gateway
