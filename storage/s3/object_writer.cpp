#include "storage/s3/object_writer.hpp"

namespace signet::storage::s3 {

std::size_t part_bytes_for(std::uint64_t expected_bytes) {
  // S3 allows 10,000 parts, so the object may become more than twice as large as expected.
  return std::max<std::size_t>(8 << 20, expected_bytes / 4'000);
}

client client_for_cleanup(const client& failed) {
  return failed.another({.attempts = 1, .stall_timeout = std::chrono::seconds{2}});
}

object_writer::~object_writer() {
  (void)wait_for_part();
  if (!upload_.id.empty())
    (void)client_for_cleanup(bucket_).abort_upload(upload_);
}

status object_writer::write(bytes_view content) {
  size_bytes_ += content.size();
  while (!content.empty()) {
    const auto size = std::min(content.size(), part_bytes_ - filling_.size());
    append(filling_, content.first(size));
    content = content.subspan(size);
    if (auto sent = content.empty() ? status{} : send_part(); !sent)
      return sent;
  }
  return {};
}

status object_writer::wait_for_part() {
  return sent_.valid() ? sent_.get().transform([&](const std::string& etag) { etags_.push_back(etag); }) : status{};
}

status object_writer::send_part() {
  const auto ready = upload_.id.empty()
                         ? bucket_.begin_upload(upload_.name).transform([&](const std::string& id) { upload_.id = id; })
                         : wait_for_part();
  return ready.transform([&] {
    sending_.swap(filling_);
    filling_.clear();
    filling_.reserve(sending_.size());
    sent_ =
        std::async(std::launch::async, [this] { return bucket_.upload_part(upload_, etags_.size() + 1, sending_); });
  });
}

status object_writer::finish() {
  if (upload_.id.empty())
    return bucket_.put(upload_.name, filling_);
  return send_part()
      .and_then([&] { return wait_for_part(); })
      .and_then([&] { return bucket_.complete_upload(upload_, etags_, size_bytes_); })
      .transform([&] { upload_.id.clear(); });
}

} // namespace signet::storage::s3
