#pragma once
// The state of replicated gateways, from level 5 on. See storage/views/gateway_state.hpp.

#include "messages/entries/gateway_update.hpp"
#include "storage/tables/rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage {

/// number u16 ‖ epoch u64 ‖ sequence u64 ‖ challenge u64 ‖ edited u64 ‖ holder
struct gateway_lease_row {
  std::uint16_t number = 0;   ///< names it in a fence; from 1
  std::uint64_t epoch = 0;    ///< the sequence number of the holder's claim
  std::uint64_t sequence = 0; ///< of its last save
  log_index challenge{};      ///< that the holder has not answered; 0: none
  log_index edited{};         ///< the last change of the section `files`
  std::string holder{};       ///< empty: nobody has the lease
  bool operator==(const gateway_lease_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<gateway_lease_row> decode(bytes_view raw);
};

enum class gateway_section : std::uint8_t {
  files, ///< accounts and keys, which any process of the gateway edits
  state, ///< what the holder saves
  staged ///< the first parts of a save
};

/// gateway ‖ section u8 ‖ owner ‖ name 16 ‖ part u16
struct gateway_row_key {
  public_key gateway;
  gateway_section section{};
  permalink owner;
  gateway_row_name name;
  std::uint16_t part = 0;
  bool operator==(const gateway_row_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<gateway_row_key> decode(bytes_view raw);
};

/// index u64 ‖ item u16 ‖ value
struct gateway_value_row {
  static constexpr std::uint16_t staged_erasure = UINT16_MAX;

  log_index index{};      ///< of the entry that has written it
  std::uint16_t item = 0; ///< its place among the puts of that entry
  bytes value{};          ///< empty on a node that has received the entry only after its redaction
  bool operator==(const gateway_value_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<gateway_value_row> decode(bytes_view raw);
};

namespace table {

/// By the gateway's key. Written by gatewayUpdated, and never erased.
struct gateway_leases {
  static constexpr stored_table ref{87, "gateway_leases", table_scope::replicated, table_data::metadata};
  using key = id_key<public_key>;
  using value = gateway_lease_row;
};
/// Written by gatewayUpdated, and erased with their owner.
struct gateway_rows {
  static constexpr stored_table ref{88, "gateway_rows", table_scope::replicated, table_data::user_content};
  using key = gateway_row_key;
  using value = gateway_value_row;
};

} // namespace table
} // namespace signet::storage
