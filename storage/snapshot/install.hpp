#pragma once
// SNAPSHOT INSTALL: an empty node receives a snapshot into a separate store, DATA/arriving. Each chunk is committed
// together with the progress, so the install resumes after a crash. The store is not read until its digests match the
// expected ones.

#include "storage/snapshot/chunks.hpp"

namespace signet::storage {

/// Throws storage_failure.
class snapshot_install {
public:
  /// `blank`: the options of the node's store. What has come of another snapshot, or is damaged, is thrown away.
  snapshot_install(environment_options blank, const snapshot_mark& wanted);
  static void forget(const std::filesystem::path& data);

  const loading_row& progress() const { return progress_; }
  /// That from progress().place on. False: what has come is not this snapshot; forget() it.
  bool take(const snapshot_chunk& what);
  /// When it is done. It lacks the rows that say whose it is.
  std::unique_ptr<environment>& store() { return store_; }

private:
  std::unique_ptr<environment> store_;
  loading_row progress_;
};

} // namespace signet::storage
