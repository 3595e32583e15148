// signet seal: what proves, without any node, that a message was accepted.

#include "clients/cpp/proof_requests.hpp"
#include "storage/seals/seal_json.hpp"
#include "storage/seals/sealing.hpp"
#include "storage/views/read.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/heads.hpp"
#include "tools/cli/unlocking.hpp"

#include <charconv>
#include <functional>
#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

namespace signet::cli {
namespace {

using nlohmann::ordered_json;

struct seal_flags {
  std::string data = "signet-data", what, file, as, since;
  std::optional<std::uint64_t> index;
  std::optional<std::uint32_t> leaf;
  std::uint32_t wait_s = 10;
  std::vector<std::string> keys;
  tls_trust trust;
};

constexpr std::size_t entries_per_transaction = 256;

/// A document: people read it, and keep it as a file.
void print_document(const ordered_json& what, const common_flags& common) { std::cout << what.dump(common.json ? -1 : 2) << "\n"; }

/// Which message is meant: at least one of the two.
struct message_name {
  std::optional<link> message;
  std::optional<std::uint64_t> index;
};
result<message_name> read_name(const seal_flags& flags) {
  if (const auto message = link::parse(flags.what))
    return message_name{*message, flags.index};
  std::uint64_t index = 0;
  const auto* end = flags.what.data() + flags.what.size();
  if (flags.what.empty() || std::from_chars(flags.what.data(), end, index).ptr != end)
    return fail(ec::configuration, "'" + flags.what + "' is neither a link nor the index of a log entry");
  return message_name{std::nullopt, index};
}

result<storage::message_place> find_by_link(const storage::environment& store, const link& message, std::optional<std::uint64_t> index) {
  auto from = index ? log_index{*index} : storage::read_applied(store.read()).index;
  do {
    if (const auto found = storage::find_accepted(store.read(), message, from, index ? 1 : entries_per_transaction))
      return *found;
  } while (!index && value(from) > 0);
  return fail(ec::not_found, "no message with this link was accepted here");
}

result<storage::message_place> find_by_index(const storage::environment& store, std::uint64_t index, const seal_flags& flags) {
  const auto txn = store.read();
  const auto batch = index > 0 && index <= value(storage::read_applied(txn).index) ? storage::find_sealed_batch(txn, log_index{index})
                                                                                   : std::nullopt;
  if (!batch || batch->accepted.size() == 0)
    return fail(ec::not_found, "entry " + std::to_string(index) + " holds no message that was accepted, or has been pruned");
  if (flags.leaf)
    return storage::message_place{log_index{index}, *flags.leaf};
  if (batch->accepted.size() > 1)
    return fail(ec::configuration, "entry " + std::to_string(index) + " holds several messages: give the link, or --leaf 0 to " +
                                     std::to_string(batch->size - 1));
  return storage::message_place{log_index{index}, batch->accepted.at(0)};
}

/// A message that has just been accepted is sealed some seconds later.
result<seal> wait_for_seal(const storage::environment& store, const storage::message_place& place, std::uint32_t wait_s) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{wait_s};
  storage::stored_tree tree;
  for (;;) {
    if (auto made = storage::make_seal(store.read(), tree, place.index, place.leaf))
      return std::move(*made);
    if (storage::find_tree_head_over(store.read(), place.index))
      return fail(ec::not_found, "message " + std::to_string(place.leaf) + " of entry " + to_string(place.index) + " was not accepted");
    if (std::chrono::steady_clock::now() >= until)
      return fail(ec::not_found, "entry " + to_string(place.index) + " is not sealed yet; make sure that the node is running, and try "
          "again in a few seconds");
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }
}

int make(const seal_flags& flags, const common_flags& common) {
  const auto store = open_store(flags.data, common);
  if (!store)
    return report(store.error(), common);
  const auto named = read_name(flags);
  if (!named)
    return report(named.error(), common);
  const auto place = named->message ? find_by_link(**store, *named->message, named->index) : find_by_index(**store, *named->index, flags);
  const auto made = place ? wait_for_seal(**store, *place, flags.wait_s) : std::unexpected(place.error());
  if (!made)
    return report(made.error(), common);
  print_document(storage::to_json(*made), common);
  return exit_good;
}

int head(const seal_flags& flags, const common_flags& common) {
  const auto store = open_store(flags.data, common);
  if (!store)
    return report(store.error(), common);
  const auto newest = storage::find_tree_head((*store)->read());
  if (!newest)
    return report({ec::not_found, "nothing is sealed yet"}, common);
  print_document(storage::to_json(*newest), common);
  return exit_good;
}

// ---- asked of a node, over MQTT --------------------------------------------------------------------------------------

/// The JSON form of proofs belongs to storage/seals, which the client library must not include.
result<std::string> ask(client& node, const proof_request& what, std::uint32_t wait_s) {
  return request_proof(node, storage::to_text(what), std::chrono::seconds{wait_s}, [](std::string_view answer) {
    const auto refused = storage::read_proof_refusal(answer);
    return refused ? std::optional{refused_proof{refused->error, refused->retry_after_ms}} : std::nullopt;
  });
}

int ask_for_seal(const seal_flags& flags, const common_flags& common) {
  const auto named = read_name(flags);
  if (!named)
    return report(named.error(), common);
  if (!named->index)
    return report({ec::configuration, "with --as, give the log index from the message's receipt or delivery: --index N"}, common);
  const auto node = connect_as(flags.as, flags.trust, common);
  if (!node)
    return report(node.error(), common);
  const auto answer = ask(**node, seal_request{log_index{*named->index}, named->message}, flags.wait_s);
  const auto made = answer ? storage::read_seal(*answer) : std::unexpected(answer.error());
  if (!made)
    return report(made.error(), common);
  (*node)->leave();
  if (const auto good = check_seal(*made, log_index{*named->index}, named->message, (*node)->node().cluster); !good)
    return report(good.error(), common);
  if (!signet::verify(*made, pinned_keys(home::find(common.home))))
    std::cerr << "signet: no node that you have logged in to vouches for this seal. Ask its operator for the key, and check it with: "
                 "signet seal verify FILE --key KEY\n";
  print_document(storage::to_json(*made), common);
  return exit_good;
}

result<std::optional<tree_head>> read_kept(const std::string& file) {
  if (file.empty())
    return std::optional<tree_head>{};
  return read_kept_head(file).transform([](const tree_head& kept) { return std::optional{kept}; });
}

int ask_for_head(const seal_flags& flags, const common_flags& common) {
  const auto kept = read_kept(flags.since);
  if (!kept)
    return report(kept.error(), common);
  const auto node = connect_as(flags.as, flags.trust, common);
  if (!node)
    return report(node.error(), common);
  const auto answer = ask(**node, consistency_request{*kept ? (*kept)->size : 0}, flags.wait_s);
  const auto grown = answer ? storage::read_consistency_proof(*answer) : std::unexpected(answer.error());
  if (!grown)
    return report(grown.error(), common);
  (*node)->leave();
  if (const auto ours = check_cluster(grown->head, (*node)->node().cluster); !ours)
    return report(ours.error(), common);
  print_document(storage::to_json(*grown), common);  // also if it does not hold: it is signed, and shows what the node says
  const auto good = signet::verify(*grown, *kept, std::span{&grown->head.key, 1});
  return good ? exit_good : report(good.error(), common);
}

// ----------------------------------------------------------------------------------------------------------------------

int keys(const seal_flags& flags, const common_flags& common) {
  const auto store = open_store(flags.data, common);
  if (!store)
    return report(store.error(), common);
  for (const auto& each : storage::read_sealing_keys((*store)->read())) {
    const bool stands = value(each.row.ended) == 0;
    if (common.json)
      print({{"key", each.key.hex()}, {"node_key", each.row.node.hex()}, {"since", value(each.row.since)}, {"stands", stands}});
    else
      std::cout << each.key.hex() << "  of node " << each.row.node.hex() << (stands ? "" : "  replaced") << "\n";
  }
  return exit_good;
}

int verify_consistency(const seal_flags& flags, const result<bytes>& text, std::span<const public_key> trusted, const common_flags& common) {
  const auto kept = read_kept(flags.since);
  if (!kept)
    return report(kept.error(), common);
  const auto read = text ? storage::read_consistency_proof(as_text(*text)) : std::unexpected(text.error());
  if (!read)
    return report(fail(read.error(), flags.file + ": " + read.error().context).error(), common);
  if (const auto good = signet::verify(*read, *kept, trusted); !good)
    return report(good.error(), common);
  if (common.json)
    print({{"good", true}, {"cluster", read->head.cluster.hex()}, {"old_size", read->old_size}, {"size", read->head.size}});
  else
    std::cout << paint(colour::green, "the same log") << "  " << read->old_size << " records then, " << read->head.size << " at "
              << utc_text(value(read->head.time)) << "\n";
  return exit_good;
}

int verify(const seal_flags& flags, const common_flags& common) {
  std::vector<public_key> trusted;
  for (const auto& text : flags.keys) {
    const auto key = public_key::parse(text);
    if (!key)
      return report({ec::configuration, "invalid key \"" + text + "\": --key takes 64 hexadecimal digits, as printed by: signet seal keys"},
                    common);
    trusted.push_back(*key);
  }
  if (trusted.empty())
    trusted = pinned_keys(home::find(common.home));
  const auto text = read_saved_text(flags.file, storage::seal_bytes_max);
  if (!flags.since.empty())
    return verify_consistency(flags, text, trusted, common);
  const auto read = text ? storage::read_seal(as_text(*text)) : std::unexpected(text.error());
  if (!read)
    return report(fail(read.error(), flags.file + ": " + read.error().context).error(), common);
  if (const auto good = signet::verify(*read, trusted); !good)
    return report(good.error(), common);
  if (common.json)
    print({{"good", true}, {"message", read->message.hex()}, {"cluster", read->head.cluster.hex()}, {"index", value(read->index)},
           {"signing_key", read->signer.hex()}, {"before_ms", value(read->head.time)}});
  else
    std::cout << paint(colour::green, "sealed") << "  message " << read->message.hex() << "\n  signed by " << read->signer.hex()
              << "\n  accepted by cluster " << read->head.cluster.hex() << " at index " << value(read->index) << ", before "
              << utc_text(value(read->head.time)) << "\n";
  return exit_good;
}

} // namespace

