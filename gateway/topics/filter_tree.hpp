#pragma once
// Finds the MQTT filters that match a topic. It visits only those whose levels so far match.

#include "gateway/accounts/topic_rules.hpp"

namespace signet::gateway {

/// `Values` is a container. A filter whose container is empty does not exist.
template <class Values>
class filter_tree {
public:
  /// The caller must add a value.
  Values& find_or_add(std::string_view filter) {
    auto* at = &root_;
    for (const auto level : split_levels(filter)) {
      auto& child = at->children[std::string{level}];
      if (!child)
        child = std::make_unique<node>();
      at = child.get();
    }
    return at->values;
  }

  Values* find(std::string_view filter) {
    auto* at = &root_;
    for (const auto level : split_levels(filter))
      at = at != nullptr ? at->find(level) : nullptr;
    return at == nullptr || at->values.empty() ? nullptr : &at->values;
  }

  /// The filter must exist.
  template <class Key>
  void erase(std::string_view filter, const Key& key) {
    const auto levels = split_levels(filter);
    std::vector<node*> path{&root_};
    for (const auto level : levels)
      path.push_back(path.back()->find(level));
    path.back()->values.erase(key);
    for (auto depth = levels.size(); depth > 0 && path[depth]->is_unused(); --depth)
      path[depth - 1]->children.erase(std::string{levels[depth - 1]});
  }

  /// `visit` must not add or erase filters.
  template <class Visitor>
  void for_each_match(std::string_view topic, Visitor visit) {
    if (!root_.children.empty())
      visit_matches(root_, split_levels(topic), !topic.starts_with('$'), visit);
  }

private:
  struct node {
    Values values;
    std::map<std::string, std::unique_ptr<node>, std::less<>> children;

    node* find(std::string_view level) const {
      const auto found = children.find(level);
      return found == children.end() ? nullptr : found->second.get();
    }
    bool is_unused() const { return values.empty() && children.empty(); }
  };

  template <class Visitor>
  static void visit_matches(node& at, std::span<const std::string_view> rest, bool has_wildcards, Visitor& visit) {
    if (auto* const all = has_wildcards ? at.find("#") : nullptr)
      visit(all->values);
    if (rest.empty()) {
      if (!at.values.empty())
        visit(at.values);
      return;
    }
    for (auto* const child : {has_wildcards ? at.find("+") : nullptr, at.find(rest.front())})
      if (child != nullptr)
        visit_matches(*child, rest.subspan(1), true, visit);
  }

  node root_;
};

} // namespace signet::gateway
