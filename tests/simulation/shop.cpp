#include "tests/simulation/shop.hpp"

#include "storage/views/actors.hpp"

/// Declared by bots/saga.
const signet::bots::program& shop_program();

namespace signet::simulation {

using namespace storage;

namespace {

const std::array<std::string, 3> shop_items{"ink", "pen", "pad"};
const std::string payment_window_ms = "300";

std::string text_of_cause(const bots::turn_cause& cause) {
  const auto* message = std::get_if<bots::message_arrived>(&cause);
  const auto* mail = std::get_if<bots::actor_mail>(&cause);
  return std::string{message != nullptr ? as_text(message->body) : mail != nullptr ? as_text(mail->body) : ""};
}

/// "order/7 says: Order 7 is confirmed.", "stock/ink gets: supply 2", "placed order/7 ", "status 7 shows: failed".
std::vector<std::string> notes_of(const bots::turn_request& request, const bots::turn_result& result) {
  std::vector<std::string> out;
  const auto cause = text_of_cause(request.cause);
  if (request.actor.starts_with("stock/") && cause.starts_with("supply "))
    out.push_back(request.actor + " gets: " + cause);
  for (const auto& message : result.messages)
    out.push_back((request.actor.empty() ? cause + " shows: " : request.actor + " says: ") +
                  std::string{as_text(message.body).substr(0, 100)});
  for (const auto& mail : result.mail)
    if (mail.kind == bots::mail_kind::tell && mail.actor.starts_with("order/"))
      out.push_back("placed " + mail.actor + " ");
  return out;
}

std::size_t count_notes(const std::vector<std::string>& notes, const std::string& prefix) {
  return static_cast<std::size_t>(
      std::ranges::count_if(notes, [&](const std::string& each) { return each.starts_with(prefix); }));
}

/// The orders that hold a unit of this item.
std::set<std::string> read_holds(const read_txn& txn, const std::string& item) {
  const std::string table = "holds/";
  std::set<std::string> out;
  scan_actor_rows(txn, {shop::identity().id(), id_of_actor("stock/" + item), table}, [&](const bot_row_change& row) {
    if (row.key.starts_with(table))
      out.insert(row.key.substr(table.size()));
    return true;
  });
  return out;
}

} // namespace

const bots::program& shop::program(std::string_view) const { return shop_program(); }

bots::turn_result shop::run(std::string_view version, bots::turn_request request, bots::handler_store& handlers) {
  request.config["payment_window_ms"] = payment_window_ms;
  auto result = handlers.run(program(version), request, {});
  if (result.error || result.read || result.http || result.begin)
    return result;
  if (version.ends_with("broken") && !request.journal.empty() && !result.messages.empty() &&
      request.actor.back() % 3 == 0) {
    bots::turn_result failed;
    failed.error = "a bug";
    return failed;
  }
  for (const auto& note : notes_of(request, result))
    result.rows.push_back(
        {"notes/" + note + "#" + std::to_string(request.number), {}, {true, to_bytes(as_bytes("1"))}});
  return result;
}

std::vector<std::string> shop::next_messages(std::size_t user) {
  std::vector<std::string> out;
  if (orders_.empty() || how_.percent(20))
    for (const auto& item : shop_items)
      out.push_back("supply " + item + " " + std::to_string(how_.between(1, 4)));
  for (auto left = how_.between(1, 3); left > 0; --left) {
    if (orders_.empty() || how_.percent(60))
      out.push_back(place_order(user));
    const auto recent = orders_.size() - how_.below(std::min<std::size_t>(orders_.size(), 3));
    out.push_back(follow_up(user, std::to_string(recent)));
  }
  return out;
}

std::string shop::place_order(std::size_t customer) {
  const auto id = std::to_string(orders_.size() + 1);
  auto& placed = orders_[id] = {customer, {}};
  std::string list;
  for (auto chosen = how_.between(1, (1U << shop_items.size()) - 1); const auto& item : shop_items)
    if (std::exchange(chosen, chosen / 2) % 2 == 1)
      list += (list.empty() ? "" : ",") + placed.items.emplace_back(item);
  return "order " + id + " " + list;
}

std::string shop::follow_up(std::size_t customer, const std::string& id) {
  auto& about = orders_.at(id);
  const auto what = how_.below(100);
  if (what < 45) {
    about.is_paid = true;
    return "pay " + id;
  }
  if (what < 80) {
    about.is_cancelled = about.is_cancelled || about.customer == customer; // that of another customer has no effect
    return "cancel " + id;
  }
  return "status " + id;
}

void shop::check_outcome(const read_txn& txn) {
  const auto notes = read_keys(txn, "notes");
  check_stock(txn, notes);
  for (const auto& [id, placed] : orders_)
    check_order(txn, notes, id);
}

void shop::check_stock(const read_txn& txn, const std::vector<std::string>& notes) {
  for (const auto& item : shop_items) {
    const auto supply = "stock/" + item + " gets: supply ";
    std::size_t supplied = 0;
    for (const auto& note : notes)
      supplied += note.starts_with(supply) ? std::stoul(note.substr(supply.size())) : 0;
    const auto left = std::stoul(query(txn, {identity().id(), "stock/" + item, "left"}).text);
    if (const auto held = read_holds(txn, item).size(); left + held != supplied)
      throw finding("of " + std::to_string(supplied) + " units of " + item + ", " + std::to_string(left) +
                    " are left and " + std::to_string(held) + " are held");
  }
}

void shop::check_order(const read_txn& txn, const std::vector<std::string>& notes, const std::string& id) {
  const auto& placed = orders_.at(id);
  const auto actor = "order/" + id;
  const auto status = query(txn, {identity().id(), actor, "status"}).text;
  const auto require = [&](bool holds, const std::string& otherwise) {
    if (!holds)
      throw finding("order " + id + ", whose status is " + status + ", " + otherwise);
  };
  const auto said = [&](const std::string& what) { return count_notes(notes, actor + " says: Order " + id + what); };
  const auto confirmed = said(" is confirmed."), failed = said(" failed: ");
  const auto cancelled = said(" failed: The invocation was cancelled.");
  require(confirmed == (status == "confirmed") && failed == (status == "failed") && said(" is reserved.") <= 1,
          "was confirmed " + std::to_string(confirmed) + " times and has failed " + std::to_string(failed) + " times");
  require(confirmed == 0 || placed.is_paid, "was not paid");
  require(cancelled == 0 || placed.is_cancelled || is_cancelled_by_operator(id_of_actor(actor)) ||
              is_erased(placed.customer),
          "was cancelled although nobody asked for that");
  for (const std::string outcome : {"confirmed", "failed"})
    require(status == outcome || count_notes(notes, "status " + id + " shows: " + outcome) == 0,
            "was shown as " + outcome);
  const bool has_ended = confirmed + failed == 1;
  if (!is_erased(placed.customer)) {
    const auto times_placed = count_notes(notes, "placed " + actor + " ");
    require(times_placed == 1 || (times_placed == 0 && !is_handled_surely(placed.customer)),
            "was placed " + std::to_string(times_placed) + " times");
    require(has_ended || (status == "unknown" && (times_placed == 0 || placed.is_cancelled)), "has not ended");
    world_.count(happening::cancelled_before_start, times_placed == 1 && !has_ended);
  }
  // An erasure also deletes the mail that releases the items.
  for (const auto& item : placed.items)
    if (confirmed == 1 || !is_erased(placed.customer))
      require(read_holds(txn, item).contains(id) == (confirmed == 1), (confirmed == 1 ? "lacks " : "holds ") + item);
  world_.count(happening::order_confirmed, confirmed);
  world_.count(happening::order_cancelled, cancelled);
  world_.count(happening::order_failed, failed - cancelled);
}

} // namespace signet::simulation
