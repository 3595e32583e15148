#include "storage/backup/bucket_reader.hpp"

#include <future>

namespace signet::storage {
namespace {

/// Downloads the next part of the same kind while the caller works on one.
class part_downloads {
public:
  part_downloads(s3::client bucket, std::vector<bucket_object> objects)
      : bucket_{std::move(bucket)}, objects_{std::move(objects)} {
    for (const auto& object : objects_) {
      std::uint64_t offset = 0;
      for (std::size_t number = 0; number < object.parts.size(); offset += object.parts[number++].size_bytes)
        places_.push_back({&object, number, offset});
    }
  }

  result<bytes> read(std::size_t part) {
    auto box = ahead_.valid() ? ahead_.get() : result<bytes>{};
    if (ahead_part_ != part)
      box = download(part);
    ahead_part_.reset();
    if (box && part + 1 < places_.size() && places_[part + 1].part().kind == places_[part].part().kind) {
      ahead_part_ = part + 1;
      ahead_ = std::async(std::launch::async, [this, part] { return download(part + 1); });
    }
    return box.and_then([&](const bytes& found) { return decrypt(places_[part], found); });
  }

private:
  struct place {
    const bucket_object* object;
    std::size_t number;
    std::uint64_t offset;
    const backup_part& part() const { return object->parts[number]; }
  };

  result<bytes> download(std::size_t part) {
    const auto& at = places_.at(part);
    auto box = bucket_.get_range(at.object->name, at.offset, at.part().size_bytes);
    if (!box && box.error().code == ec::not_found)
      return fail(ec::corrupt, "the object " + bucket_.where().url_of(at.object->name) + " is missing");
    return box;
  }

  result<bytes> decrypt(const place& at, const bytes& box) const {
    bytes out(box.size() - std::min(box.size(), data_key::box_overhead));
    if (!data_key::from_bytes(at.object->key).decrypt(as_bytes(at.object->about_part(at.number)), box, out.data()))
      return fail(ec::corrupt, "the object " + bucket_.where().url_of(at.object->name) +
                                   " was modified. Delete it, so that the next backup does not refer to it");
    return out;
  }

  s3::client bucket_;
  std::vector<bucket_object> objects_;
  std::vector<place> places_;
  std::optional<std::size_t> ahead_part_;
  std::future<result<bytes>> ahead_; // last, because its destructor waits for the download
};

} // namespace

result<bucket_source> bucket_source::open(std::string_view url, const s3::variables& from) {
  const auto directory = url.substr(0, url.rfind('/')).rfind('/');
  auto named = directory > url.find("//") + 1 ? parse_entry(url.substr(directory + 1)) : std::nullopt;
  auto bucket = s3::client::open(named ? url.substr(0, directory + 1) : url, from);
  if (!bucket)
    return std::unexpected(bucket.error());
  return bucket_source{std::make_shared<s3::client>(std::move(*bucket)), std::move(named)};
}

result<std::vector<bucket_entry>> bucket_source::entries(bucket_series series) const {
  if (!named)
    return list_entries(*bucket, series);
  return named->name.starts_with(directory_of(series)) ? std::vector{*named} : std::vector<bucket_entry>{};
}

result<bucket_entry> bucket_source::choose_backup() const {
  if (named)
    return *named;
  return entries(bucket_series::backups).and_then([&](const std::vector<bucket_entry>& all) -> result<bucket_entry> {
    if (const auto newest = std::find_if(all.rbegin(), all.rend(), std::mem_fn(&bucket_entry::is_complete));
        newest != all.rend())
      return *newest;
    return fail_explained(
        ec::not_found,
        "cannot find a complete backup in " + bucket->where().url_of() +
            (all.empty() ? "" : "; the newest incomplete one is " + bucket->where().url_of(all.back().name)));
  });
}

result<backup_reader> bucket_source::read(const bucket_entry& entry, const operator_key& with) const {
  auto contents = stored_manifest::fetch(*bucket, entry.name).and_then([&](const stored_manifest& found) {
    return found.decrypt(with);
  });
  if (!contents)
    return std::unexpected(contents.error());
  auto parts = std::make_shared<part_downloads>(bucket->another(bucket->options()), std::move(contents->objects));
  return backup_reader::of_remote(std::move(contents->manifest),
                                  [parts](std::size_t part) { return parts->read(part); });
}

} // namespace signet::storage
