#include "tools/cli/bucket_upload.hpp"

#include "storage/backup/bucket_claim.hpp"
#include "storage/backup/bucket_cleanup.hpp"
#include "tools/cli/output.hpp"

#include <atomic>
#include <csignal>
#include <iostream>

namespace signet::cli {
namespace {

std::atomic<bool> is_upload_interrupted{false};

/// A second signal ends the process at once.
void interrupt_upload_on_signals() {
  struct sigaction action {};
  action.sa_handler = [](int) { is_upload_interrupted = true; };
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  for (const int signal : {SIGINT, SIGTERM})
    ::sigaction(signal, &action, nullptr);
}

} // namespace

result<std::unique_ptr<bucket_upload>> bucket_upload::open(const std::string& url, storage::bucket_series series,
                                                           storage::backup_options& how) {
  if (how.locked_with == nullptr)
    return fail(ec::configuration, "everything in a bucket is encrypted; give --passphrase-file FILE, and do not give "
                                   "--plaintext (--clear)");
  auto bucket = storage::s3::client::open(url, storage::s3::process_variables(),
                                          {.interrupted = [] { return is_upload_interrupted.load(); }});
  auto who = bucket.and_then([&](const auto&) { return storage::claimant_of(how.data, how.encrypted_by); });
  if (!who)
    return tl::make_unexpected(who.error());
  interrupt_upload_on_signals();
  return std::unique_ptr<bucket_upload>{new bucket_upload{std::move(*bucket), std::move(*who), series, how}};
}

result<std::uint64_t> bucket_upload::seconds_until_due(std::uint64_t interval_s) {
  // Backups of another owner must not make this cluster look backed up.
  const auto entries = storage::s3::acquire(bucket_, who_).and_then([&](const auto&) {
    return storage::list_entries(bucket_, storage::bucket_series::backups);
  });
  return entries.map([&](const std::vector<storage::bucket_entry>& all) -> std::uint64_t {
    const auto newest = std::find_if(all.rbegin(), all.rend(), std::mem_fn(&storage::bucket_entry::is_complete));
    if (newest == all.rend())
      return 0;
    // The age of a backup from the future wraps around, so a new one is due.
    const auto age_s = (value(system_clock().wall()) - value(storage::start_of(newest->run))) / 1'000;
    return interval_s - std::min(interval_s, age_s);
  });
}

status bucket_upload::begin() {
  return run_.begin(who_).map([&] {
    how_.open_sink = [this] { return run_.open_sink(); };
    if (const auto& why = run_.reuse_failure())
      std::cerr << "signet: warning: all files are uploaded again, because the previous backup cannot be read: "
                << harmless(why->context) << "\n";
  });
}

bucket_upload::cleanup bucket_upload::clean_up(wall_ms time) {
  cleanup out;
  if (const auto done = storage::clean_bucket(run_, time, out.deleted); !done) {
    out.problem = done.error().context;
    std::cerr << "signet: warning: old backups and unused objects were not all deleted: " << harmless(out.problem)
              << "\n";
  }
  return out;
}

} // namespace signet::cli
