#include "gateway/replication/row_codec.hpp"

#include "gateway/store/store.hpp"

namespace signet::gateway {
namespace {

data_key derive_row_key(const signing_key& gateway, std::string_view name) {
  constexpr std::uint8_t purpose_rows = 49;
  std::optional<data_key> out;
  gateway.lend_seed([&](auto secret) {
    root_secret::from_bytes(secret).derive(purpose_rows, name).lend_seed([&](auto seed) {
      out = data_key::from_bytes(seed);
    });
  });
  return std::move(*out);
}

bytes place_of_row(const permalink& owner, const gateway_row_name& name) {
  auto out = to_bytes(owner.view());
  append(out, name.view());
  return out;
}

} // namespace

row_codec::row_codec(const signing_key& gateway)
    : gateway_{gateway.public_half()}, for_names_{derive_row_key(gateway, "names")}, for_values_{derive_row_key(
                                                                                         gateway, "values")} {}

gateway_row_name row_codec::name_of(std::uint8_t slot, bytes_view key) const {
  const auto hashed = hash(label::derived_key, {for_names_.raw(), bytes_view{&slot, 1}, key});
  auto out = gateway_row_name::from(hashed.view().first(gateway_row_name::size)).value();
  out.raw[0] &= static_cast<std::uint8_t>(~gateway_access_flag);
  if (slot == file_slot && (as_text(key).starts_with("accounts/") || as_text(key).starts_with("removed/")))
    out.raw[0] |= gateway_access_flag;
  return out;
}

void row_codec::append_parts(std::vector<gateway_row>& to, const permalink& owner, const plain_row& what,
                             log_index expected) const {
  const auto name = name_of(what.slot, what.key);
  bytes plain{what.slot};
  append_sized(plain, what.key);
  append(plain, what.value);
  const auto box = for_values_.encrypt(place_of_row(owner, name), plain, system_random());
  std::uint16_t part = 0;
  for (bytes_view rest{box}; !rest.empty(); rest = rest.subspan(to.back().value.size()))
    to.push_back(
        {owner, name, part++, expected, to_bytes(rest.first(std::min(rest.size(), gateway_row::value_bytes_max)))});
}

result<plain_row> row_codec::open(const gateway_row& joined) const {
  constexpr auto overhead = data_key::box_overhead;
  bytes plain(std::max(joined.value.size(), overhead) - overhead);
  if (plain.empty() || !for_values_.decrypt(place_of_row(joined.owner, joined.name), joined.value, plain.data()))
    return fail(ec::corrupt, "a node has sent a row that this gateway has not written; run signet verify there");
  row_reader fields{plain};
  return plain_row{fields.take(1)[0], to_bytes(fields.sized()), to_bytes(fields.rest())};
}

result<admin::gateway_status> accepted(const result<state_answer>& answer) {
  if (!answer)
    return std::unexpected(answer.error());
  if (answer->status.error.empty())
    return answer->status;
  const auto code = answer->has_code(ec::version_conflict) ? ec::version_conflict : ec::not_leader;
  return fail(code, "the cluster has answered the gateway with " + answer->status.error);
}

status read_rows(state_link& link, storage::gateway_section section, log_index since,
                 const std::function<status(const admin::gateway_status&)>& check,
                 const std::function<status(const gateway_row&)>& visit) {
  std::optional<gateway_row> last; // its parts so far
  for (bool has_more = true; has_more;) {
    const auto none = gateway_row{};
    const auto& after = last ? *last : none;
    bytes request{std::to_underlying(section)};
    append(request, place_of_row(after.owner, after.name));
    append_u16(request, after.part);
    append_u64(request, value(since));
    auto page = link.ask(gateway_frame::kind::read, request);
    if (auto checked = accepted(page).and_then(check); !checked)
      return checked;
    has_more = page->status.has_more;
    for (auto& each : page->rows) {
      if (last && each.part > 0) {
        append(last->value, each.value);
        last->part = each.part;
      } else if (const auto whole = std::exchange(last, std::move(each))) {
        if (auto visited = visit(*whole); !visited)
          return visited;
      }
    }
  }
  return last ? visit(*last) : status{};
}

} // namespace signet::gateway
