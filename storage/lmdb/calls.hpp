#pragma once
// LMDB's values and return codes in our terms. For this room alone.
#include "storage/lmdb/environment.hpp"

#include <lmdb.h>
#include <sys/resource.h>

namespace signet::storage {

inline rlim_t rlimit_of_files() {
  rlimit found{};
  ::getrlimit(RLIMIT_FSIZE, &found);
  return found.rlim_cur;
}

inline ec code_of(int rc) {
  switch (rc) {
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_CURSOR_FULL: // pages that lead back to themselves
    case MDB_PAGE_FULL:
    case MDB_BAD_TXN:
    case MDB_INVALID:
    case MDB_VERSION_MISMATCH:
    case MDB_INCOMPATIBLE: return ec::corrupt;
    case EFBIG: // unless a limit says so, a page number that lies beyond any file
      return rlimit_of_files() == RLIM_INFINITY ? ec::corrupt : ec::io;
    case MDB_MAP_FULL: return ec::disk_full;
    case MDB_BAD_VALSIZE: return ec::too_large;
    default: return ec::io;
  }
}

inline std::string sentence(int rc, std::string_view doing) {
  std::string out{doing};
  out.append(": ").append(mdb_strerror(rc));
  if (rc == MDB_MAP_FULL)
    out += ". The data file has reached the size of its map. Nothing committed is lost. Next: raise storage.map_bytes "
           "in cluster.conf, "
           "check that the disk has free space, and start the node again";
  else if (rc == MDB_READERS_FULL)
    out += ". Too many programs read this store at once. Next: stop some of them; fuser -v DATA/data.mdb lists them";
  return out;
}

[[noreturn]] inline void give_up(int rc, std::string_view doing) {
  throw storage_failure(code_of(rc), sentence(rc, doing));
}

inline void must(int rc, std::string_view doing) {
  if (rc != MDB_SUCCESS)
    give_up(rc, doing);
}

inline MDB_val to_val(bytes_view raw) { return {raw.size(), const_cast<std::uint8_t*>(raw.data())}; }
inline bytes_view to_view(const MDB_val& raw) { return {static_cast<const std::uint8_t*>(raw.mv_data), raw.mv_size}; }

} // namespace signet::storage
