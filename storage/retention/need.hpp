#pragma once
// NEED: whether an old record still serves anybody.

#include "storage/retention/redaction_plan.hpp"

namespace signet::storage {

enum class need : std::uint8_t {
  none,
  for_now, ///< to be looked at in the next round
  lasting, ///< until part of it is deleted
};

/// By what it holds and by the rows that name it; not by tree heads.
need find_need(redaction_plan& work, const retention_row& standing, const past_record& record);

// The functions that the column `prune` of messages/entries/entry_kinds.hpp names.
#define SIGNET_ROW(kind, Member, Content, level, priority, personal, prune, ...)                                       \
  need prune(redaction_plan& work, const retention_row& standing, const past_record& record);
SIGNET_ENTRY_KINDS(SIGNET_ROW)
#undef SIGNET_ROW

} // namespace signet::storage
