// An order saga. An order reserves its items in parallel, waits for the payment, and releases the items if anything
// fails or the customer cancels. Set the time to pay with: signet bot config shop payment_window_ms=900000
#include "saga.capnp.h"

#include <signet/bot.hpp>

#include <algorithm>
#include <charconv>

namespace {

using namespace saga;
using namespace signet::bots;
using namespace std::chrono_literals;

constexpr auto usage = "Say: order ID ITEM[,ITEM...], cancel ID, status ID, pay ID, supply ITEM N, or left ITEM.";

std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> parts;
  for (std::size_t at = 0; at <= text.size(); at += parts.back().size() + 1)
    parts.emplace_back(text.substr(at, text.find(separator, at) - at));
  return parts;
}

bool has_empty(const std::vector<std::string>& parts) { return std::ranges::count(parts, "") > 0; }

bool is_item_list(std::string_view text) {
  const auto items = split(text, ',');
  return !has_empty(items) && items.size() <= turn_waits_max;
}

bool is_count(std::string_view text) {
  std::uint32_t count = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), count);
  return read.ec == std::errc{} && read.ptr == text.data() + text.size();
}

void route_command(context& c) {
  const auto words = split(c.text(), ' ');
  c.validate(!has_empty(words), usage);
  const auto is = [&](std::string_view verb, std::size_t arguments) {
    return words[0] == verb && words.size() == arguments + 1;
  };
  if (is("order", 2) && is_item_list(words[2]))
    c.tell("order", words[1], words[2]);
  else if (is("cancel", 1))
    c.cancel("order", words[1]);
  else if (is("status", 1))
    c.reply(c.query("order", words[1], "status"));
  else if (is("pay", 1))
    c.tell("payment", words[1], "pay");
  else if (is("supply", 2) && is_count(words[2]))
    c.tell("stock", words[1], "supply " + words[2]);
  else if (is("left", 1))
    c.reply(c.query("stock", words[1], "left"));
  else
    c.refuse(usage);
}

dialogue place_order(context& c) {
  const auto id = c.key().text();
  const auto items = split(c.text(), ',');
  c.validate(c.state<Order>().getStatus() == "unknown", "Order " + id + " exists.");
  std::string reason = "It was not paid in time.";
  try {
    c.state<Order>().setStatus("reserving");
    std::vector<wait_handle> reservations;
    for (const auto& item : items)
      reservations.push_back(c.call("stock", item, "reserve " + id));
    co_await c.timeout(c.all(reservations), 10s);

    c.state<Order>().setStatus("awaiting payment");
    c.reply("Order " + id + " is reserved.");
    co_await c.sleep(milliseconds{std::stoll(c.config("payment_window_ms", "900000"))});
    const auto payment = co_await c.call("payment", id, "check");
    if (payment == "paid") {
      c.state<Order>().setStatus("confirmed");
      c.reply("Order " + id + " is confirmed.");
      co_return;
    }
  } catch (const call_failed& why) { // an item is sold out, the timeout has passed, or the order was cancelled
    reason = why.what();
  }
  // A reservation that was not answered may still have been made, so every item is released.
  for (const auto& item : items)
    c.tell("stock", item, "release " + id);
  c.state<Order>().setStatus("failed");
  c.reply("Order " + id + " failed: " + reason);
}

void change_stock(context& c) {
  const auto words = split(c.text(), ' ');
  const auto holds = c.table<Hold>("holds");
  auto stock = c.state<Stock>();
  if (words[0] == "supply") {
    stock.setCount(stock.getCount() + std::stoull(words[1]));
  } else if (words[0] == "reserve") {
    c.validate(stock.getCount() > 0, c.key().text() + " is sold out.");
    stock.setCount(stock.getCount() - 1);
    auto hold = holds.change(words[1]);
    hold.setUnits(hold.getUnits() + 1); // an order may list an item more than once
  } else if (const auto hold = holds.find(words[1])) {
    stock.setCount(stock.getCount() + hold->getUnits());
    holds.erase(words[1]);
  }
}

void handle_payment(context& c) {
  if (c.text() == "pay")
    c.state<Payment>().setPaid(true);
  else
    c.reply(c.state<Payment>().getPaid() ? "paid" : "unpaid");
}

} // namespace

SIGNET_BOT(shop) {
  on_text(route_command);

  auto& order = actor_kind("order");
  order.on_text(place_order);
  order.on_query("status", [](context& c) { c.reply(c.state<Order>().getStatus().cStr()); });

  auto& stock = actor_kind("stock");
  stock.on_text(change_stock);
  stock.on_query("left", [](context& c) { c.reply(std::to_string(c.state<Stock>().getCount())); });

  actor_kind("payment").on_text(handle_payment);
}
