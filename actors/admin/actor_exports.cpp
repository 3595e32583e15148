#include "actors/admin/actor_exports.hpp"

#include "actors/admin/actor_queries.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "messages/util/actor_keys.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

constexpr std::size_t export_part_bytes = 256UL * 1024, export_part_actors = 20'000;
constexpr std::size_t exports_max = 16, exports_of_bot_max = 4;
constexpr std::uint64_t export_idle_ms = 60'000, export_life_ms = 3'600'000;

/// In JSON, a line break is only ever white space.
void append_exported_state(std::string& to, const bot_memory& state) {
  for (const char c : state.data.empty() ? "null" : show_state(state.data, state.json).text)
    to.push_back(c == '\n' || c == '\r' ? ' ' : c);
}

} // namespace

class actor_exports::snapshot {
public:
  snapshot(const storage::environment& store, const permalink& bot, const admin::actors::export_request& asked)
      : txn_{store.read()}, bot_{bot}, prefix_{asked.kind + "/"}, has_tables_{asked.tables} {}

  std::uint64_t index() const { return value(storage::read_applied(txn_).index); }

  /// False: there is nothing after this part.
  bool read_part(std::string& to) {
    txn_.forget_rows();
    if (next_row_ && !append_rows(to))
      return true;
    bool has_more = false;
    std::size_t seen = 0;
    const auto from = storage::encode_key(storage::bot_user_key{bot_, actor_.value_or(permalink{})});
    storage::scan<storage::table::conversations>(txn_, from, [&](const auto& key, const auto& conversation) {
      if (key.bot != bot_ || key.user == actor_)
        return key.bot == bot_;
      actor_ = key.user;
      has_more = !append_actor(conversation.turn, to) || to.size() >= export_part_bytes || ++seen == export_part_actors;
      return !has_more;
    });
    return has_more;
  }

private:
  /// False: its line continues in the next part.
  bool append_actor(std::uint64_t turn, std::string& to) {
    const auto name = name_as_actor(storage::find_actor_name(txn_, bot_, *actor_), *actor_);
    if (!name.starts_with(prefix_))
      return true;
    const auto state = storage::find_bot_memory(txn_, bot_, *actor_);
    if (!state && !has_rows_of_program(txn_, bot_, *actor_))
      return true;
    to += "{\"key\":" + to_json_text(readable_key(name.substr(prefix_.size())));
    to += ",\"turn\":" + std::to_string(turn) + ",\"state\":";
    append_exported_state(to, state.value_or(bot_memory{}));
    to += has_tables_ ? ",\"tables\":{" : "}\n";
    table_.reset();
    next_row_ = has_tables_ ? std::optional<std::string>{""} : std::nullopt;
    return !has_tables_ || append_rows(to);
  }

  bool append_rows(std::string& to) {
    storage::scan_actor_rows(txn_, {bot_, *actor_, *std::exchange(next_row_, std::nullopt)}, [&](bot_row_change row) {
      if (to.size() >= export_part_bytes)
        next_row_ = std::move(row.key);
      else if (!is_key_of_node(row.key))
        append_row(row, to);
      return !next_row_;
    });
    if (!next_row_)
      to += table_ ? "]}}\n" : "}}\n";
    return !next_row_;
  }

  void append_row(const bot_row_change& row, std::string& to) {
    const auto table = row.key.substr(0, row.key.find('/'));
    to += table == table_ ? "," : (table_ ? "]," : "") + to_json_text(table) + ":[";
    table_ = table;
    to += "{\"key\":" + to_json_text(readable_key(row.key.substr(row.key.find('/') + 1)));
    to += row.about.is_zero() ? "" : ",\"about\":\"" + row.about.hex() + "\"";
    to += ",\"state\":";
    append_exported_state(to, row.value);
    to += "}";
  }

  const storage::read_txn txn_;
  const permalink bot_;
  const std::string prefix_;
  const bool has_tables_;
  std::optional<permalink> actor_;              // the last one that was begun
  std::optional<std::string> table_, next_row_; // of that actor
};

result<admin::actors::export_part> actor_exports::read(const storage::environment& store, const permalink& bot,
                                                       const admin::actors::export_request& asked, steady_ms now) {
  std::unique_lock lock{mutex_};
  auto id = asked.snapshot;
  if (id.empty()) {
    const auto of_bot = std::ranges::count(exports_, bot, [](const auto& each) { return each.second.bot; });
    if (exports_.size() >= exports_max || std::cmp_greater_equal(of_bot, exports_of_bot_max))
      return fail(ec::overloaded, "too many exports are in progress; an abandoned one ends after a minute");
    id = random_id<digest>(system_random()).hex();
    exports_[id] = {bot, std::make_shared<snapshot>(store, bot, asked), now};
  }
  const auto found = exports_.find(id);
  if (found == exports_.end() || found->second.bot != bot || !found->second.reader)
    return fail(ec::not_found, "the snapshot of this export has expired, so the output is incomplete. An export may "
                               "pause for a minute and last for an hour; write it to a file");
  found->second.last_used = now;
  auto reader = std::move(found->second.reader);
  lock.unlock();

  admin::actors::export_part out{.index = reader->index()};
  const bool has_more = reader->read_part(out.text);
  lock.lock();
  if (!has_more) {
    exports_.erase(id);
    return out;
  }
  if (const auto still_open = exports_.find(id); still_open != exports_.end())
    still_open->second.reader = std::move(reader);
  out.snapshot = id;
  return out;
}

void actor_exports::expire(steady_ms now) {
  const std::lock_guard lock{mutex_};
  std::erase_if(exports_, [&](const auto& each) {
    return each.second.last_used + export_idle_ms <= now || each.second.began + export_life_ms <= now;
  });
}

} // namespace signet
