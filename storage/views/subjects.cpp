#include "storage/views/subjects.hpp"

#include "storage/views/erased.hpp"
#include "storage/views/pending_erasures.hpp"

namespace signet::storage {

/// It reads one row for each other owner.
std::optional<permalink> find_subject_of_erased(const read_txn& txn) {
  for (auto found = txn.at_or_after(table::subjects::ref, {}); found;) {
    const auto subject = decode_key<table::subjects>(*found).id;
    const bool is_orphan = is_erased(txn, decode_value<table::subjects>(*found).owner);
    if (is_orphan && !is_being_erased(txn, subject))
      return subject;
    auto passed = to_bytes(subject.view().first(is_orphan ? permalink::size : subject_prefix_bytes));
    passed.resize(permalink::size + 1, 0xFF);
    found = txn.at_or_after(table::subjects::ref, passed);
  }
  return std::nullopt;
}

} // namespace signet::storage
