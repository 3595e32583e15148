// How the client sends a request: signing, the meaning of errors, and retries.
#include "messages/seams.hpp"
#include "storage/s3/client.hpp"

#include <charconv>
#include <thread>

namespace signet::storage::s3 {
namespace {

/// Only the error code of an answer is shown. Its message may quote the signed request, including the session token.
std::string error_code_in(const xml_element& xml, const credentials& used) {
  constexpr std::size_t code_bytes_max = 64;
  const auto code = xml.text_of("Code");
  const bool is_word =
      code.size() <= code_bytes_max && std::ranges::all_of(code, [](unsigned char c) { return std::isalnum(c) != 0; });
  return is_word && code != used.secret && code != used.session_token ? code : std::string{};
}

const char* verb_of(std::string_view method, bool is_of_object) {
  if (method == "GET")
    return is_of_object ? "read" : "query";
  return method == "DELETE" ? "delete" : "write";
}

} // namespace

client::client(access how, location where, client_options options)
    : access_{std::move(how)}, where_{std::move(where)}, options_{std::move(options)}, transport_{
                                                                                           access_.ca_file,
                                                                                           options_.interrupted} {}

result<client> client::open(std::string_view url, const variables& from, client_options options) {
  if (const auto given = from.find("AWS_MAX_ATTEMPTS"); given != from.end() && !given->second.empty()) {
    const auto& text = given->second;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), options.attempts);
    if (read.ec != std::errc{} || read.ptr != text.data() + text.size() || options.attempts == 0)
      return fail(ec::configuration, "AWS_MAX_ATTEMPTS must be a whole number of 1 or more, not \"" + text + "\"");
  }
  return parse_location(url).and_then([&](const location& where) {
    return read_access(from, where.bucket).transform([&](const access& how) { return client{how, where, options}; });
  });
}

client::refusal client::refusal_of(const answer& got, const credentials& used) const {
  const auto code = error_code_in(got.xml, used);
  const auto said = "the server answered " + std::to_string(got.status) + (code.empty() ? "" : " " + code);
  const auto misconfigured = [&](const std::string& advice) { return refusal{{ec::configuration, said + advice}}; };
  if (code == "RequestTimeTooSkewed")
    return misconfigured("; its clock differs from this machine's by " +
                         std::to_string(std::abs(skew_.value_or(std::chrono::seconds{}).count())) +
                         " s. Correct the clock");
  if (code == "NoSuchBucket")
    return misconfigured("; create the bucket first");
  if (got.status / 100 == 3 || code == "AuthorizationHeaderMalformed")
    return misconfigured("; check the endpoint and the region (" + access_.region + "). Redirects are not followed");
  if (code == "ExpiredToken" || code == "InvalidToken" || got.status == 401 || got.status == 403)
    return misconfigured("; check the credentials and their permissions");
  if (got.status == 404 && !code.empty()) // without a code, it may come from a proxy or another kind of server
    return {{ec::not_found, said}};
  if (got.status == 412)
    return {{ec::already_exists, said}};
  if (got.status == 416)
    return {{ec::corrupt, "the object is truncated"}};
  if (got.status == 501 || code == "NotImplemented")
    return {{ec::wrong_format, said}};
  const bool is_transient = got.status >= 500 || got.status / 100 == 2 || got.status == 408 || got.status == 409 ||
                            got.status == 429 || code == "RequestTimeout" || code == "IncompleteBody" ||
                            code == "XAmzContentSHA256Mismatch" || code == "BadDigest";
  return {{ec::io, said}, is_transient, got.retry_after};
}

std::expected<client::answer, client::refusal> client::attempt(const request& what, const std::string& body_sha256) {
  constexpr std::size_t error_bytes_max = 64 << 10;
  const auto as = access_.current_credentials();
  if (!as) // the file may be in the middle of being rewritten
    return std::unexpected(refusal{as.error(), true});
  const auto host = access_.virtual_hosted ? where_.bucket + "." + access_.host : access_.host;
  auto path = access_.virtual_hosted ? std::string{} : "/" + where_.bucket;
  if (what.name || path.empty())
    path += "/" + (what.name ? percent_encoded(where_.prefix + *what.name, true) : "");
  unsigned_request plain{what.method, path, query_text(what.query), what.headers, body_sha256};
  plain.headers["host"] = host;
  if (plain.method == "PUT") // Object Lock requires a checksum, and all providers accept this one.
    plain.headers["content-md5"] = md5_base64(what.body);
  const auto url = access_.scheme + "://" + host + path + (plain.query.empty() ? "" : "?" + plain.query);
  auto response =
      transport_.exchange({what.method, url, sign(std::move(plain), *as, access_.region, system_clock().wall()),
                           what.body, std::max(what.answer_bytes_max, error_bytes_max), options_.stall_timeout});
  if (!response)
    return std::unexpected(refusal{response.error(), response.error().code == ec::io});
  answer got{std::move(*response)};
  if (got.date)
    skew_ = std::chrono::seconds{static_cast<std::int64_t>(value(*got.date) - value(system_clock().wall())) / 1'000};
  const bool is_good = got.status / 100 == 2;
  const bool is_content = is_good && what.xml_root.empty() && what.method == std::string_view{"GET"};
  if (!is_content)
    got.xml = parse_xml(as_text(got.body)).value_or(xml_element{});
  if (!is_good || got.xml.name == "Error")
    return std::unexpected(refusal_of(got, *as));
  // Google Cloud Storage lists versions under the root element of an ordinary listing.
  const bool lists_generations = what.query.contains("versions") && got.xml.name == "ListBucketResult";
  if (!what.xml_root.empty() && got.xml.name != what.xml_root && !lists_generations)
    return std::unexpected(refusal{{ec::io, "the answer is incomplete, or is not from an S3 server"}, true});
  return got;
}

void client::back_off(unsigned failures, std::chrono::milliseconds at_least) const {
  constexpr std::chrono::milliseconds backoff_max{10'000}, poll{50};
  const auto limit = std::min(options_.first_backoff * (1 << std::min(failures - 1, 16U)), backoff_max);
  std::array<std::uint8_t, 1> jitter{};
  system_random().fill(jitter);
  const auto pause = std::max<std::chrono::milliseconds>(at_least, limit / 2 + limit * jitter[0] / 512);
  for (auto left = pause; left.count() > 0 && !options_.interrupted(); left -= poll)
    std::this_thread::sleep_for(std::min(left, poll));
}

result<client::answer> client::send(const request& what) {
  const auto failed = [&](const error& why) {
    return fail_explained(why.code, std::string{"cannot "} + verb_of(what.method, what.name.has_value()) + " " +
                                        where_.url_of(what.name.value_or("")) + " at " + access_.host + ": " +
                                        why.context);
  };
  const auto body_sha256 = sha256_hex(what.body);
  for (unsigned attempts = 1; !options_.interrupted(); ++attempts) {
    auto got = attempt(what, body_sha256);
    if (got)
      return std::move(*got);
    if (!options_.interrupted() && (!got.error().is_transient || attempts >= options_.attempts))
      return failed(got.error().why);
    back_off(attempts, got.error().retry_after);
  }
  return failed({ec::io, "interrupted"});
}

} // namespace signet::storage::s3
