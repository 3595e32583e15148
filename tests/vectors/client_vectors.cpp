#include "tests/vectors/client_vectors.hpp"

#include "messages/envelope/delivery.hpp"
#include "messages/envelope/identity.hpp"
#include "messages/envelope/receipt.hpp"

namespace signet::vectors {
namespace {
using json = nlohmann::ordered_json;

template <class Id>
Id filled(std::uint8_t byte) {
  Id out;
  out.raw.fill(byte);
  return out;
}
signing_key seeded(std::uint8_t byte) {
  std::array<std::uint8_t, 32> seed;
  seed.fill(byte);
  return signing_key::from_seed(seed);
}

const auto reader = filled<permalink>(0xb2);
const auto cluster = filled<cluster_id>(0xc1);

/// An author, with one device and a second one later.
struct writer {
  signing_key update = seeded(81), device = seeded(82), second = seeded(83);
  identity_version first =
      make_first_identity({{{key_purpose::update, &update}, {key_purpose::sign, &device}}, {}, {}}).value();
  identity_version next =
      make_next_identity(
          first, {{{key_purpose::update, &update}, {key_purpose::sign, &device}, {key_purpose::sign, &second}}, {}, {}},
          update)
          .value();

  message_draft draft(const std::string& text) const {
    message_draft out;
    out.cluster = cluster;
    out.author = first.permalink();
    out.recipient = reader;
    out.time = wall_ms{1'700'000'000'000};
    out.body = to_bytes(as_bytes(text));
    return out;
  }
  /// The lane to the reader: "1", "2"…
  std::vector<built_message> lane(std::size_t count) const {
    lane_tail tail;
    std::vector<built_message> out;
    for (std::size_t n = 1; n <= count; ++n)
      out.push_back(make_message(draft(std::to_string(n)), tail).value());
    return out;
  }
};

/// A Delivery of one message, in a batch of its own.
std::string deliver(const signing_key& key, const built_message& message, std::uint64_t position) {
  const auto batch = stored_batch::open(make_batch(key, std::span{&message, 1}).value().serialised).value();
  delivery_builder out{65'536};
  if (!out.add(inbox_position{position}, log_index{100 + position}, batch, 0))
    throw std::logic_error{"a message does not fit"};
  return to_hex(out.finish());
}

json deliveries(const writer& who) {
  const auto lane = who.lane(3);
  const auto at = [&](std::size_t n, std::uint64_t position) { return deliver(who.device, lane[n - 1], position); };
  const auto changed = [&](auto&& change) {
    auto draft = who.draft("astray");
    change(draft);
    return make_message(draft, lane_number{2}, lane[0].link).value();
  };
  json out = json::array();
  // All hold but the last one, if `check` names what finds it out.
  const auto story = [&](const std::string& check, const std::string& why, std::vector<std::string> shown) {
    out.push_back({{"check", check}, {"why", why}, {"deliveries", std::move(shown)}});
  };
  story("", "three messages in order", {at(1, 1), at(2, 2), at(3, 3)});
  story("recipient", "a message to somebody else",
        {at(1, 1), deliver(who.device, changed([](auto& draft) { draft.recipient = filled<permalink>(0xb3); }), 2)});
  story("cluster", "a message of another cluster",
        {at(1, 1), deliver(who.device, changed([](auto& draft) { draft.cluster = filled<cluster_id>(0xc2); }), 2)});
  story("author", "signed by a key that is none of the author's", {at(1, 1), deliver(seeded(84), lane[1], 2)});
  story("once", "the same message again, at a new position", {at(1, 1), at(2, 2), at(1, 3)});
  story("order", "a message is left out of its lane", {at(1, 1), at(3, 2)});
  story("order", "the message before is another than the one that came",
        {at(1, 1), deliver(who.device, make_message(who.draft("2"), lane_number{2}, filled<link>(5)).value(), 2)});
  story("position", "a position is left out", {at(1, 1), at(2, 3)});
  return out;
}

json receipts(const writer& who) {
  const auto lane = who.lane(2);
  const auto sent = make_batch(who.device, lane).value();
  receipt good;
  good.root = sent.root;
  for (const auto& each : lane)
    good.lines.push_back({{outcome_code::accepted, log_index{7}, {}}, each.link});
  json out = json::array();
  const auto add = [&](bool holds, const std::string& why, const receipt& said) {
    out.push_back({{"check", "receipt"},
                   {"why", why},
                   {"batch", to_hex(sent.serialised)},
                   {"receipt", to_hex(make_receipt(said))},
                   {"holds", holds}});
  };
  add(true, "both messages accepted", good);
  auto wrong = good;
  wrong.root = filled<digest>(1);
  add(false, "of another batch", wrong);
  wrong = good;
  wrong.lines.pop_back();
  add(false, "an outcome too few", wrong);
  wrong = good;
  wrong.lines.push_back(good.lines.back());
  add(false, "an outcome too many", wrong);
  wrong = good;
  std::swap(wrong.lines[0], wrong.lines[1]);
  add(false, "outcomes of other messages", wrong);
  return out;
}

json identities(const writer& who) {
  const auto first = to_hex(who.first.serialised()), next = to_hex(who.next.serialised());
  const auto other =
      make_next_identity(who.first, {{{key_purpose::update, &who.update}, {key_purpose::sign, &who.second}}, {}, {}},
                         who.update)
          .value();
  json out = json::array();
  const auto add = [&](const std::string& check, const std::string& why, std::vector<std::string> known,
                       std::vector<std::string> shown, bool holds) {
    out.push_back({{"check", check},
                   {"why", why},
                   {"permalink", who.first.permalink().hex()},
                   {"known", std::move(known)},
                   {"shown", std::move(shown)},
                   {"holds", holds}});
  };
  add("published", "the version that was published stands in the answer", {first, next}, {first, next}, true);
  add("published", "\"ok\", and the version that was to be published is missing", {first, next}, {first}, false);
  add("chain", "an identity that has changed since", {first}, {first, next}, true);
  add("chain", "another second version than the one that is known", {first, next}, {first, to_hex(other.serialised())},
      false);
  add("chain", "the chain of nobody", {first}, {}, false);
  return out;
}

json seals(const json& seal) {
  json out = json::array();
  const auto add = [&](const std::string& why, const json& message, const json& index, bool holds) {
    out.push_back({{"check", "seal"},
                   {"why", why},
                   {"asked", {{"index", index}, {"message", message}}},
                   {"seal", seal},
                   {"holds", holds}});
  };
  add("the seal of the message that was asked for", seal["message"], seal["log"]["index"], true);
  add("a good seal of another message", filled<link>(1).hex(), seal["log"]["index"], false);
  add("a good seal of another entry", seal["message"], seal["log"]["index"].get<std::uint64_t>() + 1, false);
  return out;
}
} // namespace

json client_vectors(const json& seal) {
  const writer who;
  return {{"about", "All of this is well-formed and well signed. What does not hold is found out only by the check "
                    "that is named: the table in "
                    "section 13.1 of docs/protocol.md. Of `deliveries` with a `check` the last one does not hold. "
                    "`known`: versions that the client "
                    "has seen or made, `shown`: what the node answers"},
          {"reader", reader.hex()},
          {"cluster_id", cluster.hex()},
          {"author", {{"permalink", who.first.permalink().hex()}, {"versions", {to_hex(who.first.serialised())}}}},
          {"stories", deliveries(who)},
          {"receipts", receipts(who)},
          {"identities", identities(who)},
          {"seals", seals(seal)}};
}

} // namespace signet::vectors
