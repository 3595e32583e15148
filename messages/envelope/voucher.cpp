#include "messages/envelope/voucher.hpp"

namespace signet {
namespace {

bytes key_and_end(bytes_view before, const voucher& what) {
  bytes out = to_bytes(before);
  append(out, what.key.view());
  append_u64(out, value(what.ends));
  return out;
}

} // namespace

voucher make_voucher(const signing_key& by, const cluster_id& cluster, const public_key& key, wall_ms ends) {
  voucher out{by.public_half(), key, ends, {}};
  out.proof = by.sign(label::voucher, key_and_end(cluster.view(), out));
  return out;
}

bool verify(const voucher& what, const cluster_id& cluster, wall_ms now) {
  return now < what.ends && verify(what.by, label::voucher, key_and_end(cluster.view(), what), what.proof);
}

std::string to_text(const voucher& what) {
  auto out = key_and_end(what.by.view(), what);
  append(out, what.proof.view());
  return to_base64url(out);
}

std::optional<voucher> parse_voucher(std::string_view text) {
  const auto raw = from_base64url(text);
  if (!raw || raw->size() != 32 + 32 + 8 + 64)
    return std::nullopt;
  const bytes_view all{*raw};
  return voucher{*public_key::from(all.first(32)), *public_key::from(all.subspan(32, 32)),
                 wall_ms{read_u64(all.data() + 64)}, *signature::from(all.last(64))};
}

} // namespace signet
