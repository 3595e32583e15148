#include "storage/file_bucket/prefix_owner.hpp"

#include "messages/seams.hpp"

#include <charconv>

namespace signet::storage {
namespace {

struct head_mark {
  std::uint64_t epoch = 0;
  s3::log_anchor anchor;

  /// Of all objects with this mark.
  std::string prefix() const {
    return std::string{heads_directory} + std::to_string(epoch) + "-" + to_string(anchor.index) + "-" +
           anchor.record.hex() + ".";
  }
  /// Overwriting an object instead would pile up versions of it.
  std::string new_name() const { return prefix() + random_id<digest>(system_random()).hex().substr(0, 16); }
};

std::optional<head_mark> parse_head_mark(const std::string& name) {
  const auto number_at = [&](std::size_t at) {
    std::uint64_t number = 0;
    std::from_chars(name.data() + at, name.data() + name.size(), number);
    return number;
  };
  const auto record = digest::parse(name.substr(name.rfind('-') + 1, 2 * digest::size));
  const head_mark out{number_at(heads_directory.size()),
                      {log_index{number_at(name.find('-') + 1)}, record.value_or(digest{})}};
  return name.starts_with(out.prefix()) ? std::optional{out} : std::nullopt;
}

error as_not_owner(const error& why) { return {ec::not_authorized, why.context}; }

status check_heads(s3::client& bucket, const s3::claimant& who, std::uint64_t epoch, head_marking marking) {
  const auto listed = bucket.list(std::string{heads_directory});
  if (!listed)
    return std::unexpected(listed.error());
  std::vector<std::string> older;
  bool has_advanced = true;
  for (const auto& each : *listed) {
    const auto mark = parse_head_mark(each.name);
    if (!mark || mark->epoch > epoch)
      continue;
    if (auto ours = mark->epoch == epoch ? s3::check_anchor(bucket, mark->anchor, who) : status{}; !ours)
      return ours.transform_error(as_not_owner);
    if (mark->epoch < epoch || mark->anchor.index <= who.self.anchor.index)
      older.push_back(each.name);
    if (mark->epoch == epoch && mark->anchor.index >= who.self.anchor.index)
      has_advanced = false;
  }
  if (marking == head_marking::never || (marking == head_marking::if_advanced && !has_advanced))
    return {};
  return bucket.put(head_mark{epoch, who.self.anchor}.new_name(), {}).transform([&] {
    for (const auto& name : older)
      if (!bucket.purge(name))
        (void)bucket.remove(name); // under Object Lock, it can still be hidden
  });
}

} // namespace

result<std::uint64_t> confirm_ownership(s3::client& bucket, const s3::claimant& who, const ownership_request& asked) {
  const auto found = s3::read_owner(bucket);
  if (!found)
    return std::unexpected(found.error());
  const auto epoch = *found ? (*found)->epoch : 0;
  if (epoch < asked.known_epoch)
    return fail(ec::configuration, bucket.where().url_of() + " lacks the owner record of epoch " +
                                       std::to_string(asked.known_epoch) +
                                       "; check s3.endpoint. If the bucket was emptied, run signet bucket take-over");
  if (!*found)
    return asked.may_acquire
               ? s3::acquire(bucket, who).transform([](const s3::owner_record& owner) { return owner.epoch; })
               : result<std::uint64_t>{0};
  return s3::check_owner(bucket, **found, who)
      .transform_error(as_not_owner)
      .and_then([&] { return check_heads(bucket, who, epoch, asked.marking); })
      .transform([&] { return epoch; });
}

} // namespace signet::storage
