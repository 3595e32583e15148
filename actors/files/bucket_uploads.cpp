#include "actors/files/bucket_uploads.hpp"

#include "storage/file_bucket/object_format.hpp"
#include "storage/views/files.hpp"

namespace signet {
namespace {

/// A multipart upload holds 16 MiB of memory.
constexpr std::size_t uploads_max = 16, multipart_uploads_max = 2;
constexpr std::uint64_t upload_retry_ms = 250, head_marks_apart_ms = 1'000;

bool is_multipart(const storage::file_row& file) { return file.name.size_bytes > storage::small_object_bytes_max; }

} // namespace

void bucket_uploads::request(const storage::file_row& file, bool is_for_client) {
  const auto id = file.name.id();
  const std::size_t share = is_for_client ? 1 : 2;
  const auto multipart = static_cast<std::size_t>(
      std::ranges::count_if(uploads_, [](const auto& each) { return is_multipart(each.second.file); }));
  if (!link_.is_ready() || now() < resume_at_ || uploads_.contains(id) || uploads_.size() >= uploads_max / share ||
      (is_multipart(file) && multipart >= multipart_uploads_max / share))
    return;
  const auto& setting = link_.setting();
  auto& started = uploads_.emplace(id, upload{file, setting.location}).first->second;
  const auto secret = random_id<digest>(system_random());
  link_.propose({.what = file_bucket_change::kind::begun,
                 .setting = setting.changed,
                 .epoch = setting.epoch,
                 .file = id,
                 .secret = secret,
                 .name = random_id<digest>(system_random())},
                [this, &started, id, secret](ec code) { code == ec::ok ? write(started, secret) : finish(id, false); });
}

void bucket_uploads::write(upload& what, const digest& secret) {
  const auto id = what.file.name.id();
  const auto objects = storage::objects_of_file(service_.ports().disk.read(), id);
  const auto own = std::ranges::find(objects, secret, &storage::file_object::secret);
  if (own == objects.end())
    return finish(id, false);
  what.object = *own;
  const auto marking = mark_at_ <= now() ? storage::head_marking::if_advanced : storage::head_marking::never;
  if (marking != storage::head_marking::never)
    mark_at_ = now() + head_marks_apart_ms;
  workers_.run(
      bucket_queue::uploads, what.location,
      [this, file = what.file, object = what.object, marking](storage::s3::client& bucket) {
        return link_.confirm(bucket, object.row.epoch, marking).and_then([&] {
          auto files = files_.for_another_thread();
          storage::copy_check contents{files, file};
          return storage::write_object(bucket, object, contents);
        });
      },
      [this, &what](const status& written) { written ? confirm(what) : take_failure(what, written.error()); });
}

void bucket_uploads::confirm(upload& what) {
  witnesses_.confirm(storage::name_of(what.object), [this, &what](const status& found) {
    if (found)
      return record(what);
    if (found.error().code == ec::configuration)
      link_.report_other_bucket(found.error());
    delete_object(what); // the leader may not be able to
    take_failure(what, found.error());
  });
}

void bucket_uploads::delete_object(const upload& what) {
  workers_.run(
      bucket_queue::uploads, what.location,
      [object = what.object](auto& bucket) { return storage::delete_object(bucket, object); }, [](const status&) {});
}

void bucket_uploads::take_failure(const upload& what, const error& why) {
  const auto& key = what.object.key;
  link_.propose({.what = file_bucket_change::kind::abandoned, .file = key.file, .object = key.begun}, [](ec) {});
  if (why.code != ec::wrong_hash)
    link_.report_failure(why, true);
  else if (const auto file = storage::find_file(service_.ports().disk.read(), key.file); file && files_.has(key.file))
    service_.repair(*file, why.context);
  finish(key.file, false);
}

void bucket_uploads::record(upload& what) {
  what.record_at.reset();
  link_.propose({.what = file_bucket_change::kind::stored,
                 .file = what.object.key.file,
                 .object = what.object.key.begun,
                 .life_s = service_.rules().unnamed_s},
                [this, &what](ec code) {
                  const bool is_garbage = code == ec::not_found || code == ec::version_conflict;
                  if (code != ec::ok && !is_garbage) {
                    what.record_at = now() + upload_retry_ms;
                    return;
                  }
                  if (is_garbage) // the leader may have deleted its row before the object existed
                    delete_object(what);
                  finish(what.object.key.file, code == ec::ok);
                });
}

void bucket_uploads::finish(digest id, bool has_succeeded) {
  uploads_.erase(id);
  if (!has_succeeded)
    resume_at_ = now() + upload_retry_ms;
  service_.wake(id);
}

void bucket_uploads::step() {
  witnesses_.step();
  for (auto& [id, each] : uploads_)
    if (each.record_at && *each.record_at <= now())
      record(each);
}

} // namespace signet
