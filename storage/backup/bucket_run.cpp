#include "storage/backup/bucket_run.hpp"

#include "storage/s3/object_writer.hpp"

#include <deque>

namespace signet::storage {
namespace {

/// Encrypts parts into one object.
class encrypted_upload {
public:
  encrypted_upload(s3::client& bucket, bucket_object what, std::uint64_t expected_bytes = 0)
      : object{std::move(what)}, writer_{bucket, object.name, expected_bytes} {}

  status add(backup_part_kind kind, bytes_view content) {
    const auto box = key_.encrypt(as_bytes(object.about_part(object.parts.size())), content, system_random());
    object.parts.push_back({kind, box.size(), {}});
    return writer_.write(box);
  }
  status finish() { return writer_.finish(); }

  bucket_object object;

private:
  data_key key_ = data_key::from_bytes(object.key);
  s3::object_writer writer_;
};

std::string marker_of(const std::string& run) { return std::string{marker_directory} + run; }

/// Without the permissions for versions, the object can still be hidden.
status purge_or_hide(s3::client& bucket, const std::string& name) {
  return bucket.purge(name) ? status{} : bucket.remove(name);
}

} // namespace

/// The last requests of a file, and the only request of a small one, are sent while the next files are read.
class bucket_run::sink final : public backup_sink {
public:
  sink(bucket_run& run, std::uint64_t log_bytes)
      : run_{run}, log_connection_{connect()}, log_{log_connection_, run.new_object({}), log_bytes} {
    constexpr std::size_t files_in_flight = 4;
    while (slots_.size() < files_in_flight)
      slots_.push_back({connect()});
  }
  ~sink() override { (void)wait_for_files(); }

  status add(backup_part_kind kind, bytes_view content) override {
    if (run_.bucket_.options().interrupted())
      return fail(ec::io, "interrupted");
    return (kind == backup_part_kind::files ? *file_ : log_).add(kind, content);
  }

  bool stores_files_separately() const override { return true; }

  status add_file(const digest& id, const std::function<result<bool>()>& add_parts) override {
    if (!run_.stored_files_.contains(id)) {
      const auto uploaded = upload_file(id, add_parts);
      file_.reset();
      if (!uploaded || !*uploaded)
        return uploaded.transform([](bool) {});
    }
    files_.insert(id);
    return {};
  }

  status finish(backup_manifest& manifest) override {
    if (auto finished = wait_for_files().and_then([&] { return log_.finish(); }); !finished)
      return finished;
    run_.uploaded_bytes_ += log_.object.size_bytes();
    bucket_contents contents{manifest, {log_.object}};
    for (const auto& id : files_)
      contents.objects.push_back(run_.stored_files_.at(id));
    // The order of file ids would reveal something about them.
    std::ranges::sort(contents.objects.begin() + 1, contents.objects.end(), {}, &bucket_object::name);
    contents.manifest.parts.clear();
    for (const auto& each : contents.objects)
      contents.manifest.parts.insert(contents.manifest.parts.end(), each.parts.begin(), each.parts.end());
    return run_.publish(contents).transform([&] { manifest = std::move(contents.manifest); });
  }

private:
  struct upload_slot {
    s3::client connection;
    std::future<result<bucket_object>> finished{};
  };

  s3::client connect() const { return run_.bucket_.another(run_.bucket_.options()); }

  result<bool> upload_file(const digest& id, const std::function<result<bool>()>& add_parts) {
    auto& slot = slots_[files_begun_++ % slots_.size()];
    const auto is_whole = wait_for(slot).and_then([&] {
      file_ = std::make_unique<encrypted_upload>(slot.connection, run_.new_object(id));
      return add_parts();
    });
    if (is_whole.value_or(false))
      slot.finished = std::async(std::launch::async, finish_file, std::move(file_));
    return is_whole;
  }

  static result<bucket_object> finish_file(std::unique_ptr<encrypted_upload> file) {
    return file->finish().transform([&] { return std::move(file->object); });
  }

  status wait_for(upload_slot& slot) {
    if (!slot.finished.valid())
      return {};
    return slot.finished.get().transform([&](const bucket_object& stored) {
      run_.uploaded_bytes_ += stored.size_bytes();
      run_.stored_files_.emplace(stored.file, stored);
    });
  }

  status wait_for_files() {
    for (auto& slot : slots_)
      if (auto stored = wait_for(slot); !stored)
        return stored;
    return {};
  }

