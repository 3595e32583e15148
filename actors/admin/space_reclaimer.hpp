#pragma once
// RECLAIMING: the two cases in which a node compacts its store without being told to.
//
//   the store is full, and deletion has freed much of it    LMDB cannot put large rows into scattered free pages, and
//                                                           never shrinks its file
//   log records were repaired                               their damaged rows keep their keys, so a later erasure
//                                                           would not reach them

#include "actors/admin/running_node.hpp"

namespace signet {

class space_reclaimer {
public:
  /// About once a second. Blocks. Throws storage_failure.
  void poll(const running_node& at);

private:
  steady_ms next_attempt_{};
  bool is_compacting_ = false;
};

} // namespace signet
