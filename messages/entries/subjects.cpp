#include "messages/entries/subjects.hpp"

#include "messages/envelope/canonical.hpp"
#include "messages/envelope/labels.hpp"

#include <algorithm>
#include <charconv>

namespace signet {
namespace {

constexpr std::string_view subject_mark_prefix = "!u";

} // namespace

bytes subject_prefix(const permalink& owner) {
  return to_bytes(hash(label::subject, owner.view()).view().first(subject_prefix_bytes));
}

result<permalink> subject_id(const permalink& owner, std::string_view name) {
  const auto is_control = [](unsigned char each) { return each < ' ' || each == 0x7F; };
  if (name.empty() || !is_clean_text(as_bytes(name), subject_name_bytes_max) || std::ranges::any_of(name, is_control))
    return fail(ec::configuration, "the name of a subject must be one line of 1 to 128 bytes of UTF-8 text");
  permalink out{hash(label::subject, {owner.view(), as_bytes(name)}).raw};
  std::ranges::copy(subject_prefix(owner), out.raw.begin());
  return out;
}

bool is_subject_of(const permalink& owner, const permalink& id) {
  return std::ranges::equal(id.view().first(subject_prefix_bytes), subject_prefix(owner));
}

bot_row_change encode(const subject_mark& mark) {
  return {std::string{subject_mark_prefix} + (mark.message ? std::to_string(*mark.message) : ""), mark.subject, {}};
}

std::optional<subject_mark> find_subject_mark(const bot_row_change& row) {
  if (!row.key.starts_with(subject_mark_prefix) || row.key.contains('/') || row.about.is_zero())
    return std::nullopt;
  std::uint32_t message = 0;
  const auto read = std::from_chars(&row.key[subject_mark_prefix.size()], row.key.data() + row.key.size(), message);
  return subject_mark{row.about, read.ec == std::errc{} ? std::optional{message} : std::nullopt};
}

} // namespace signet
