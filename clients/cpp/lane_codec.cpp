#include "clients/cpp/lane_codec.hpp"

#include "messages/util/json_input.hpp"

#include <nlohmann/json.hpp>

namespace signet::client_core {
namespace {

constexpr std::string_view lane_magic = "signet lane 2\n";

/// Once the input has ended too early, every field is empty or zero.
class lane_fields {
public:
  explicit lane_fields(bytes_view raw) : rest_{raw} {}

  bytes_view take(std::size_t count) {
    is_good_ = is_good_ && count <= rest_.size();
    return is_good_ ? std::exchange(rest_, rest_.subspan(count)).first(count) : bytes_view{};
  }
  std::uint64_t number(std::size_t size_bytes = 8) {
    std::uint64_t out = 0;
    for (const auto byte : take(size_bytes))
      out = out << 8U | byte;
    return out;
  }
  bytes_view sized() { return take(number(4)); }
  link next_link() { return link::from(take(link::size)).value_or(link{}); }

  bool has_more() const { return is_good_ && !rest_.empty(); }
  bool is_complete() const { return is_good_ && rest_.empty(); }

private:
  bytes_view rest_;
  bool is_good_ = true;
};

void append_lane_field(bytes& out, bytes_view field) {
  append_u32(out, static_cast<std::uint32_t>(field.size()));
  append(out, field);
}

std::size_t stored_size_of(std::span<const lane_file::pending> messages) {
  constexpr std::size_t fixed_bytes = 56;
  std::size_t size = 0;
  for (const auto& each : messages)
    size += fixed_bytes + each.tag.size() + each.body.size();
  return size;
}

bool read_json_messages(const nlohmann::json& from, std::vector<lane_file::pending>& into) {
  for (const auto& each : from) {
    auto body = from_base64url(each.value("body", ""));
    const auto own = link::parse(each.value("link", ""));
    if (!body || !own)
      return false;
    into.push_back({lane_number{each.value("n", std::uint64_t{0})}, *own, std::move(*body),
                    log_index{each.value("index", std::uint64_t{0})}});
  }
  return true;
}

/// Stored data: the lanes of 0.4.0 and earlier are JSON.
std::optional<lane_file> decode_json_lane(std::string_view text) try {
  const auto parsed = parse_json(text);
  const auto tail_link = link::parse(parsed.value("link", ""));
  if (!tail_link)
    return std::nullopt;
  lane_file out;
  out.tail = {lane_number{parsed.value("n", std::uint64_t{0})}, *tail_link};
  const auto read = [&](const char* name, auto& into) {
    return read_json_messages(parsed.value(name, nlohmann::json::array()), into);
  };
  if (!read("waiting", out.waiting) || !read("taken", out.taken) || !read("refused", out.refused))
    return std::nullopt;
  return out;
} catch (const nlohmann::json::exception&) {
  return std::nullopt;
}

} // namespace

void append_lane_messages(bytes& out, std::span<const lane_file::pending> messages, bool is_sized) {
  const auto size = stored_size_of(messages);
  if (is_sized)
    append_u32(out, static_cast<std::uint32_t>(size));
  out.reserve(out.size() + size);
  for (const auto& each : messages) {
    append_u64(out, value(each.n));
    append_u64(out, value(each.index));
    append(out, each.link.view());
    append_lane_field(out, as_bytes(each.tag));
    append_lane_field(out, each.body);
  }
}

bool read_lane_messages(bytes_view raw, std::vector<lane_file::pending>& into) {
  lane_fields fields{raw};
  while (fields.has_more()) {
    auto& message = into.emplace_back();
    message.n = lane_number{fields.number()};
    message.index = log_index{fields.number()};
    message.link = fields.next_link();
    message.tag = as_text(fields.sized());
    message.body = to_bytes(fields.sized());
  }
  return fields.is_complete();
}

bytes encode_lane_file(const lane_file& lane) {
  auto out = to_bytes(as_bytes(lane_magic));
  append_u64(out, value(lane.tail.n));
  append(out, lane.tail.link.view());
  append_u32(out, static_cast<std::uint32_t>(lane.readers.size() * encryption_key::size));
  for (const auto& each : lane.readers)
    append(out, each.view());
  for (const auto* messages : {&lane.waiting, &lane.taken, &lane.refused})
    append_lane_messages(out, *messages, true);
  return out;
}

std::optional<lane_file> decode_lane_file(bytes_view raw) {
  if (!as_text(raw).starts_with(lane_magic))
    return decode_json_lane(as_text(raw));
  lane_fields fields{raw.subspan(lane_magic.size())};
  lane_file out;
  out.tail = {lane_number{fields.number()}, fields.next_link()};
  lane_fields readers{fields.sized()};
  while (readers.has_more())
    out.readers.push_back(encryption_key::from(readers.take(encryption_key::size)).value_or(encryption_key{}));
  for (auto* messages : {&out.waiting, &out.taken, &out.refused})
    if (!read_lane_messages(fields.sized(), *messages))
      return std::nullopt;
  if (!readers.is_complete() || !fields.is_complete())
    return std::nullopt;
  return out;
}

result<lane_file> read_lane_file(const std::filesystem::path& file) {
  constexpr std::size_t lane_file_bytes_max = 256 << 20;
  const auto raw = read_file(file, lane_file_bytes_max);
  if (!raw && raw.error().code == ec::not_found)
    return lane_file{};
  if (!raw)
    return std::unexpected(raw.error());
  auto lane = decode_lane_file(*raw);
  if (!lane)
    return fail(ec::corrupt, "cannot parse the outbox file " + file.string());
  return std::move(*lane);
}

} // namespace signet::client_core
