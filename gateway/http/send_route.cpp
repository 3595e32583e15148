// POST /v1/messages/{recipient}
#include "gateway/accounts/credentials.hpp"
#include "gateway/http/request_body.hpp"
#include "gateway/http/sending.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

struct post_request {
  submission message;
  std::string file_name;
  std::optional<std::string> key;
  std::chrono::seconds wait;
};

result<post_request> read_post_request(const exchange& at, const std::string& recipient) {
  constexpr std::size_t file_name_bytes_max = 255;
  const auto& request = at.request;
  if (auto known = request.allow_parameters({"type", "reply_to", "ttl", "name", "wait"}); !known)
    return std::unexpected(known.error());
  const auto to = at.shared.names.find_recipient(*at.user.config, recipient);
  const auto ttl_s = to.and_then([&](const permalink&) { return request.number("ttl", UINT32_MAX, 0); });
  const auto wait = ttl_s.and_then([&](std::uint32_t) { return at.wait_time(); });
  if (!wait)
    return std::unexpected(wait.error());
  const auto reply_to = request.query.contains("reply_to") ? link::parse(request.parameter("reply_to")) : link{};
  if (!reply_to)
    return fail(ec::configuration, "reply_to must be the id of a message (64 hexadecimal digits)");
  const auto file_name = request.query.contains("name") ? request.parameter("name") : "body";
  if (file_name.empty() || file_name.size() > file_name_bytes_max || !mqtt::is_text(file_name))
    return fail(ec::configuration, "name must be UTF-8 text of 1 to 255 bytes");
  if (const auto coding = ascii_lowercase(request.header("content-encoding")); !coding.empty() && coding != "identity")
    return fail(ec::configuration,
                "a message cannot carry a Content-Encoding; send the body uncompressed, or as application/gzip");
  post_request out{{*to, {request.parameter("type"), request.header("content-type"), {}, *reply_to, *ttl_s, {}}},
                   file_name,
                   {},
                   *wait};
  auto without_body = out.message.message;
  if (auto valid = complete_message(without_body); !valid)
    return std::unexpected(valid.error());
  if (!request.headers.contains("idempotency-key"))
    return out;
  return parse_idempotency_key(request.header("idempotency-key")).transform([&](std::string key) {
    out.key = std::move(key);
    return std::move(out);
  });
}

std::optional<deduplication_key> key_for(const account_config& account, const post_request& request,
                                         const request_body& body) {
  if (!request.key)
    return std::nullopt;
  const auto& message = request.message.message;
  return idempotency_key(account, *request.key,
                         keyed_hash(account, "request",
                                    {as_text(request.message.to.view()), message.type, message.content_type,
                                     as_text(message.reply_to.view()), std::to_string(message.ttl_s),
                                     body.is_file() ? request.file_name : "", as_text(body.hash().view())}));
}

bool has_known_key(const exchange& at, const post_request& request) {
  return request.key && is_key_known(at, idempotency_key(*at.user.config, *request.key, {}).name);
}

} // namespace

status send_message(const exchange& at, const std::string& recipient) {
  auto request = read_post_request(at, recipient);
  auto body = request.and_then([&](const post_request&) {
    return request_body::read(at, at.request.query.contains("name"), [&] { return has_known_key(at, *request); });
  });
  if (!body)
    return std::unexpected(body.error());
  if (body->is_file() && at.request.query.contains("type"))
    return fail(ec::configuration,
                "a file has no type of its own; leave out the parameter type, or send at most 192,000 bytes");
  const auto key = key_for(*at.user.config, *request, *body);
  const auto pending = std::make_shared<pending_send>();
  const posted_at_exit finish{at, input::send_ended{pending}};
  if (request->wait.count() > 0)
    at.post(input::reply_awaited{pending, request->message.to});
  // A repeated request must not upload its file again.
  const bool asks_first = key && body->is_file();
  if (asks_first)
    at.post(input::send_repeated{pending, *key});
  if (!asks_first || !pending->is_key_known.take(in(cluster_timeout), [&] { return at.is_wanted(); }).value_or(false)) {
    if (auto completed = body->put_into(request->message, request->file_name, at); !completed)
      return completed;
    at.post(input::send_submitted{pending, request->message, key});
  }
  return await_answer(at, pending, key, request->wait).transform([&](const send_answer& answer) {
    respond_with_reply(at, answer, [&] { return respond_accepted(at, request->message.to, answer); });
  });
}

} // namespace signet::gateway
