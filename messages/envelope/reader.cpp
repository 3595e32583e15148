#include "messages/envelope/reader.hpp"

namespace signet {
namespace {

constexpr std::uint8_t reader_version = 1;

bytes said_in(const reader_record& what) {
  bytes out(1, reader_version);
  append(out, what.who.view());
  append(out, what.device.view());
  append_u64(out, what.step);
  append_u64(out, value(what.time));
  append_u32(out, what.reads);
  append(out, what.key.view());
  return out;
}

} // namespace

bytes encode(const reader_record& what) {
  auto out = said_in(what);
  append(out, what.proof.view());
  return out;
}

std::optional<reader_record> parse_reader(bytes_view raw) {
  if (raw.size() != reader_record::size || raw[0] != reader_version)
    return std::nullopt;
  return reader_record{*permalink::from(raw.subspan(1, 32)),
                       *public_key::from(raw.subspan(33, 32)),
                       read_u64(&raw[65]),
                       wall_ms{read_u64(&raw[73])},
                       read_u32(&raw[81]),
                       *encryption_key::from(raw.subspan(85, 32)),
                       *signature::from(raw.subspan(117))};
}

reader_record signed_by(const signing_key& device, const cluster_id& cluster, reader_record what) {
  what.proof = device.sign(label::reader, {cluster.view(), said_in(what)});
  return what;
}

bool verify(const reader_record& what, const cluster_id& cluster) {
  return verify(what.device, label::reader, {cluster.view(), said_in(what)}, what.proof);
}

} // namespace signet
