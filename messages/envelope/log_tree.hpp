#pragma once
// The Merkle tree of a list that only grows, as RFC 6962 (section 2.1) has it: its root, the path that proves one leaf, and the
// path that proves that a longer list begins with a shorter one. Over any hash:
//
//   struct Tree { using digest = …; static digest node(const digest& left, const digest& right); };
//
// What a leaf is, its owner says. To make a path or a root one needs complete subtrees alone, so the others ask for
// subtree(level, number): the root over leaves [number << level, (number + 1) << level); a leaf has level 0. To check one needs
// nothing. (merkle.hpp has the tree of a batch, where one proof serves many leaves.)

#include <algorithm>
#include <bit>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace signet::log_tree {

/// Leaves [begin, end).
struct range {
  std::uint64_t begin = 0, end = 0;
  /// Where it is parted: behind the largest power of two below its size, which must be 2 or more.
  std::uint64_t middle() const { return begin + std::bit_floor(end - begin - 1); }
};

/// From a subtree up to the root of the whole tree.
struct way_up {
  range from;
  struct step {
    range sibling;
    bool on_the_right = false;
  };
  std::vector<step> steps;
};
/// From the root of a tree of `size` leaves down towards `leaf` < size, until arrived(range); then seen from there.
template <class Arrived>
way_up find_way(std::uint64_t size, std::uint64_t leaf, Arrived&& arrived) {
  way_up out{{0, size}, {}};
  while (!arrived(out.from)) {
    const auto middle = out.from.middle();
    const bool left = leaf < middle;
    out.steps.push_back({left ? range{middle, out.from.end} : range{out.from.begin, middle}, left});
    (left ? out.from.end : out.from.begin) = middle;
  }
  std::reverse(out.steps.begin(), out.steps.end());
  return out;
}
inline way_up way_of_leaf(std::uint64_t leaf, std::uint64_t size) {
  return find_way(size, leaf, [](const range& at) { return at.end - at.begin == 1; });
}
/// From the last subtree of the first `old_size` leaves; 0 < old_size <= size.
inline way_up way_of_growth(std::uint64_t old_size, std::uint64_t size) {
  return find_way(size, old_size - 1, [&](const range& at) { return at.end == old_size; });
}

/// Of a subtree that is there in a tree, so `over` begins where one of its size may begin. Not empty.
template <class Tree, class Subtree>
typename Tree::digest root(range over, Subtree&& subtree) {
  const auto size = over.end - over.begin;
  if (std::has_single_bit(size)) {
    const auto level = static_cast<unsigned>(std::countr_zero(size));
    return subtree(level, over.begin >> level);
  }
  const auto middle = over.middle();
  const auto left = root<Tree>(range{over.begin, middle}, subtree);
  return Tree::node(left, root<Tree>(range{middle, over.end}, subtree));
}

/// PATH(leaf, D[size]); leaf < size.
template <class Tree, class Subtree>
std::vector<typename Tree::digest> inclusion_path(std::uint64_t leaf, std::uint64_t size, Subtree&& subtree) {
  std::vector<typename Tree::digest> out;
  for (const auto& step : way_of_leaf(leaf, size).steps)
    out.push_back(root<Tree>(step.sibling, subtree));
  return out;
}
/// PROOF(old_size, D[size]); 0 < old_size <= size.
template <class Tree, class Subtree>
std::vector<typename Tree::digest> consistency_path(std::uint64_t old_size, std::uint64_t size, Subtree&& subtree) {
  std::vector<typename Tree::digest> out;
  const auto way = way_of_growth(old_size, size);
  if (way.from.begin > 0)  // else it is the whole older tree, whose root everybody has
    out.push_back(root<Tree>(way.from, subtree));
  for (const auto& step : way.steps)
    out.push_back(root<Tree>(step.sibling, subtree));
  return out;
}

/// The root that this leaf and this path give; nothing: they do not fit such a tree.
template <class Tree>
std::optional<typename Tree::digest> root_by_inclusion(std::uint64_t leaf, std::uint64_t size, const typename Tree::digest& hash,
                                                       std::span<const typename Tree::digest> path) {
  if (leaf >= size)
    return std::nullopt;
  const auto way = way_of_leaf(leaf, size);
  if (way.steps.size() != path.size())
    return std::nullopt;
  auto out = hash;
  for (std::size_t i = 0; i < path.size(); ++i)
    out = way.steps[i].on_the_right ? Tree::node(out, path[i]) : Tree::node(path[i], out);
  return out;
}

/// Whether a tree of `size` leaves with this root begins with the tree of `old_size` leaves with that root. An empty one is the
/// beginning of all.
template <class Tree>
bool is_consistent(std::uint64_t old_size, const typename Tree::digest& old_root, std::uint64_t size,
                   const typename Tree::digest& root, std::span<const typename Tree::digest> path) {
  if (old_size == 0 || old_size > size)
    return old_size == 0 && path.empty();
  const auto way = way_of_growth(old_size, size);
  const bool is_whole = way.from.begin == 0;
  if (path.size() != way.steps.size() + !is_whole)
    return false;
  auto was = is_whole ? old_root : path[0], is = was;
  path = path.subspan(!is_whole);
  for (std::size_t i = 0; i < path.size(); ++i) {
    if (way.steps[i].on_the_right) {
      is = Tree::node(is, path[i]);  // came later
    } else {
      was = Tree::node(path[i], was);
      is = Tree::node(path[i], is);
    }
  }
  return was == old_root && is == root;
}

/// The same root by another way: leaf after leaf, without looking back.
template <class Tree>
class accumulator {
public:
  accumulator() = default;
  /// Goes on behind the first `size` leaves.
  template <class Subtree>
  accumulator(std::uint64_t size, Subtree&& subtree) : size_{size} {
    for (unsigned level = 64; level-- > 0;)
      if ((size >> level & 1) != 0)
        peaks_.push_back(subtree(level, (size >> level) - 1));
  }
  /// Or the root of a complete subtree of that level, where one may begin.
  void add(typename Tree::digest leaf, unsigned level = 0) {
    for (auto same = std::exchange(size_, size_ + (std::uint64_t{1} << level)) >> level; (same & 1) != 0; same >>= 1) {
      leaf = Tree::node(peaks_.back(), leaf);
      peaks_.pop_back();
    }
    peaks_.push_back(std::move(leaf));
  }
  std::uint64_t size() const { return size_; }
  /// Of one leaf or more.
  typename Tree::digest root() const {
    auto out = peaks_.back();
    for (auto next = std::next(peaks_.rbegin()); next != peaks_.rend(); ++next)
      out = Tree::node(*next, out);
    return out;
  }

private:
  std::uint64_t size_ = 0;
  std::vector<typename Tree::digest> peaks_;  ///< roots of complete subtrees, the largest first
};

} // namespace signet::log_tree
