#pragma once
// One page of a listing. Callers delete what a listing lacks, so any doubt about a page fails the whole listing.

#include "storage/s3/client.hpp"

namespace signet::storage::s3 {

/// Google Cloud Storage names a version by its generation. In listed_object::version, this precedes the number.
inline constexpr std::string_view generation_prefix = "generation ";

struct listing_page {
  std::vector<listed_object> objects; ///< named by their whole keys
  bool is_last = false;
  fields next; ///< the parameters that ask for the next page; empty if the page does not give them
};

/// Nothing: an entry is invalid, or its key does not start with `prefix`.
std::optional<listing_page> read_listing_page(const xml_element& page, const std::string& prefix, bool versions);

} // namespace signet::storage::s3
