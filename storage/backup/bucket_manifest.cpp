#include "storage/backup/bucket_manifest.hpp"

#include "messages/envelope/labels.hpp"
#include "messages/util/json_fields.hpp"
#include "messages/util/json_input.hpp"

#include <ctime>

namespace signet::storage {
namespace {

constexpr std::string_view bucket_magic = "signet-bucket-1\n";
/// 9 stands for a decimal digit, and f for a hexadecimal one.
constexpr std::string_view run_pattern = "99999999-99999999T999999Z-ffffffffffffffff";
constexpr std::size_t sequence_digits = 8, object_row_bytes = data_key::size + digest::size + 4;

bucket_header header_of(std::string_view text) {
  const auto from = parse_json<json_fields::json>(text);
  bucket_header out{std::string{json_fields::text(from, "lock")},
                    json_fields::number(from, "epoch"),
                    {log_index{json_fields::number(from, "index")}, {}}};
  json_fields::read(from, "record", out.anchor.record);
  for (const auto& each : json_fields::get(from, "objects"))
    out.objects.emplace_back(json_fields::text_of(each, "objects"));
  out.scope = scope_in(from);
  return out;
}

/// Splits `rest` behind a field with a 32-bit length.
std::optional<bytes_view> take_field(bytes_view& rest) {
  if (rest.size() < 4 || rest.size() - 4 < read_u32(rest.data()))
    return std::nullopt;
  const auto field = rest.subspan(4, read_u32(rest.data()));
  rest = rest.subspan(4 + field.size());
  return field;
}

void append_sized(bytes& out, std::string_view text) {
  append_u32(out, static_cast<std::uint32_t>(text.size()));
  append(out, as_bytes(text));
}

std::optional<std::vector<bucket_object>> objects_of(bytes_view rows, const std::vector<std::string>& names,
                                                     std::span<const backup_part> parts) {
  if (rows.size() != names.size() * object_row_bytes)
    return std::nullopt;
  std::vector<bucket_object> out;
  for (const auto& name : names) {
    const auto count = read_u32(&rows[data_key::size + digest::size]);
    if (count > parts.size())
      return std::nullopt;
    auto& object = out.emplace_back(bucket_object{name});
    std::ranges::copy(rows.first(data_key::size), object.key.begin());
    object.file = *digest::from(rows.subspan(data_key::size, digest::size));
    object.parts.assign(parts.begin(), parts.begin() + count);
    parts = parts.subspan(count);
    rows = rows.subspan(object_row_bytes);
  }
  return parts.empty() ? std::optional{std::move(out)} : std::nullopt;
}

} // namespace

std::string new_run_name(std::uint64_t sequence, wall_ms start) {
  std::array<std::uint8_t, 8> unique{};
  system_random().fill(unique);
  const auto digits = std::to_string(sequence);
  return std::string(sequence_digits - std::min(digits.size(), sequence_digits), '0') + digits + "-" +
         s3::compact_time(start) + "-" + to_hex(unique);
}

bool is_run_name(std::string_view text) {
  return std::ranges::equal(text, run_pattern, [](unsigned char c, char form) {
    return form == '9' ? std::isdigit(c) != 0 : form == 'f' ? std::isxdigit(c) != 0 : c == form;
  });
}

std::uint64_t sequence_of(std::string_view run) { return std::stoull(std::string{run.substr(0, sequence_digits)}); }

wall_ms start_of(std::string_view run) {
  std::tm parts{};
  ::strptime(std::string{run.substr(sequence_digits + 1)}.c_str(), "%Y%m%dT%H%M%S", &parts);
  return wall_ms{static_cast<std::uint64_t>(std::max<std::time_t>(::timegm(&parts), 0)) * 1'000};
}

std::string directory_of(bucket_series series) { return series == bucket_series::backups ? "backups/" : "archives/"; }

bucket_entry entry_of(bucket_series series, const std::string& run, bool is_complete) {
  const auto* ending = series == bucket_series::archives ? ".archive" : is_complete ? ".backup" : "-incomplete.backup";
  return {directory_of(series) + run + ending, run, is_complete};
}

std::optional<bucket_entry> parse_entry(std::string_view name) {
  const std::string run{name.substr(name.find('/') + 1, run_pattern.size())};
  for (const auto& each : {entry_of(bucket_series::backups, run, true), entry_of(bucket_series::backups, run, false),
                           entry_of(bucket_series::archives, run, true)})
    if (each.name == name && is_run_name(run))
      return each;
  return std::nullopt;
}

result<std::vector<bucket_entry>> list_entries(s3::client& bucket, bucket_series series) {
  return bucket.list(directory_of(series)).transform([](const std::vector<s3::listed_object>& found) {
    std::vector<bucket_entry> out;
    for (const auto& each : found)
      if (auto entry = parse_entry(each.name))
        out.push_back(std::move(*entry));
    return out;
  });
}

std::uint64_t bucket_object::size_bytes() const {
  std::uint64_t out = 0;
  for (const auto& each : parts)
    out += each.size_bytes;
  return out;
}

bytes encode_manifest(const std::string& name, bucket_header header, const bucket_contents& contents,
                      const data_key& key) {
  bytes secret;
  append_sized(secret, to_text(contents.manifest));
  for (const auto& each : contents.objects) {
    header.objects.push_back(each.name);
    append(secret, each.key);
    append(secret, each.file.view());
    append_u32(secret, static_cast<std::uint32_t>(each.parts.size()));
  }
  json_fields::json fields{{"lock", header.lock},
                           {"epoch", header.epoch},
                           {"index", value(header.anchor.index)},
                           {"record", header.anchor.record.hex()},
                           {"objects", header.objects}};
  if (const auto& scope = contents.manifest.stated_scope)
    fields["scope"] = scope->names();
  const auto text = fields.dump();
  auto out = to_bytes(as_bytes(bucket_magic));
  append_sized(out, text);
  append(out, key.encrypt(as_bytes(name + text), secret, system_random()));
  append(out, hash(label::backup, out).view());
  return out;
}

result<stored_manifest> stored_manifest::fetch(s3::client& bucket, const std::string& name,
                                               const std::string& version) {
  constexpr std::size_t stored_bytes_max = std::size_t{2} << 30;
  return bucket.get(name, stored_bytes_max, version).and_then([&](const bytes& whole) {
    return decode(whole, name, bucket.where().url_of(name));
  });
}

result<stored_manifest> stored_manifest::decode(bytes_view whole, const std::string& name, std::string url) {
  stored_manifest out;
  out.url_ = std::move(url);
  const auto damaged = fail(ec::corrupt, "the manifest " + out.url_ + " is truncated or modified");
  if (whole.size() < bucket_magic.size() + digest::size)
    return damaged;
  auto rest = whole.first(whole.size() - digest::size);
  if (hash(label::backup, rest) != digest::from(whole.last(digest::size)))
    return damaged;
  if (!as_text(rest).starts_with(bucket_magic))
    return fail(ec::wrong_format, out.url_ + " was written by a newer version of signet");
  rest = rest.subspan(bucket_magic.size());
  const auto text = take_field(rest).value_or(bytes_view{});
  try {
    out.header_ = header_of(as_text(text));
  } catch (const json_fields::wrong_field&) {
    return damaged;
  }
  out.about_ = to_bytes(as_bytes(name));
  append(out.about_, text);
  out.box_ = to_bytes(rest);
  return out;
}

backup_scope stored_manifest::scope(const operator_key& with, const backup_scope& otherwise) const {
  if (header_.scope)
    return *header_.scope;
  return decrypt(with)
      .transform([](const bucket_contents& found) { return found.manifest.scope(); })
      .value_or(otherwise);
}

result<bucket_contents> stored_manifest::decrypt(const operator_key& with) const {
  const auto key = with.unlock(header_.lock);
  if (!key)
    return fail(key.error(), url_ + ": " + key.error().context);
  const auto modified = fail(ec::corrupt, "the manifest " + url_ + " was modified or renamed");
  bytes secret(box_.size() - std::min(box_.size(), data_key::box_overhead));
  bytes_view rest = secret;
  const auto text = key->decrypt(about_, box_, secret.data()) ? take_field(rest) : std::nullopt;
  if (!text)
    return modified;
  auto manifest = read_backup_manifest(as_text(*text));
  if (!manifest)
    return fail(manifest.error(), url_ + ": " + manifest.error().context);
  auto objects = objects_of(rest, header_.objects, manifest->parts);
  if (!objects)
    return modified;
  return bucket_contents{std::move(*manifest), std::move(*objects)};
}

} // namespace signet::storage
