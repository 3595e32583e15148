#include "storage/seals/seal_json.hpp"

#include "messages/envelope/batch.hpp"
#include "messages/util/json_fields.hpp"
#include "messages/util/json_input.hpp"

namespace signet::storage {
namespace {

using json_fields::get;
using json_fields::get_object;
using json_fields::json;
using json_fields::number;
using json_fields::read;
using json_fields::text;
using json_fields::text_of;
using json_fields::wrong_field;

constexpr std::size_t path_max = 64;
/// Tree heads come some two seconds apart.
constexpr std::uint64_t ask_again_ms = 1'000;
constexpr std::size_t accepted_bytes_max = 2 + 4 * batch_messages_max;

void read(const json& from, const char* name, std::vector<digest>& out) {
  const auto& list = get(from, name);
  if (!list.is_array() || list.size() > path_max)
    throw wrong_field{name};
  for (const auto& each : list) {
    const auto hash = digest::parse(text_of(each, name));
    if (!hash)
      throw wrong_field{name};
    out.push_back(*hash);
  }
}

json path_to_json(const std::vector<digest>& path) {
  auto out = json::array();
  for (const auto& each : path)
    out.push_back(each.hex());
  return out;
}

tree_head head_from_json(const json& from) {
  tree_head out;
  read(from, "cluster", out.cluster);
  out.size = number(from, "size");
  read(from, "root", out.root);
  out.time = wall_ms{number(from, "time_ms")};
  read(from, "key", out.key);
  read(from, "signature", out.proof);
  return out;
}

std::optional<sealing_key_claim> claim_from_json(const json& from) {
  if (!from.contains("sealing_key"))
    return std::nullopt;
  const auto& claim = get_object(from, "sealing_key");
  sealing_key_claim out;
  read(claim, "key", out.key);
  read(claim, "node_key", out.node);
  read(claim, "key_signature", out.by_key);
  read(claim, "node_signature", out.by_node);
  return out;
}
json to_json(const sealing_key_claim& claim) {
  return {{"key", claim.key.hex()},
          {"node_key", claim.node.hex()},
          {"key_signature", claim.by_key.hex()},
          {"node_signature", claim.by_node.hex()}};
}

seal seal_from_json(const json& from) {
  seal out;
  read(from, "message", out.message);
  const auto& batch = get_object(from, "batch");
  out.leaf = static_cast<std::uint32_t>(number(batch, "leaf", batch_messages_max));
  out.leaf_count = static_cast<std::uint32_t>(number(batch, "leaf_count", batch_messages_max));
  read(batch, "path", out.batch_path);
  read(batch, "signing_key", out.signer);
  read(batch, "signature", out.proof);
  const auto& log = get_object(from, "log");
  out.index = log_index{number(log, "index")};
  read(log, "record", out.record);
  const auto accepted = text(log, "accepted");
  auto raw = accepted.size() <= 2 * accepted_bytes_max ? from_hex(accepted) : std::nullopt;
  if (!raw)
    throw wrong_field{"accepted"};
  out.accepted = std::move(*raw);
  read(log, "path", out.path);
  out.head = head_from_json(get_object(from, "head"));
  out.vouched = claim_from_json(from);
  return out;
}

consistency_proof consistency_from_json(const json& from) {
  consistency_proof out;
  out.old_size = number(from, "old_size");
  read(from, "path", out.path);
  out.head = head_from_json(get_object(from, "head"));
  out.vouched = claim_from_json(from);
  return out;
}

proof_request request_from_json(const json& from) {
  if (from.contains("old_size"))
    return consistency_request{number(from, "old_size")};
  seal_request out{log_index{number(from, "index")}, {}};
  if (from.contains("message"))
    read(from, "message", out.message.emplace());
  return out;
}
json to_json(const proof_request& asked) {
  if (const auto* kept = std::get_if<consistency_request>(&asked))
    return {{"old_size", kept->old_size}};
  const auto& of = std::get<seal_request>(asked);
  json out{{"index", value(of.index)}};
  if (of.message)
    out["message"] = of.message->hex();
  return out;
}

template <class Out, class Read>
result<Out> open(std::string_view text, std::size_t bytes_max, Read&& read) {
  if (text.size() > bytes_max)
    return fail(ec::too_large, "such a document has at most " + std::to_string(bytes_max) + " bytes");
  const auto from = parse_json<json>(text);
  if (!from.is_object())
    return fail(ec::malformed, "the document is not a JSON object");
  try {
    return read(from);
  } catch (const wrong_field& wrong) {
    return fail(ec::malformed, "\"" + std::string{wrong.name} + "\" is missing or invalid");
  }
}

} // namespace

json to_json(const tree_head& head) {
  return {{"cluster", head.cluster.hex()}, {"size", head.size},        {"root", head.root.hex()},
          {"time_ms", value(head.time)},   {"key", head.key.hex()}, {"signature", head.proof.hex()}};
}

json to_json(const seal& what) {
  json out{{"message", what.message.hex()},
           {"batch",
            {{"leaf", what.leaf},
             {"leaf_count", what.leaf_count},
             {"path", path_to_json(what.batch_path)},
             {"signing_key", what.signer.hex()},
             {"signature", what.proof.hex()}}},
           {"log",
            {{"index", value(what.index)},
             {"record", what.record.hex()},
             {"accepted", to_hex(what.accepted)},
             {"path", path_to_json(what.path)}}},
           {"head", to_json(what.head)}};
  if (what.vouched)
    out["sealing_key"] = to_json(*what.vouched);
  return out;
}

json to_json(const consistency_proof& what) {
  json out{{"old_size", what.old_size}, {"path", path_to_json(what.path)}, {"head", to_json(what.head)}};
  if (what.vouched)
    out["sealing_key"] = to_json(*what.vouched);
  return out;
}

std::string to_text(const seal& what) { return to_json(what).dump(); }
std::string to_text(const consistency_proof& what) { return to_json(what).dump(); }

result<seal> read_seal(std::string_view text) { return open<seal>(text, seal_bytes_max, seal_from_json); }
result<consistency_proof> read_consistency_proof(std::string_view text) { return open<consistency_proof>(text, seal_bytes_max, consistency_from_json); }

result<tree_head> read_tree_head(std::string_view text) {
  return open<tree_head>(text, seal_bytes_max, [](const json& from) { return head_from_json(from.contains("head") ? get_object(from, "head") : from); });
}

// ---- signet/v1/seal --------------------------------------------------------------------------------------------------

std::string to_text(const proof_request& asked) { return to_json(asked).dump(); }
result<proof_request> read_proof_request(std::string_view text) {
  return open<proof_request>(text, proof_request_bytes_max, request_from_json);
}

std::string to_text(proof_problem why, const std::optional<proof_request>& asked) {
  json out{{"error", name(why)}};
  if (passes(why))
    out["retry_after_ms"] = ask_again_ms;
  if (asked)
    out.update(to_json(*asked));
  return out.dump();
}

std::optional<proof_refusal> read_proof_refusal(std::string_view text) {
  auto read = open<proof_refusal>(text, seal_bytes_max, [](const json& from) {
    return proof_refusal{std::string{text_of(get(from, "error"), "error")}, from.contains("retry_after_ms") ? number(from, "retry_after_ms") : 0};
  });
  return read ? std::optional{std::move(*read)} : std::nullopt;
}

} // namespace signet::storage
