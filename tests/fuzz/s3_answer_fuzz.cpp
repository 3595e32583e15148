// The XML answers of an S3 server, and the owner record that it returns.
#include "storage/s3/listing_page.hpp"
#include "storage/s3/ownership.hpp"

#include <cstdlib>

using namespace signet;
using namespace signet::storage::s3;

namespace {

void insist(bool holds) {
  if (!holds)
    std::abort();
}

/// A page that is accepted has an object for each entry, and nothing that could make a caller delete something else.
void check_page(const xml_element& xml, bool versions) {
  const auto page = read_listing_page(xml, "site/", versions);
  if (!page)
    return;
  const auto is_entry = [](const xml_element& each) {
    return each.name == "Contents" || each.name == "Version" || each.name == "DeleteMarker";
  };
  insist(std::ssize(page->objects) == std::ranges::count_if(xml.children, is_entry));
  for (const auto& each : page->objects)
    insist(each.name.starts_with("site/") && each.version.empty() != versions);
  insist(!page->is_last || page->next.empty());
  insist(query_text(page->next).find_first_of("\r\n #") == std::string::npos);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto text = as_text(bytes_view{data, size});
  if (const auto xml = parse_xml(text)) {
    check_page(*xml, false);
    check_page(*xml, true);
  }
  if (const auto owner = decode_claim(text, "owner"))
    insist(decode_claim(encode_claim(*owner), "owner") == *owner);
  return 0;
}
