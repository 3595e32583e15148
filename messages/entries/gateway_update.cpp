#include "messages/entries/gateway_update.hpp"

#include "messages/entries/entry_builder.hpp"

namespace signet {
namespace {

constexpr std::size_t gateway_row_overhead_bytes = 96;

void set_gateway_rows(capnp::List<schema::GatewayUpdated::Row>::Builder out, std::span<const gateway_row> rows) {
  for (unsigned i = 0; const auto& each : rows) {
    auto row = out[i++];
    if (!each.owner.is_zero())
      row.setOwner(entry_builder::octets(each.owner.view()));
    row.setName(entry_builder::octets(each.name.view()));
    row.setPart(each.part);
    row.setIndex(value(each.index));
    row.setValue(entry_builder::octets(each.value));
  }
}

} // namespace

bytes gateway_updated_entry(const gateway_update& what) {
  auto size = 256 + what.holder.size() + gateway_row_overhead_bytes * (what.puts.size() + what.erasures.size());
  for (const auto& each : what.puts)
    size += each.value.size();
  return entry_builder::build(size, [&](auto& entry) {
    auto out = entry.initGatewayUpdated();
    out.setWhat(static_cast<schema::GatewayUpdated::What>(what.what));
    out.setGateway(entry_builder::octets(what.gateway.view()));
    out.setEpoch(what.epoch);
    out.setSequence(what.sequence);
    out.setHasMore(what.has_more);
    out.setHolder(capnp::Text::Reader{what.holder.c_str(), what.holder.size()});
    set_gateway_rows(out.initPuts(static_cast<unsigned>(what.puts.size())), what.puts);
    set_gateway_rows(out.initErasures(static_cast<unsigned>(what.erasures.size())), what.erasures);
  });
}

} // namespace signet
