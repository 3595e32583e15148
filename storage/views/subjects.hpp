#pragma once
// SUBJECTS in the views. messages/entries/subjects.hpp describes them.

#include "messages/entries/subjects.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {

/// Who receives the messages for this id: the owner of a subject, and otherwise the id itself.
inline permalink recipient_for(const read_txn& txn, const permalink& id) {
  return txn.count(table::subjects::ref) == 0 ? id : get<table::subjects>(txn, {id}).value_or(subject_row{id}).owner;
}

inline bool is_subject(const read_txn& txn, const permalink& id) { return recipient_for(txn, id) != id; }

/// One subject whose owner is erased, and whose own erasure has not begun.
std::optional<permalink> find_subject_of_erased(const read_txn& txn);

} // namespace signet::storage
