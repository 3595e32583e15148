// Keys, and the rows that a turn has seen and changed.
#include "callers.hpp"
#include "context_parts.hpp"
#include "json_fields.hpp"
#include "signet/witness.hpp"
#include "turn_limits.hpp"

#include <algorithm>
#include <charconv>

namespace signet::bots {

void typed_key::add_number(std::uint64_t bits, bool negative) {
  const auto digits = std::to_string(bits);
  parts_.push_back((negative ? "-" : "") + std::string(20 - digits.size(), '0') + digits);
}

/// Keys are often what a user has typed, and that is no failure of the program.
void typed_key::add_text(std::string_view text) {
  if (text.size() > key_text_bytes_max || !is_utf8(text) ||
      std::ranges::any_of(text, [](unsigned char c) { return c < ' ' || c == 0x7F; }))
    throw call_failed{"A name must be one line of at most " + std::to_string(key_text_bytes_max) + " bytes.", false};
  parts_.emplace_back(text);
}

std::string typed_key::text(std::size_t part) const {
  if (part >= parts_.size())
    throw error{"this key has no part " + std::to_string(part)};
  return parts_[part];
}

std::int64_t typed_key::number(std::size_t part) const {
  const auto digits = text(part);
  const auto* end = digits.data() + digits.size();
  std::uint64_t bits = 0;
  if (digits.size() < 20 || std::from_chars(end - 20, end, bits).ptr != end)
    throw error{"this part of a key is no number"};
  return static_cast<std::int64_t>(bits);
}

permalink typed_key::person(std::size_t part) const {
  const auto who = permalink::parse(text(part));
  if (!who)
    throw error{"this part of a key is no person"};
  return *who;
}

std::string typed_key::encoded() const {
  std::string out;
  for (const auto& part : parts_)
    out.append(&part == parts_.data() ? "" : "\t").append(part);
  return out;
}

typed_key typed_key::decode(std::string_view encoded) {
  typed_key out;
  for (std::size_t at = 0; at <= encoded.size(); at += out.parts_.back().size() + 1)
    out.parts_.emplace_back(encoded.substr(at, encoded.find('\t', at) - at));
  return out;
}

any_table::any_table(context& of, std::string_view name, const object_type& type)
    : of_{&of}, prefix_{std::string{name} + '/'}, type_{type} {
  need_no_step();
  if (name.empty() || name.size() > 64 ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") != std::string_view::npos)
    throw error{"the name of a table has 1 to 64 of a-z 0-9 - _"};
}

namespace {

/// Sees the rows from `wanted.from` on, and says how far they are all known.
std::string see(context::parts& turn, const rows_wanted& wanted) {
  if (wanted.before == wanted.from + '\1' && turn.rows.contains(wanted.from))
    return wanted.before;
  for (const auto& range : turn.request.rows)
    if (range.from <= wanted.from && wanted.from < range.before) {
      for (const auto& row : range.rows)
        if (!turn.rows.contains(row.key))
          turn.rows.emplace(row.key, seen_row{row});
      return std::min(range.before, wanted.before);
    }
  // Before the next check, because a replay must throw what the turn has caught.
  if (turn.request.rows.size() >= turn_reads_max)
    throw_excess("more than " + std::to_string(turn_reads_max) + " reads in one turn; read a range at once");
  turn_result alone;
  alone.read = wanted;
  need_within_limits(alone);
  if (const auto& course = turn.course; !course.is_now()) {
    const bool lacks_rows = course.has_lacked_rows || course.past[course.at].lacks_rows;
    throw error{std::string{"it reads rows that it did not read then"} +
                (lacks_rows ? "; rows that it read were erased" : "")};
  }
  if (turn.lacks_input())
    throw input_lacking{};
  if (const unwitnessed allowed; turn.course.more_rows && turn.course.more_rows(wanted))
    return see(turn, wanted);
  turn.result.read = wanted;
  turn.final_trace = trace_of_call(__builtin_return_address(0));
  throw input_lacking{};
}

/// Checks all but the size of the row, which the handler fills later.
void count_change(context::parts& turn, const std::string& key) {
  if (const auto found = turn.rows.find(key); found != turn.rows.end() && found->second.changed)
    return;
  turn_result alone;
  alone.rows.push_back({key, {}, {}});
  need_within_limits(alone);
  if (turn.rows_changed == turn_rows_max)
    throw_excess("more than " + std::to_string(turn_rows_max) + " rows changed in one turn");
  ++turn.rows_changed;
}

} // namespace

std::vector<std::pair<typed_key, any_object*>> any_table::read(const std::string& from, const std::string& before,
                                                               std::size_t max) const {
  need_no_step();
  auto& turn = of_->parts_;
  const auto end =
      before.empty() ? prefix_.substr(0, prefix_.size() - 1) + '0' : prefix_ + before; // 0 follows the slash
  std::vector<std::pair<typed_key, any_object*>> out;
  for (auto at = prefix_ + from; at < end && out.size() < max;) {
    auto known = see(turn, {at, end, static_cast<std::uint32_t>(std::min<std::size_t>(max - out.size(), UINT32_MAX))});
    for (auto next = turn.rows.lower_bound(at); next != turn.rows.end() && next->first < known && out.size() < max;
         ++next) {
      auto& row = next->second;
      if (!row.opened && row.stands.value.data.empty())
        continue;
      if (row.opened && row.type.id != type_.id)
        throw error{"one turn asks for a row as " + name_of(row.type) + " and as " + name_of(type_)};
      if (!row.opened)
        row.opened = &turn.forgotten.emplace_back(open_as(row.stands.value, type_, turn.declared));
      row.type = type_;
      out.emplace_back(typed_key::decode(next->first.substr(prefix_.size())), row.opened);
    }
    at = std::move(known);
  }
  return out;
}

any_object& any_table::write(const typed_key& key, const permalink& about, bool replace) const {
  need_no_step();
  auto& turn = of_->parts_;
  const auto name = key.encoded();
  const bool is_new = replace || read(name, name + '\1', 1).empty();
  count_change(turn, prefix_ + name);
  if (is_new)
    turn.rows[prefix_ + name] = {{}, &turn.forgotten.emplace_back(), type_};
  auto& row = turn.rows.at(prefix_ + name);
  row.changed = true;
  if (!about.is_zero())
    row.stands.about = about;
  return *row.opened;
}

void any_table::erase(const typed_key& key) const {
  need_no_step();
  const auto name = prefix_ + key.encoded();
  count_change(of_->parts_, name);
  of_->parts_.rows[name] = {.stands = {}, .changed = true};
}

std::vector<table_row> context::parts::changed_rows() const {
  std::vector<table_row> out;
  for (const auto& [key, row] : rows)
    if (row.changed)
      out.push_back({key, request.actor.empty() ? request.user : row.stands.about,
                     row.opened ? keep(*row.opened, row.type) : state_value{}});
  return out;
}

} // namespace signet::bots
