#pragma once
// The log entry that says where the contents of files are kept. storage/views/file_bucket.hpp gives its effects.

#include "messages/bytes.hpp"
#include "messages/ids.hpp"

namespace signet {

struct file_bucket_change {
  enum class kind : std::uint8_t {
    configured, ///< like `moved`, but only if the cluster has never chosen a location
    moved,      ///< files belong in `location` from now on; empty: on the nodes' disks
    claimed,    ///< this cluster owns the prefix in `epoch`
    begun,      ///< an object for `file` may be written; this entry's index identifies it
    stored,     ///< the object is complete
    abandoned,  ///< its upload has failed
    damaged,    ///< it is missing, or does not read as it was written
    released,   ///< a majority of the voters has the file again
    deleted,    ///< no version of it is left in the bucket
    /// the cluster gives up the location: its garbage is forgotten instead of deleted
    location_abandoned,
  };
  static constexpr std::size_t location_bytes_max = 1'024;

  kind what{};
  std::string location{};
  log_index setting{}; ///< the file_bucket_row::changed that the proposer has seen, where that matters
  std::uint64_t epoch = 0;
  digest file{};
  log_index object{};
  digest secret{};          ///< begun: random; the object's key is derived from it. Zero once it has been redacted
  std::uint32_t life_s = 0; ///< stored: as in file_change
  digest name{};            ///< begun: random; the object's name starts with it
};

bytes file_bucket_entry(const file_bucket_change& what);

} // namespace signet
