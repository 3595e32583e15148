#include "tools/cli/backup/bucket_upload.hpp"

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
                                   "--plaintext");
  auto bucket = storage::s3::client::open(url, storage::s3::process_variables(),
                                          {.interrupted = [] { return is_upload_interrupted.load(); }});
  auto who = bucket.and_then([&](const auto&) { return storage::claimant_of(how.data, how.encrypted_by); });
  if (!who)
    return std::unexpected(who.error());
  interrupt_upload_on_signals();
  return std::unique_ptr<bucket_upload>{new bucket_upload{std::move(*bucket), std::move(*who), series, how}};
}

status bucket_upload::check_owner() {
  return storage::s3::acquire(bucket_, who_).transform([](const auto&) {});
}

status bucket_upload::begin() {
  return run_.begin(who_).transform([&] {
    how_.open_sink = [this] {
      std::error_code failed;
      const auto store_bytes = std::filesystem::file_size(how_.data / "data.mdb", failed);
      return run_.open_sink(failed ? 0 : store_bytes);
    };
    if (const auto& why = run_.reuse_failure())
      std::cerr << "signet: warning: all files are uploaded again, because the previous backup cannot be read: "
                << harmless(why->context) << "\n";
  });
}

bucket_upload::cleanup bucket_upload::clean_up(wall_ms time) {
  cleanup out;
  if (const auto done = storage::clean_bucket(run_, time, out.expired); !done) {
    out.problem = done.error().context;
    std::cerr << "signet: warning: old backups and unused objects were not all deleted: " << harmless(out.problem)
              << "\n";
  }
  return out;
}

} // namespace signet::cli
