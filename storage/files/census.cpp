#include "storage/files/census.hpp"

#include <algorithm>

namespace signet::storage {
namespace {

node_set nodes_of(const raft::configuration& members, bool only_voters) {
  node_set out;
  for (const auto& each : members)
    if (!only_voters || each.role == raft::member_role::voter)
      out.insert(each.address);
  return out;
}

bool is_held_by_majority(const node_set& holders, const node_set& voters) {
  const auto copies = std::ranges::count_if(voters, [&](const std::string& node) { return holders.contains(node); });
  return static_cast<std::size_t>(copies) > voters.size() / 2;
}

} // namespace

void file_set::add(const file_name& file) { add(file_set{1, file.id(), {file}}); }

void file_set::add(const file_set& other) {
  count += other.count;
  std::ranges::transform(sum.raw, other.sum.raw, sum.raw.begin(), std::bit_xor{});
  const auto taken = static_cast<std::ptrdiff_t>(std::min(other.named.size(), named_max - named.size()));
  named.insert(named.end(), other.named.begin(), other.named.begin() + taken);
}

std::string file_set::token() const { return hash(label::file, {sum.view(), big_endian(count)}).hex().substr(0, 16); }

std::string file_set::text() const {
  constexpr std::size_t shown_max = 3;
  std::string ids;
  for (std::size_t i = 0; i < std::min(shown_max, named.size()); ++i)
    ids += (i == 0 ? "" : ", ") + named[i].id().hex();
  return std::to_string(count) + (count == 1 ? " file (" : " files (") + ids +
         (count > shown_max ? ", and more)" : ")");
}

file_set file_census::where(const std::function<bool(const node_set& holders)>& fits) const {
  file_set out;
  for (const auto& [holders, files] : by_holders)
    if (fits(holders))
      out.add(files);
  return out;
}

file_set file_census::without_majority(const raft::configuration& members) const {
  return where(
      [voters = nodes_of(members, true)](const node_set& holders) { return !is_held_by_majority(holders, voters); });
}

file_set file_census::endangered(const raft::configuration& members, const raft::configuration& next) const {
  const auto before = nodes_of(members, false), after = nodes_of(next, false), voted = nodes_of(members, true),
             voters = nodes_of(next, true);
  return where([&](const node_set& holders) {
    const auto takes_a_copy = [&](const std::string& node) {
      return !after.contains(node) && (holders.contains(node) || silent.contains(node));
    };
    // A file that nobody can give must not keep a new node from voting.
    const auto votes_without_copy = [&](const std::string& node) {
      return !voted.contains(node) && !holders.contains(node) && !holders.empty();
    };
    return !is_held_by_majority(holders, voters) &&
           (std::ranges::any_of(before, takes_a_copy) || std::ranges::any_of(voters, votes_without_copy));
  });
}

std::string file_census::objection(const raft::configuration& members, const raft::configuration& next,
                                   const std::string& accepted) const {
  const auto files = endangered(members, next);
  if (files.count == 0 || accepted == files.token())
    return {};
  auto out = files.text() + " would not have verified copies on a majority of the voters";
  for (const auto& node : nodes_of(next, true)) {
    const auto lacking = where([&](const node_set& holders) { return !holders.contains(node); }).count;
    if (lacking > 0)
      out += "; node " + node + (silent.contains(node) ? " does not answer" : " lacks " + std::to_string(lacking));
  }
  return out +
         ". The change continues once the nodes have fetched the files, which they do whenever they run and have free "
         "space; signet cluster files shows the details. Only if they cannot, and you accept that these files may be "
         "lost, repeat the command with --accept-file-loss " +
         files.token();
}

} // namespace signet::storage
