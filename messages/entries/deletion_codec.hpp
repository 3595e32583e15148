#pragma once
// Reads the entries of deletions.hpp, for entry_reader.cpp.

#include "messages/entries/deletions.hpp"
#include "messages/entries/field_reader.hpp"

namespace signet {

found_copies read_copies_found(field_reader& fields, schema::CopiesFound::Reader in);
std::vector<erasure> read_erasures_restored(field_reader& fields, capnp::List<schema::RestoredErasure>::Reader in);

} // namespace signet
