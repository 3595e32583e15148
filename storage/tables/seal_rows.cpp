#include "storage/tables/seal_rows.hpp"

#include "storage/tables/row_reader.hpp"

namespace signet::storage {

void index_key::encode(key_bytes& out) const { out.u64(value(index)); }
std::optional<index_key> index_key::decode(bytes_view raw) {
  reader in{raw};
  index_key out{in.as<log_index>()};
  return whole(in, std::move(out));
}

void log_node_key::encode(key_bytes& out) const {
  out.u16(level);
  out.u64(number);
}
std::optional<log_node_key> log_node_key::decode(bytes_view raw) {
  reader in{raw};
  log_node_key out{in.u16(), in.u64()};
  return whole(in, std::move(out));
}

void log_node_row::encode(bytes& out) const { append(out, hash.view()); }
std::optional<log_node_row> log_node_row::decode(bytes_view raw) {
  reader in{raw};
  log_node_row out{in.as<digest>()};
  return whole(in, std::move(out));
}

void tree_head_row::encode(bytes& out) const {
  append(out, root.view());
  append_u64(out, value(time));
  append(out, key.view());
  append(out, proof.view());
  append_u64(out, value(index));
}
std::optional<tree_head_row> tree_head_row::decode(bytes_view raw) {
  reader in{raw};
  tree_head_row out{in.as<digest>(), in.as<wall_ms>(), in.as<public_key>(), in.as<signature>(), in.as<log_index>()};
  return whole(in, std::move(out));
}

void sealing_key_row::encode(bytes& out) const {
  append(out, node.view());
  append(out, by_key.view());
  append(out, by_node.view());
  append_u64(out, value(since));
  append_u64(out, value(ended));
}
std::optional<sealing_key_row> sealing_key_row::decode(bytes_view raw) {
  reader in{raw};
  sealing_key_row out{in.as<public_key>(), in.as<signature>(), in.as<signature>(), in.as<log_index>(), in.as<log_index>()};
  return whole(in, std::move(out));
}

void bot_seal_key::encode(key_bytes& out) const {
  out.raw(bot.view());
  out.u64(value(asked));
  out.raw(user.view());
  out.u64(value(index));
  out.u32(leaf);
}
std::optional<bot_seal_key> bot_seal_key::decode(bytes_view raw) {
  reader in{raw};
  bot_seal_key out{in.as<permalink>(), in.as<log_index>(), in.as<permalink>(), in.as<log_index>(), in.u32()};
  return whole(in, std::move(out));
}

} // namespace signet::storage
