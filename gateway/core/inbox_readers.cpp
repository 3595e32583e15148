#include "gateway/core/inbox_readers.hpp"

#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

constexpr std::uint64_t settled_set = 0, taken_set = 1;
constexpr std::uint64_t reader_idle_ms_max = std::chrono::milliseconds{std::chrono::days{7}}.count();
constexpr std::uint64_t activity_precision_ms = std::chrono::milliseconds{std::chrono::hours{1}}.count();

/// Sessions and the webhook have rows of their own, which say whether they exist and what they want.
bool is_stored_elsewhere(const std::string& name) {
  return name == webhook_reader || name.starts_with(session_reader({}));
}

} // namespace

inbox_readers::inbox_readers(account_context& context) : context_{context} {
  auto& clean = readers_[clean_reader] = {taken_set};
  std::map<std::uint64_t, position_set*> sets{{settled_set, &settled_}, {taken_set, &clean.done}};
  scan_prefix(context.shared.disk.read(), table::readers, context.key({}),
              [&](const storage::row& each) { load(each, sets); });
}

void inbox_readers::load(const storage::row& row, std::map<std::uint64_t, position_set*>& sets) {
  row_reader key{row.key.subspan(account_id::size)}, fields{row.value};
  const auto set = key.number();
  if (!key.rest().empty()) {
    // Without its first row, which may be damaged, nothing says what a page means.
    if (sets.contains(set) && !history_.empty())
      return sets.at(set)->load_page(key.number(), row.value);
    return context_.erase(table::readers, to_bytes(row.key));
  }
  if (set == settled_set) {
    floor_ = fields.number();
    history_ = as_text(fields.rest());
    return;
  }
  const wall_ms last_active{fields.number()};
  auto& loaded = readers_[std::string{as_text(fields.sized())}];
  loaded.set = set;
  loaded.last_active = loaded.saved_active = last_active;
  loaded.has_changed = false;
  while (!fields.rest().empty())
    loaded.filters.emplace_back(as_text(fields.sized()));
  sets[set] = &loaded.done;
}

inbox_readers::reader& inbox_readers::find_or_add(const std::string& name) {
  const auto [found, is_new] = readers_.try_emplace(name);
  if (is_new) {
    found->second.set = std::max(context_.random_number(), taken_set + 1);
    found->second.done.add_all(readers_.at(clean_reader).done);
    found->second.last_active = context_.wall();
    changed_.insert(name);
  }
  return found->second;
}

void inbox_readers::follow(const std::string& name, std::vector<std::string> filters) {
  if (filters.empty()) {
    if (const auto found = readers_.find(name); found != readers_.end())
      remove(found);
    return;
  }
  auto& changed = find_or_add(name);
  if (changed.filters == filters)
    return;
  std::ranges::sort(filters);
  has_shrunk_ = has_shrunk_ || !std::ranges::includes(filters, changed.filters);
  changed.filters = std::move(filters);
  changed.first_set_aside = first_set_aside_;
  if (!is_stored_elsewhere(name)) {
    changed.has_changed = true;
    changed_.insert(name);
  }
}

void inbox_readers::follow_too(const std::string& name, const std::vector<std::string>& filters) {
  constexpr std::size_t filters_max = 64;
  const auto& known = find_or_add(name).filters;
  std::set<std::string> all{known.begin(), known.end()};
  all.insert(filters.begin(), filters.end());
  if (all.size() > filters_max || all.contains("#"))
    all = {"#"};
  if (!all.empty())
    follow(name, {all.begin(), all.end()});
}

void inbox_readers::remove(reader_map::iterator which) {
  has_shrunk_ = true;
  if (which->first == clean_reader) { // its positions are those that anybody has acknowledged
    which->second.filters.clear();
    which->second.has_changed = true;
    changed_.insert(which->first);
    return;
  }
  erasures_.push_back({row_change::kind::erase_prefix, table::readers, key_of(which->second.set)});
  changed_.erase(which->first);
  readers_.erase(which);
}

void inbox_readers::note_active(const std::string& name) {
  const auto found = readers_.find(name);
  if (found == readers_.end())
    return;
  auto& active = found->second;
  active.last_active = context_.wall();
  // The difference is also large if the clock has been set back.
  if (value(active.last_active) - value(active.saved_active) > activity_precision_ms && !active.filters.empty()) {
    active.has_changed = true;
    changed_.insert(name);
  }
}

void inbox_readers::report_expiry(const std::string& name) const {
  if (!readers_.contains(name) || !has_taken())
    return;
  ++context_.shared.counts.readers_expired;
  log_warning("reader_expired", context_.subject() + log_field("reader", name),
              log_field("reason", "it will not get the messages that other readers have acknowledged"));
}

