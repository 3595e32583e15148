#include "clients/cpp/read_history.hpp"

#include "messages/util/hooks.hpp"

#include <algorithm>

namespace signet::client_core {
namespace {

processed_lane::mark mark_of(const delivered_message& message) {
  return {value(message.header.n), message.header.time};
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
    history_file original{file};
    const auto copied = original.refresh().and_then([&] { return original.write_snapshot(copy); });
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
    return std::unexpected(items.error());
  std::vector<inbox_entry> out;
  for (const auto& item : *items) {
    if (const auto* reference = std::get_if<delivered_reference>(&item)) {
      out.emplace_back(*reference);
      continue;
    }
    auto messages = verify_bundle(std::get<unverified_bundle>(item));
    if (!messages)
      return std::unexpected(messages.error());
    std::move(messages->begin(), messages->end(), std::back_inserter(out));
  }
  return out;
}

result<read_history> read_history::begin(const permalink& reader, const std::filesystem::path& directory,
                                         const public_key& device, const cluster_id& cluster,
                                         const read_history* earlier) {
  const auto path = directory / "read" / (file_prefix(device) + cluster.hex());
  const auto file = earlier && earlier->file_->path() == path ? earlier->file_ : std::make_shared<history_file>(path);
  return file->refresh().transform([&] { return read_history{reader, cluster, file}; });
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
  if (!SIGNET_BUG("REUSED_NUMBER_COUNTS_AS_READ"))
    file_->record(history_file::change::reopen, lane_key_of(message), mark_of(message), message.link);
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
  return file_->contains(lane_key_of(message), mark_of(message), message.link);
}

void read_history::mark_processed(const delivered_message& message, bool is_in_order) {
  using enum history_file::change;
  const auto what = message.header.recipient == to_many && is_in_order ? add_and_fill_gap : add;
  file_->record(what, lane_key_of(message), mark_of(message), message.link);
}

} // namespace signet::client_core