void add_seal_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<seal_flags>();
  auto* sealed = app.add_subcommand("seal",
                                    "Print a message's seal: a proof that the cluster accepted it, which anybody can verify offline");
  sealed->require_subcommand(0, 1);
  sealed->add_option("MESSAGE", flags->what, "Link (hash) of the message, or the log index in its receipt");
  sealed->add_option("--index", flags->index,
                     "Log index of the message when MESSAGE is a link; it avoids a search, and --as requires it")->option_text("N");
  auto* leaf = sealed->add_option("--leaf", flags->leaf, "Position of the message in its log entry, counted from 0")->option_text("N");
  sealed->add_option("--data", flags->data, "Data directory of the node, which may be running")->capture_default_str()->option_text("DIR");
  const auto over_mqtt = [flags, &call](CLI::App& command) {
    auto* as = command.add_option("--as", flags->as, "Query a node over MQTT as this local identity, instead of reading --data")
      ->option_text("NAME");
    add_network(command, call, flags->trust);
    return as;
  };
  over_mqtt(*sealed)->excludes(leaf);
  sealed->add_option("--wait", flags->wait_s, "Seconds to wait for a recent message to be sealed")
    ->capture_default_str()->option_text("SECONDS");
  add_key_file(*sealed, call);
  add_json(*sealed, call);
  example(*sealed, "signet seal 41 --as alice >message.seal\n  signet seal verify message.seal");

  auto* checked = sealed->add_subcommand("verify", "Verify a seal, or the consistency of two tree heads, without contacting a node");
  checked->add_option("FILE", flags->file, "File that holds the seal or, with --since, the newer tree head")->required();
  checked->add_option("--since", flags->since, "Earlier tree head; verify that the log in FILE extends it")
    ->check(not_empty())->option_text("FILE");
  checked->add_option("--key", flags->keys,
                      "Sealing key or node key to trust; repeatable (default: the keys of the nodes that you have logged in to)")
    ->option_text("KEY");
  add_home(*checked, call);
  add_json(*checked, call);
  example(*checked, "signet seal verify message.seal");

  auto* newest = sealed->add_subcommand("head",
                                        "Print the latest signed tree head; save it to detect a rewritten log later with signet "
                                        "verify --checkpoint");
  newest->add_option("--data", flags->data, "Data directory of the node, which may be running")->capture_default_str()->option_text("DIR");
  add_key_file(*newest, call);
  add_json(*newest, call);
  newest->add_option("--since", flags->since, "Earlier tree head; verify that the current log extends it (requires --as)")
    ->check(not_empty())->needs(over_mqtt(*newest))->option_text("FILE");
  example(*newest, "signet seal head --as alice >monday.head\n  signet seal head --as alice --since monday.head >tuesday.head");

  auto* listed = sealed->add_subcommand("keys", "List the cluster's sealing keys");
  listed->add_option("--data", flags->data, "Data directory of the node, which may be running")->capture_default_str()->option_text("DIR");
  add_key_file(*listed, call);
  add_json(*listed, call);
  example(*listed, "signet seal keys");

  sealed->callback([flags, checked, newest, listed, &call] {
    call.code = guarded(call.flags, [&] {
      if (checked->parsed())
        return verify(*flags, call.flags);
      if (newest->parsed())
        return flags->as.empty() ? head(*flags, call.flags) : ask_for_head(*flags, call.flags);
      if (listed->parsed())
        return keys(*flags, call.flags);
      if (flags->what.empty())
        return report({ec::configuration, "MESSAGE is missing; give the link of the message, or the log index from its receipt"}, call.flags);
      return flags->as.empty() ? make(*flags, call.flags) : ask_for_seal(*flags, call.flags);
    });
  });
}

} // namespace signet::cli
