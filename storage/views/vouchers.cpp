#include "storage/views/vouchers.hpp"

#include "storage/views/quota.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {

ec take_voucher(write_txn& txn, const cluster_id& cluster, wall_ms now, const node_vouched& what) {
  const auto& said = what.what;
  if (!verify(said, cluster, now))
    return ec::bad_signature;
  if (said.by == said.key)
    put<table::node_keys>(txn, {what.node}, {said.key});
  else
    put<table::vouchers>(txn, {said.by, said.key}, {said.ends, said.proof});
  return ec::ok;
}

std::vector<voucher> read_vouchers(const read_txn& txn, wall_ms now) {
  std::vector<voucher> out;
  scan<table::vouchers>(txn, {}, [&](const voucher_key& key, const voucher_row& row) {
    if (now < row.ends)
      out.push_back({key.by, key.key, row.ends, row.proof});
    return true;
  });
  return out;
}

std::vector<node_vouched> missing_vouchers(const read_txn& txn, const std::string& self, const signing_key& key,
                                           std::span<const std::string> nodes, wall_ms now) {
  // A node that is gone leads its clients to the others for 60 days at least; one that was removed is believed for 90
  // at most.
  const wall_ms ends{value(now) + 90 * day_ms}, soon{value(now) + 60 * day_ms};
  const auto cluster = find_cluster(txn);
  std::vector<node_vouched> out;
  if (!cluster || read_applied(txn).last_time >= ends)
    return out;
  const auto& own = key.public_half();
  if (const auto told = get<table::node_keys>(txn, {self}); !told || told->key != own)
    out.push_back({self, make_voucher(key, *cluster, own, ends)});
  for (const auto& node : nodes)
    if (const auto told = get<table::node_keys>(txn, {node}); told && node != self && told->key != own)
      if (const auto said = get<table::vouchers>(txn, {own, told->key}); !said || said->ends < soon)
        out.push_back({node, make_voucher(key, *cluster, told->key, ends)});
  return out;
}

} // namespace signet::storage
