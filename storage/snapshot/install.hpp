#pragma once
// ARRIVAL: a blank node takes a beginning into a store of its own, DATA/arriving. Each piece is committed with how far
// it has come, so it goes on after a crash. Nobody reads that store before its digests are those that were wanted.

#include "storage/snapshot/chunks.hpp"

namespace signet::storage {

/// Throws storage_failure.
class arrival {
public:
  /// `blank`: the options of the node's store. What has come of another beginning, or is damaged, is thrown away.
  arrival(environment_options blank, const beginning_mark& wanted);
  static void forget(const std::filesystem::path& data);

  const loading_row& progress() const { return progress_; }
  /// That from progress().place on. False: what has come is not this beginning; forget() it.
  bool take(const piece& what);
  /// When it is done. It lacks the rows that say whose it is.
  std::unique_ptr<environment>& store() { return store_; }

private:
  std::unique_ptr<environment> store_;
  loading_row progress_;
};

} // namespace signet::storage