  bucket_run& run_;
  s3::client log_connection_;
  encrypted_upload log_;
  std::deque<upload_slot> slots_;
  std::size_t files_begun_ = 0;
  std::unique_ptr<encrypted_upload> file_;
  std::set<digest> files_;
};

bucket_run::~bucket_run() {
  if (!deletes_marker_)
    return;
  auto briefly = s3::client_for_cleanup(bucket_);
  (void)purge_or_hide(url_.empty() || bucket_.options().interrupted() ? briefly : bucket_, marker_of(name_));
}

status bucket_run::begin(const s3::claimant& who) {
  anchor_ = who.self.anchor;
  return s3::acquire(bucket_, who)
      .and_then([&](const s3::owner_record& owner) {
        owner_ = owner;
        return list_entries(bucket_, series_);
      })
      .and_then([&](const std::vector<bucket_entry>& entries) {
        name_ = new_run_name(entries.empty() ? 1 : sequence_of(entries.back().run) + 1, system_clock().wall());
        if (!is_run_name(name_)) // no command would find its manifest
          return status{fail(ec::configuration,
                             bucket_.where().url_of(entries.back().name) +
                                 " has the highest possible sequence number; delete it, or choose another prefix")};
        deletes_marker_ = true;
        return bucket_.put(marker_of(name_), {}).and_then([&] { return read_previous(entries, who); });
      });
}

/// Manifests are fetched after the marker is written, so no cleanup deletes the objects that they name.
status bucket_run::read_previous(const std::vector<bucket_entry>& entries, const s3::claimant& who) {
  constexpr std::ptrdiff_t searched_max = 10; // backups without files, to find one with files
  const bool is_archive = series_ == bucket_series::archives;
  for (auto entry = entries.rbegin(); entry != entries.rend() && entry - entries.rbegin() < searched_max; ++entry) {
    const auto found = stored_manifest::fetch(bucket_, entry->name);
    if (!found && (is_archive || (found.error().code != ec::corrupt && found.error().code != ec::not_found)))
      return std::unexpected(found.error());
    if (found && found->header().epoch == owner_.epoch)
      if (auto continues = s3::check_anchor(bucket_, found->header().anchor, who); !continues)
        return continues;
    if (!found || (!is_archive && found->header().objects.size() == 1))
      continue;
    auto contents = found->decrypt(operator_key_);
    if (is_archive)
      return contents.transform([&](const bucket_contents& archive) { previous_archive_ = archive.manifest; });
    if (contents)
      return offer_for_reuse(std::move(contents->objects));
    reuse_failure_ = contents.error();
    break;
  }
  return {};
}

status bucket_run::offer_for_reuse(std::vector<bucket_object> objects) {
  return bucket_.list(std::string{data_directory}).transform([&](const std::vector<s3::listed_object>& present) {
    for (auto& each : objects) {
      const auto found = std::ranges::lower_bound(present, each.name, {}, &s3::listed_object::name);
      if (!each.file.is_zero() && found != present.end() && found->name == each.name &&
          found->size_bytes == each.size_bytes())
        stored_files_.emplace(each.file, std::move(each));
    }
  });
}

std::unique_ptr<backup_sink> bucket_run::open_sink(std::uint64_t log_bytes) {
  return std::make_unique<sink>(*this, log_bytes);
}

bucket_object bucket_run::new_object(const digest& file) {
  bucket_object out{std::string{data_directory} + name_ + "/" + std::to_string(objects_++), {}, file};
  system_random().fill(out.key);
  return out;
}

status bucket_run::check_not_fenced() {
  return s3::check_unchanged(bucket_, owner_).and_then([&] {
    const auto marker = bucket_.get(marker_of(name_), 0);
    if (!marker && marker.error().code == ec::not_found)
      return status{fail(ec::io, "the marker " + bucket_.where().url_of(marker_of(name_)) +
                                     " was deleted while this command ran; run it again")};
    return marker.transform([](const bytes&) {});
  });
}

/// Two archives with one sequence number would overlap.
status bucket_run::check_may_publish() {
  if (auto good = check_not_fenced(); !good || series_ != bucket_series::archives)
    return good;
  return list_entries(bucket_, series_).and_then([&](const std::vector<bucket_entry>& entries) {
    const auto is_rival = [&](const bucket_entry& each) {
      return each.run != name_ && sequence_of(each.run) >= sequence_of(name_);
    };
    return std::ranges::none_of(entries, is_rival)
               ? status{}
               : fail(ec::locked, "another archive was added to " + bucket_.where().url_of() + " meanwhile");
  });
}

status bucket_run::publish(bucket_contents& contents) {
  const auto key = data_key::generate(system_random());
  const auto lock = operator_key_.lock(key, system_random());
  if (auto ready = lock.and_then([&](const std::string&) { return check_may_publish(); }); !ready)
    return ready;
  contents.manifest.lock = *lock;
  const auto name = entry_of(series_, name_, contents.manifest.files_missing == 0).name;
  // A write that has failed may still arrive. The marker then stays, and protects the objects.
  const auto written = bucket_.put(name, encode_manifest(name, {*lock, owner_.epoch, anchor_}, contents, key));
  deletes_marker_ = written.has_value();
  const auto published = written.and_then([&] { return check_may_publish(); });
  if (published) {
    url_ = bucket_.where().url_of(name);
  } else if (written) {
    auto briefly = s3::client_for_cleanup(bucket_);
    (void)purge_or_hide(bucket_.options().interrupted() ? briefly : bucket_, name);
  }
  return published;
}

result<s3::owner_record> take_over_backups(s3::client& bucket, const s3::claimant& who, std::uint64_t known_epoch) {
  const auto owner = s3::take_over(bucket, who, known_epoch);
  const auto markers = owner.and_then([&](const auto&) { return bucket.list(std::string{marker_directory}); });
  if (!markers)
    return std::unexpected(markers.error());
  for (const auto& each : *markers)
    if (is_run_name(each.name.substr(marker_directory.size())))
      if (auto removed = purge_or_hide(bucket, each.name); !removed)
        return std::unexpected(removed.error());
  return owner;
}

} // namespace signet::storage
