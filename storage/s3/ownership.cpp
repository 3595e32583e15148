#include "storage/s3/ownership.hpp"

#include "messages/util/json_fields.hpp"
#include "messages/util/json_input.hpp"

#include <charconv>

namespace signet::storage::s3 {
namespace {

constexpr std::size_t epoch_digits = 10;

std::string name_of_epoch(std::uint64_t epoch) {
  const auto digits = std::to_string(epoch);
  return std::string{owner_directory} + std::string(epoch_digits - std::min(digits.size(), epoch_digits), '0') + digits;
}

result<claim> read_claim(client& bucket, const std::string& name) {
  constexpr std::size_t record_bytes_max = 4'096;
  return bucket.get(name, record_bytes_max).and_then([&](const bytes& text) {
    return decode_claim(as_text(text), bucket.where().url_of(name));
  });
}

/// Some servers store such a prefix under a normalised name, and then do not list its objects.
status check_unusual_prefix(client& bucket) {
  const auto path = "/" + bucket.where().prefix;
  if (path.find("//") == path.npos && path.find("/./") == path.npos && path.find("/../") == path.npos)
    return {};
  const std::string name = "probe/prefix";
  const auto listed = bucket.put(name, {}).and_then([&] { return bucket.list(name); });
  (void)bucket.remove(name);
  if (listed && !listed->empty())
    return {};
  return fail(ec::configuration, "cannot use " + bucket.where().url_of() +
                                     " on this server; remove the doubled slash or the dots from the location" +
                                     (listed ? "" : " (" + listed.error().context + ")"));
}

/// If the server ignores the condition of the write, two claimants can pass. The earlier one then fails
/// check_unchanged().
result<owner_record> add_epoch(client& bucket, std::uint64_t epoch, const claimant& who) {
  if (const auto usable = check_unusual_prefix(bucket); !usable)
    return std::unexpected(usable.error());
  if (auto put = bucket.put_new(name_of_epoch(epoch), as_bytes(encode_claim(who.self)));
      !put && put.error().code != ec::already_exists)
    return std::unexpected(put.error());
  return read_claim(bucket, name_of_epoch(epoch)).and_then([&](const claim& winner) {
    const owner_record found{epoch, winner};
    return check_owner(bucket, found, who).transform([&] { return found; });
  });
}

std::unexpected<error> of_another_cluster(const client& bucket) {
  return fail(ec::configuration, bucket.where().url_of() + " belongs to another cluster; choose another prefix");
}

std::string takeover_advice(const client& bucket) {
  return "Never take over from a trial restore, because that stops the live cluster's uploads and backups. Only if "
         "this cluster replaces the owner for good, run: signet bucket take-over " +
         bucket.where().url_of() + " --data DATA. Otherwise choose another prefix";
}

} // namespace

std::string encode_claim(const claim& what) {
  const json_fields::json record{{"format", 1},
                                 {"cluster", what.cluster.hex()},
                                 {"lineage", what.lineage.hex()},
                                 {"index", value(what.anchor.index)},
                                 {"record", what.anchor.record.hex()}};
  return record.dump();
}

result<claim> decode_claim(std::string_view text, const std::string& url) try {
  const auto from = parse_json<json_fields::json>(text);
  if (json_fields::number(from, "format") != 1)
    return fail(ec::wrong_format, url + " was written by a newer version of signet");
  claim out;
  json_fields::read(from, "cluster", out.cluster);
  json_fields::read(from, "lineage", out.lineage);
  json_fields::read(from, "record", out.anchor.record);
  out.anchor.index = log_index{json_fields::number(from, "index")};
  return out;
} catch (const json_fields::wrong_field&) {
  return fail(ec::corrupt, "the owner record " + url +
                               " is damaged; delete it, and run signet bucket take-over on the live cluster");
}

result<std::optional<owner_record>> read_owner(client& bucket) {
  const auto records = bucket.list(std::string{owner_directory});
  if (!records)
    return std::unexpected(records.error());
  std::uint64_t newest = 0;
  for (const auto& each : *records) {
    std::uint64_t epoch = 0;
    std::from_chars(each.name.data() + owner_directory.size(), each.name.data() + each.name.size(), epoch);
    if (each.name == name_of_epoch(epoch))
      newest = std::max(newest, epoch);
  }
  if (newest == 0)
    return std::nullopt;
  return read_claim(bucket, name_of_epoch(newest)).transform([&](const claim& owner) {
    return std::optional{owner_record{newest, owner}};
  });
}

status check_anchor(const client& bucket, const log_anchor& anchor, const claimant& who) {
  if (who.has_record(anchor))
    return {};
  return fail(ec::configuration, bucket.where().url_of() + " was written from a log whose record " +
                                     to_string(anchor.index) +
                                     " this node does not have: the node is behind, or belongs to a copy of the "
                                     "cluster. " +
                                     takeover_advice(bucket));
}

status check_owner(const client& bucket, const owner_record& found, const claimant& who) {
  if (found.owner.cluster != who.self.cluster)
    return of_another_cluster(bucket);
  if (found.owner.lineage != who.self.lineage)
    return fail(ec::configuration, bucket.where().url_of() +
                                       " is owned by another copy of this cluster: one of them was restored from a "
                                       "backup. " +
                                       takeover_advice(bucket));
  return check_anchor(bucket, found.owner.anchor, who);
}

result<owner_record> acquire(client& bucket, const claimant& who) {
  return read_owner(bucket).and_then([&](const std::optional<owner_record>& found) {
    return found ? check_owner(bucket, *found, who).transform([&] { return *found; }) : add_epoch(bucket, 1, who);
  });
}

result<owner_record> take_over(client& bucket, const claimant& who, std::uint64_t known_epoch) {
  return read_owner(bucket).and_then([&](const std::optional<owner_record>& found) -> result<owner_record> {
    if (found && found->owner.cluster != who.self.cluster)
      return of_another_cluster(bucket);
    return add_epoch(bucket, std::max(found ? found->epoch : 0, known_epoch) + 1, who);
  });
}

status check_unchanged(client& bucket, const owner_record& acquired) {
  return read_owner(bucket).and_then([&](const std::optional<owner_record>& found) {
    return found == acquired
               ? status{}
               : fail(ec::configuration, bucket.where().url_of() + " was taken over while this command ran");
  });
}

} // namespace signet::storage::s3
