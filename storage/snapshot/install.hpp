#pragma once
// SNAPSHOT INSTALL: a blank node takes a snapshot into a store of its own, DATA/arriving. Each piece is committed with
// how far it has come, so it goes on after a crash. Nobody reads that store before its digests are those that were
// wanted.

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
