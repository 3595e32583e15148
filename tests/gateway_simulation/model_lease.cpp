#include "tests/gateway_simulation/model_lease.hpp"

#include "gateway/store/store.hpp"
#include "messages/entries/entry_reader.hpp"
#include "tests/gateway_simulation/model_cluster.hpp"

namespace signet::gateway::simulation {

void model_lease::claim(const std::string& holder) {
  now.epoch = now.sequence += 1 << 16;
  now.challenge = 0;
  now.holder = holder;
  staged.clear();
}

bool model_lease::is_met(gateway_fence fence) const {
  return fence.gateway == 0 || (fence.sequence >= now.epoch && fence.sequence <= now.sequence);
}

ec model_lease::apply(const gateway_update& what, std::uint64_t index) {
  using enum gateway_update::kind;
  if (what.epoch != now.epoch)
    return ec::taken_over;
  if (what.what == save && what.sequence != now.sequence + 1)
    return what.sequence <= now.sequence ? ec::already_exists : ec::version_conflict;
  if (what.what == claim && what.sequence != 0 && what.sequence != now.challenge)
    return ec::version_conflict;
  if (what.what == claim)
    this->claim(what.holder);
  now.challenge = what.what != challenge ? 0 : now.challenge == 0 ? index : now.challenge;
  if (what.what != save)
    return ec::ok;
  ++now.sequence;
  staged.push_back(what);
  const auto erase = [&](const gateway_row& row) {
    rows.erase(rows.lower_bound({row.owner, row.name, 0}), rows.upper_bound({row.owner, row.name, UINT16_MAX}));
  };
  for (const auto& part : what.has_more ? decltype(staged){} : std::exchange(staged, {})) {
    std::ranges::for_each(part.erasures, erase);
    for (const auto& each : part.puts) {
      if (each.part == 0)
        erase(each);
      rows[{each.owner, each.name, each.part}] = each.value;
    }
  }
  return ec::ok;
}

state_answer model_link::answer(const request& asked) {
  auto& lease = cluster_.state.lease;
  auto code = ec::ok;
  if (asked.what == gateway_frame::kind::write || asked.what == gateway_frame::kind::write_before_batch) {
    const aligned_bytes entry{asked.content};
    code = lease.apply(std::get<gateway_update>(read_entry(entry.view()).value().what), ++cluster_.state.index);
  }
  state_answer out{lease.now};
  out.status.error = code == ec::ok ? "" : name(code);
  if (asked.what != gateway_frame::kind::read)
    return out;
  row_reader fields{bytes_view{asked.content}.subspan(1)};
  const auto owner = fields.fixed<permalink>();
  const auto name = fields.fixed<gateway_row_name>();
  auto each = lease.rows.upper_bound({owner, name, read_u16(fields.take(2).data())});
  for (; each != lease.rows.end() && out.rows.size() < 50; ++each)
    out.rows.push_back({get<0>(each->first), get<1>(each->first), get<2>(each->first), {}, each->second});
  out.status.has_more = each != lease.rows.end();
  return out;
}

void model_link::post(gateway_frame::kind what, const bytes& content, answer_handler then) {
  auto& loop = cluster_.loop;
  if (loop.now() < cluster_.away_until)
    return then(fail(ec::io, "connection refused"));
  requests_.push_back({what, content, std::move(then)});
  loop.in_order(last_request_, loop.up_to(loop.one_in(30) ? 400ms : 10ms),
                [self = shared_from_this()] { self->deliver_next(); });
}

void model_link::deliver_next() {
  if (requests_.empty())
    return;
  const auto asked = std::move(requests_.front());
  requests_.pop_front();
  cluster_.loop.in_order(last_answer_, cluster_.loop.up_to(10ms),
                         [then = asked.then, given = answer(asked)] { then(given); });
}

void model_link::deliver_all() {
  while (!requests_.empty())
    deliver_next();
}

void model_link::interrupt() {
  for (const auto& each : std::exchange(requests_, {})) {
    if (cluster_.loop.one_in(2))
      answer(each);
    each.then(fail(ec::io, "the node has closed the connection"));
  }
}

result<state_answer> model_link::ask(gateway_frame::kind what, const bytes& content) {
  const auto given = std::make_shared<std::optional<result<state_answer>>>();
  post(what, content, [given](result<state_answer> answer) { *given = std::move(answer); });
  while (!*given)
    client_core::pause_for(10ms);
  return **given;
}

} // namespace signet::gateway::simulation