void inbox_readers::expire(const std::function<bool(const std::string&)>& is_connected) {
  wall_ms newest{};
  for (const auto& [name, each] : readers_) {
    if (is_connected(name))
      note_active(name);
    newest = std::max(newest, each.last_active);
    if (each.done.reaches(0)) // saving drops the pages below the floor
      changed_.insert(name);
  }
  for (auto next = readers_.begin(); next != readers_.end();) {
    const auto each = next++;
    const auto& [name, state] = *each;
    if (is_stored_elsewhere(name)) {
      if (state.filters.empty())
        remove(each);
    } else if (!state.filters.empty() && value(state.last_active) + reader_idle_ms_max < value(newest)) {
      report_expiry(name);
      remove(each);
    }
  }
}

bool inbox_readers::has_done(const std::string& name, std::uint64_t position) const {
  const auto found = readers_.find(name);
  return name != every_reader &&
         (found == readers_.end() ? readers_.at(clean_reader) : found->second).done.contains(position);
}

void inbox_readers::note_done(const std::string& name, std::uint64_t position) {
  for (const auto& each : {name, clean_reader})
    if (const auto found = readers_.find(each); found != readers_.end()) {
      found->second.done.add(position);
      changed_.insert(each);
    }
}

void inbox_readers::note_settled(std::uint64_t position) {
  settled_.add(position);
  has_changed_ = true;
}

void inbox_readers::raise_floor(std::uint64_t floor) {
  has_changed_ = has_changed_ || floor > floor_;
  floor_ = std::max(floor_, floor);
}

bool inbox_readers::is_owed(const reader_map::value_type& to, const inbox_item& item) const {
  const auto& [name, state] = to;
  const auto matches = [&](const std::string& filter) {
    return item.may_become_readable || filter == "#" || mqtt::matches(filter, item.topic);
  };
  return !state.done.contains(item.position) && !item.declined_by.contains(name) &&
         (item.is_bot_publish ? name == bot_publish_reader : std::ranges::any_of(state.filters, matches));
}

/// The search begins where the last one has ended, so the acknowledgements of all readers together visit each twice.
inbox_readers::demand inbox_readers::find_demand(inbox_item& item) const {
  const auto is_waiting = [&](const auto& each) { return is_owed(each, item); };
  const auto start = readers_.lower_bound(item.awaited);
  auto found = std::find_if(start, readers_.end(), is_waiting);
  if (found == readers_.end())
    if (const auto earlier = std::find_if(readers_.begin(), start, is_waiting); earlier != start)
      found = earlier;
  if (found == readers_.end())
    return has_done(clean_reader, item.position) ? demand::finished : demand::unwanted;
  item.awaited = found->first;
  return demand::owed;
}

void inbox_readers::note_set_aside(const inbox_item& item) {
  first_set_aside_ = std::min(first_set_aside_, item.position);
  for (auto& each : readers_) {
    auto& first = each.second.first_set_aside;
    if (first <= item.position || !is_owed(each, item))
      continue;
    if (std::exchange(first, item.position) == UINT64_MAX)
      log_warning("reader_behind", context_.subject() + log_field("reader", each.first),
                  log_field("next", "its messages stay in the inbox, and count towards the account's quota"));
  }
}

std::uint64_t inbox_readers::first_set_aside(const std::string& name) const {
  const auto found = readers_.find(name);
  return found == readers_.end() ? first_set_aside_ : found->second.first_set_aside;
}

void inbox_readers::note_rewind(std::uint64_t from) {
  const auto reset = [from](std::uint64_t& first) { first = first >= from ? UINT64_MAX : first; };
  reset(first_set_aside_);
  for (auto& [name, each] : readers_)
    reset(each.first_set_aside);
}

bool inbox_readers::take_history(const std::string& history) {
  if (history == history_)
    return false;
  has_changed_ = true;
  if (std::exchange(history_, history).empty())
    return false;
  if (context_.shared.disk.is_replicated()) // it was restored together with the cluster
    return true;
  erasures_.push_back({row_change::kind::erase_prefix, table::readers, context_.key({})});
  floor_ = 1;
  settled_ = {};
  for (auto& [name, each] : readers_) {
    each.done = {};
    each.has_changed = true;
    changed_.insert(name);
  }
  return true;
}

void inbox_readers::save(const std::string& name, reader& which, std::vector<row_change>& into) {
  which.done.save(key_of(which.set), floor_, into);
  if (!std::exchange(which.has_changed, false))
    return;
  which.saved_active = which.last_active;
  auto row = to_bytes(big_endian(value(which.last_active)));
  append_sized(row, as_bytes(name));
  if (!is_stored_elsewhere(name))
    for (const auto& each : which.filters)
      append_sized(row, as_bytes(each));
  into.push_back({row_change::kind::put, table::readers, key_of(which.set), std::move(row)});
}

std::vector<row_change> inbox_readers::save() {
  auto out = std::exchange(erasures_, {});
  for (const auto& name : std::exchange(changed_, {}))
    save(name, readers_.at(name), out);
  if (!std::exchange(has_changed_, false))
    return out;
  settled_.save(key_of(settled_set), floor_, out);
  auto row = to_bytes(big_endian(floor_));
  append(row, as_bytes(history_));
  out.push_back({row_change::kind::put, table::readers, key_of(settled_set), std::move(row)});
  return out;
}

} // namespace signet::gateway
