#include "clients/cpp/read_history.hpp"
#include "messages/util/json_input.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace signet::client_core {
namespace {
constexpr std::size_t file_bytes_max = 1 << 30, recent_links_max = 256;
constexpr wall_ms time_unknown{UINT64_MAX};

std::uint64_t fingerprint_of(const link& message) { return read_u64(message.raw.data()); }

bool covers(const read_history::mark& one, const read_history::mark& other) {
  return one.first >= other.first && one.second >= other.second;
}

/// Each restore can leave one more mark, for a while.
void add_mark(std::vector<read_history::mark>& marks, const read_history::mark& added) {
  constexpr std::size_t marks_max = 16;
  if (std::ranges::any_of(marks, [&](const read_history::mark& each) { return covers(each, added); }))
    return;
  std::erase_if(marks, [&](const read_history::mark& each) { return covers(added, each); });
  if (marks.size() == marks_max)
    marks.erase(marks.begin());
  marks.push_back(added);
}

/// What a bot sends to many is a lane of its own, of which a reader sees only some.
public_key lane_key_of(const delivered_message& message) {
  auto key = message.signer;
  if (message.header.recipient == to_many)
    std::ranges::reverse(key.raw);
  return key;
}

std::string file_prefix(const public_key& device) { return device.hex().substr(0, 16) + "-"; }

/// Existing files are kept.
status copy_histories(const std::filesystem::path& directory, const public_key& from, const public_key& to) {
  std::error_code none; // the directory exists once a message has been read
  const std::vector<std::filesystem::path> files(std::filesystem::directory_iterator{directory, none}, {});
  const auto prefix = file_prefix(from);
  for (const auto& file : files) {
    const auto name = file.filename().string();
    if (!name.starts_with(prefix) || !cluster_id::parse(name.substr(prefix.size())))
      continue;
    const auto copy = directory / (file_prefix(to) + name.substr(prefix.size()));
    if (std::filesystem::exists(copy, none))
      continue;
    const auto copied =
        read_file(file, file_bytes_max).and_then([&](const bytes& raw) { return write_file(copy, raw, true); });
    if (!copied)
      return copied;
  }
  return {};
}

} // namespace

status read_history::inherit(const home& where, const own_identity& reader) {
  return where.load_key(reader, key_purpose::sign).and_then([&](const signing_key& newest) {
    status copied;
    for (auto each = reader.versions.rbegin() + 1; copied && each != reader.versions.rend(); ++each)
      if (const auto earlier = where.load_key(reader, *each, key_purpose::sign))
        copied = copy_histories(reader.directory / "read", earlier->public_half(), newest.public_half());
    return copied;
  });
}

result<std::vector<inbox_entry>> open_entries(bytes_view raw) {
  auto items = open_delivery(raw);
  if (!items)
    return tl::make_unexpected(items.error());
  std::vector<inbox_entry> out;
  for (const auto& item : *items) {
    if (const auto* reference = std::get_if<delivered_reference>(&item)) {
      out.emplace_back(*reference);
      continue;
    }
    auto messages = verify_bundle(std::get<unverified_bundle>(item));
    if (!messages)
      return tl::make_unexpected(messages.error());
    std::move(messages->begin(), messages->end(), std::back_inserter(out));
  }
  return out;
}

result<read_history> read_history::begin(const permalink& reader, const std::filesystem::path& directory,
                                         const public_key& device, const cluster_id& cluster) {
  read_history out{reader, cluster, directory / "read" / (file_prefix(device) + cluster.hex())};
  const auto raw = read_file(out.file_, file_bytes_max);
  if (!raw && raw.error().code == ec::not_found)
    return out;
  if (!raw)
    return tl::make_unexpected(raw.error());
  try {
    const auto all = parse_json(as_text(*raw));
    for (const auto& [key, told] : all.get_ref<const nlohmann::json::object_t&>()) {
      auto& lane = out.processed_[public_key::parse(key).value()];
      lane.newest = link::parse(told.at("newest").get<std::string>()).value();
      for (const auto& range : told.at("printed"))
        lane.ranges.emplace(range.at(0).get<std::uint64_t>(), range.at(1).get<std::uint64_t>());
      // Older releases kept no times. The time of the next new message takes their place.
      lane.dropped = told.value(
          "dropped", std::vector<mark>{{lane.ranges.empty() ? 0 : lane.ranges.rbegin()->second, time_unknown}});
      lane.recent = told.value("recent", lane.recent);
    }
  } catch (const std::exception&) {
    return fail(ec::corrupt,
                out.file_.string() + "; if you delete this read history, earlier messages may be delivered again");
  }
  return out;
}

