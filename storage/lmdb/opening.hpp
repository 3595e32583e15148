#pragma once
// The steps of creating, locking and opening a data file. For this module only.

#include "messages/util/descriptor.hpp"
#include "storage/lmdb/calls.hpp"

#include <array>
#include <cerrno>
#include <climits>
#include <mutex>
#include <set>
#include <utility>

namespace signet::storage::lmdb {

namespace fs = std::filesystem;

/// What this process has open. LMDB's locks are POSIX record locks: to close a second descriptor of the same file would
/// drop those of the first, so a second open in one process is refused.
class opened_here {
public:
  opened_here() = default;
  opened_here(opened_here&& other) noexcept : path_{std::exchange(other.path_, {})} {}
  opened_here& operator=(opened_here&& other) noexcept {
    std::swap(path_, other.path_);
    return *this;
  }
  ~opened_here() {
    if (path_.empty())
      return;
    std::scoped_lock hold{guard()};
    paths().erase(path_);
  }
  /// Nothing when it is open already.
  static std::optional<opened_here> claim(const fs::path& directory) {
    std::error_code ignored;
    auto path = fs::canonical(directory, ignored);
    std::scoped_lock hold{guard()};
    if (path.empty() || !paths().insert(path).second)
      return std::nullopt;
    opened_here out;
    out.path_ = std::move(path);
    return out;
  }

private:
  static std::mutex& guard() {
    static std::mutex one;
    return one;
  }
  static std::set<fs::path>& paths() {
    static std::set<fs::path> all;
    return all;
  }
  fs::path path_;
};

inline constexpr unsigned open_flags =
    MDB_NOTLS; // says who owns a reader slot (the transaction); nothing about durability

struct env_closer {
  void operator()(MDB_env* env) const { mdb_env_close(env); }
};
using env_ptr = std::unique_ptr<MDB_env, env_closer>;

using handles = std::array<MDB_dbi, 256>;
/// Stored data: the handle of a table that a read-only store of an earlier release lacks. The table reads as empty.
inline constexpr MDB_dbi absent = UINT_MAX;

std::string system_error(const char* doing, const fs::path& path, int number = errno);
status sync_path(const fs::path& path);
/// Creates what is missing of `directory`, and makes each new name durable.
status make_durable_directories(const fs::path& directory);
/// The kernel drops this lock with the process, however it ends. It is not inherited across exec.
result<descriptor> lock_for_writing(const fs::path& directory);
result<env_ptr> open_env(const environment_options& options, const fs::path& path, unsigned flags, std::size_t tables);
/// Opens every table in one transaction; creates those that are missing when `create`.
status open_tables(MDB_env* env, std::span<const table_ref> tables, bool create, handles& out);
/// Returns nullopt if the rows are not encrypted.
result<std::optional<bytes>> find_mark(MDB_env* env);
status check_key(MDB_env* env, const environment_options& options);
/// Makes a complete, empty data file under another name, and then gives it its own. A crash before the rename leaves
/// nothing that looks like a store; hence a data file that is there but too short is damage, never a fresh store.
status create_data_file(const environment_options& options, std::span<const table_ref> tables, const fs::path& data);
/// With SIGNET_ENCRYPTED_STORES in the environment a test runs on encrypted rows, whatever it asks for.
void use_test_key(environment_options& options);
status check_tables(std::span<const table_ref> tables);

} // namespace signet::storage::lmdb
