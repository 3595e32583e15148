#pragma once
// A set of positions of an inbox, as pages of a bitmap. Saving it writes only the pages that have changed.
//
//   readers   account ‖ set u64 ‖ page u64 → 128 bytes

#include "gateway/core/context.hpp"

namespace signet::gateway {

class position_set {
public:
  bool contains(std::uint64_t position) const;
  void add(std::uint64_t position);
  void add_all(const position_set& other);
  /// Whether it has a position from this one on.
  bool reaches(std::uint64_t position) const;

  void load_page(std::uint64_t number, bytes_view row);
  /// The positions below `floor` are dropped. `key` is the start of the keys of its pages.
  void save(const bytes& key, std::uint64_t floor, std::vector<row_change>& into);

private:
  static constexpr std::size_t page_bytes = 128, page_positions = 8 * page_bytes;
  struct page {
    std::array<std::uint8_t, page_bytes> bits{};
    bool is_stored = false;
  };

  static bool reaches(std::uint64_t number, const page& which, std::uint64_t position);

  std::map<std::uint64_t, page> pages_;
  std::set<std::uint64_t> changed_;
};

} // namespace signet::gateway