std::optional<std::string> read_history::follow(const inbox_entry& entry) {
  if (const auto* reference = std::get_if<delivered_reference>(&entry)) {
    left_out_.insert(reference->link);
    return std::nullopt;
  }
  const auto& message = std::get<delivered_message>(entry);
  const auto& header = message.header;
  const auto n = value(header.n);
  const auto at = "position " + to_string(message.position) + " holds a message ";
  if (header.recipient != who_ && header.recipient != to_many)
    return at + "that " + header.author.hex() + " wrote to " + header.recipient.hex() + ", not to you";
  if (header.cluster != cluster_)
    return at + "of another cluster, " + header.cluster.hex();
  const auto [last, is_first] = lanes_.try_emplace(lane_key_of(message), place{n, message.link});
  if (is_first)
    return std::nullopt;
  if (n <= last->second.n)
    return at + "that came before, number " + std::to_string(n) + " of " + header.author.hex();
  if (header.recipient != to_many && !(n == last->second.n + 1 && header.previous == last->second.link) &&
      !left_out_.contains(header.previous))
    return at + "with number " + std::to_string(n) + " of " + header.author.hex() + ", and what follows number " +
           std::to_string(last->second.n) + " is left out";
  last->second = {n, message.link};
  return std::nullopt;
}

bool read_history::was_processed(const delivered_message& message) const {
  const auto lane = processed_.find(lane_key_of(message));
  if (lane == processed_.end())
    return false;
  const auto& [ranges, newest, recent, dropped] = lane->second;
  const auto n = value(message.header.n);
  const auto fingerprint = fingerprint_of(message.link);
  if (std::ranges::any_of(recent, [&](const auto& each) { return each.first == fingerprint; }))
    return true;
  if (std::ranges::none_of(dropped, [&](const mark& each) { return covers(each, {n, message.header.time}); }))
    return false;
  const auto behind = ranges.upper_bound(n);
  if (behind == ranges.begin() || std::prev(behind)->second < n)
    return false;
  // An author whose home was restored from a backup may have used a number again.
  return n != ranges.rbegin()->second || message.link == newest;
}

void read_history::mark_processed(const delivered_message& message, bool is_in_order) {
  if (was_processed(message))
    return;
  auto& [ranges, newest, recent, dropped] = processed_[lane_key_of(message)];
  const auto n = value(message.header.n);
  for (auto& [number, time] : dropped)
    time = time == time_unknown ? message.header.time : time;
  recent.emplace_back(fingerprint_of(message.link), mark{n, message.header.time});
  for (; recent.size() > recent_links_max; recent.pop_front())
    add_mark(dropped, recent.front().second);
  if (ranges.empty() || n >= ranges.rbegin()->second)
    newest = message.link;
  if (message.header.recipient == to_many && is_in_order && !ranges.empty())
    ranges.rbegin()->second = std::max(ranges.rbegin()->second, n);
  auto at = ranges.upper_bound(n);
  if (at != ranges.begin() && std::prev(at)->second >= n - 1)
    --at;
  else
    at = ranges.emplace(n, n).first;
  at->second = std::max(at->second, n);
  if (const auto behind = std::next(at); behind != ranges.end() && behind->first == at->second + 1) {
    at->second = behind->second;
    ranges.erase(behind);
  }
}

status read_history::save() const {
  auto out = nlohmann::json::object();
  for (const auto& [key, lane] : processed_) {
    auto& told = out[key.hex()] = {{"newest", lane.newest.hex()},
                                   {"printed", nlohmann::json::array()},
                                   {"recent", lane.recent},
                                   {"dropped", lane.dropped}};
    for (const auto& [first, last] : lane.ranges)
      told["printed"].push_back({first, last});
  }
  std::error_code problem;
  std::filesystem::create_directories(file_.parent_path(), problem);
  return write_file(file_, as_bytes(out.dump()), true);
}

} // namespace signet::client_core
