#include "clients/cpp/history_file.hpp"

#include "messages/util/descriptor.hpp"
#include "messages/util/json_input.hpp"
#include "messages/util/sync_directory.hpp"

#include <fcntl.h>
#include <sys/stat.h>

namespace signet::client_core {
namespace {

constexpr std::size_t change_bytes = 1 + public_key::size + 16 + link::size, history_check_bytes = 8;

std::uint64_t history_check(bytes_view part) { return read_u64(hash(label::state, part).raw.data()); }

processed_lane parse_processed_lane(const nlohmann::json& from) {
  processed_lane out;
  out.newest = link::parse(from.at("newest").get<std::string>()).value();
  for (const auto& range : from.at("printed"))
    out.ranges.emplace(range.at(0).get<std::uint64_t>(), range.at(1).get<std::uint64_t>());
  const processed_lane::mark highest{out.ranges.empty() ? 0 : out.ranges.rbegin()->second,
                                     processed_lane::time_unknown};
  out.dropped = from.value("dropped", std::vector{highest});
  out.recent = from.value("recent", out.recent);
  return out;
}

} // namespace

bool history_file::contains(const public_key& lane, const processed_lane::mark& place, const link& message) const {
  const auto found = lanes_.find(lane);
  return found != lanes_.end() && found->second.contains(place, message);
}

bool history_file::apply(change what, const public_key& lane, const processed_lane::mark& place, const link& message) {
  if (what == change::reopen)
    return lanes_.contains(lane) && lanes_[lane].reopen(place, message);
  lanes_[lane].add(place, message, what == change::add_and_fill_gap);
  return true;
}

void history_file::record(change what, const public_key& lane, const processed_lane::mark& place, const link& message) {
  if (!apply(what, lane, place, message))
    return;
  unsaved_.push_back(static_cast<std::uint8_t>(what));
  append(unsaved_, lane.view());
  append_u64(unsaved_, place.first);
  append_u64(unsaved_, value(place.second));
  append(unsaved_, message.view());
  append_u64(unsaved_, history_check(bytes_view{unsaved_}.last(change_bytes)));
}

std::size_t history_file::replay(bytes_view changes) {
  std::size_t at = 0;
  for (; at + change_bytes + history_check_bytes <= changes.size(); at += change_bytes + history_check_bytes) {
    const auto one = changes.subspan(at, change_bytes);
    if (history_check(one) != read_u64(&changes[at + change_bytes]))
      break;
    const auto* const place = &one[1 + public_key::size];
    apply(change{one[0]}, public_key::from(one.subspan(1, public_key::size)).value(),
          {read_u64(place), wall_ms{read_u64(place + 8)}}, link::from(one.last(link::size)).value());
  }
  return at;
}

result<history_file::file_version> history_file::find_version() const {
  struct stat about {};
  if (::stat(snapshot_.c_str(), &about) != 0)
    return errno == ENOENT ? result<file_version>{} : fail_with_errno(snapshot_.string(), errno);
  return file_version{about.st_ino, static_cast<std::uint64_t>(about.st_size),
                      about.st_mtim.tv_sec * 1'000'000'000 + about.st_mtim.tv_nsec};
}

status history_file::refresh() {
  const auto version = find_version();
  if (!version || *version == file_version{})
    return version.transform([](const file_version&) {});
  return home::lock_briefly(snapshot_.parent_path()).and_then([&](const home::lock&) { return read_changes(); });
}

status history_file::read_snapshot() try {
  return read_file(snapshot_, 1 << 30).transform([&](const bytes& raw) {
    std::map<public_key, processed_lane> lanes;
    const auto all = parse_json(as_text(raw));
    for (const auto& [key, fields] : all.get_ref<const nlohmann::json::object_t&>())
      lanes[public_key::parse(key).value()] = parse_processed_lane(fields);
    lanes_ = std::move(lanes);
    snapshot_check_ = history_check(raw);
    journal_bytes_ = 0;
  });
} catch (const std::exception&) {
  return fail(ec::corrupt,
              snapshot_.string() + "; if you delete this read history, earlier messages may be delivered again");
}

status history_file::read_changes() {
  const auto version = find_version();
  if (!version || *version == file_version{})
    return version.transform([&](const file_version& none) { version_ = none; });
  std::error_code problem;
  const auto journal_size = std::filesystem::file_size(journal(), problem);
  if (problem && problem != std::errc::no_such_file_or_directory)
    return fail_with_errno(journal().string(), problem.value());
  if (*version == version_ && (problem ? 0 : journal_size) == journal_bytes_)
    return {};
  const auto changes = problem ? bytes{} : read_file(journal(), 2U << 30);
  return changes.and_then([&](const bytes&) { return read_snapshot(); }).transform([&] {
    version_ = *version;
    if (changes->size() >= history_check_bytes && read_u64(changes->data()) == snapshot_check_)
      journal_bytes_ = history_check_bytes + replay(bytes_view{*changes}.subspan(history_check_bytes));
    replay(unsaved_);
  });
}

std::string history_file::snapshot_text() const {
  std::string text = "{";
  for (const auto& [key, lane] : lanes_) {
    const nlohmann::json fields{
        {"newest", lane.newest.hex()}, {"printed", lane.ranges}, {"recent", lane.recent}, {"dropped", lane.dropped}};
    text.append(text.size() > 1 ? ",\"" : "\"").append(key.hex()).append("\":").append(fields.dump());
  }
  return std::move(text) + "}";
}

status history_file::merge_journal() {
  const auto text = snapshot_text();
  return write_file(snapshot_, as_bytes(text), true)
      .and_then([&] { return find_version(); })
      .transform([&](const file_version& written) {
        std::error_code ignored_when_read;
        std::filesystem::remove(journal(), ignored_when_read);
        version_ = written;
        snapshot_check_ = history_check(as_bytes(text));
        journal_bytes_ = 0;
      });
}

status history_file::append_to_journal() {
  const descriptor file{::open(journal().c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600)};
  // A crash may have left a part of a change at the end.
  bool is_good = file && ::ftruncate(file.get(), static_cast<off_t>(journal_bytes_)) == 0;
  auto added = journal_bytes_ == 0 ? to_bytes(big_endian(snapshot_check_)) : bytes{};
  append(added, unsaved_);
  for (bytes_view rest{added}; is_good && !rest.empty();) {
    const auto count = ::write(file.get(), rest.data(), rest.size());
    is_good = count > 0;
    rest = rest.subspan(is_good ? static_cast<std::size_t>(count) : 0);
  }
  if (!is_good || ::fdatasync(file.get()) != 0)
    return fail_with_errno(journal().string(), errno);
  const auto named = journal_bytes_ == 0 ? sync_directory(snapshot_.parent_path()) : status{};
  return named.transform([&] { journal_bytes_ += added.size(); });
}

status history_file::save() {
  constexpr std::uint64_t journal_bytes_min = 64 << 10;
  std::error_code problem;
  std::filesystem::create_directories(snapshot_.parent_path(), problem);
  if (problem)
    return fail_with_errno("cannot create " + snapshot_.parent_path().string(), problem.value());
  const auto held = home::lock_briefly(snapshot_.parent_path());
  if (auto current = held.and_then([&](const home::lock&) { return read_changes(); }); !current)
    return current;
  const bool merges =
      version_ == file_version{} || journal_bytes_ + unsaved_.size() > std::max(version_.size, journal_bytes_min);
  return (merges ? merge_journal() : append_to_journal()).transform([&] { unsaved_ = bytes{}; });
}

} // namespace signet::client_core
