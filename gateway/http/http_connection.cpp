#include "gateway/http/http_connection.hpp"

#include "actors/bridge/websocket.hpp"
#include "gateway/runtime/monitoring.hpp"
#include "messages/seams.hpp"
#include "messages/util/json_struct.hpp"

#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/status.hpp>

namespace signet::gateway {
namespace {

namespace http = boost::beast::http;
using namespace std::chrono_literals;

constexpr std::size_t head_bytes_max = 16 << 10;

struct problem_details {
  std::string type = "about:blank", title{};
  std::uint32_t status = 0;
  std::string detail{}, code{};
  SIGNET_JSON_FIELDS(type, title, status, detail, code)
};

std::string title_of(unsigned status) { return std::string{http::obsolete_reason(http::int_to_status(status))}; }

} // namespace

unsigned http_status_for(ec code) {
  switch (code) {
    case ec::malformed:
    case ec::configuration: return 400;
    case ec::not_authorized:
    case ec::banned:
    case ec::not_invited: return 403;
    case ec::unknown_identity:
    case ec::not_found: return 404;
    case ec::not_private: return 409;
    case ec::too_large: return 413;
    case ec::already_exists: return 422;
    case ec::rate_limited:
    case ec::quota:
    case ec::overloaded: return 429;
    case ec::unavailable: return 503;
    case ec::unknown_outcome: return 504;
    case ec::disk_full: return 507;
    default: return 500;
  }
}

struct http_connection::parser final : http::basic_parser<true> {
  using text = boost::beast::string_view;
  using problem_code = boost::beast::error_code;

  explicit parser(bytes& into) : body{into} {
    header_limit(head_bytes_max);
    body_limit(std::numeric_limits<std::uint64_t>::max());
  }
  void on_request_impl(http::verb, text method, text to, int its_version, problem_code&) override {
    request.method = std::string{method};
    target = std::string{to};
    version = its_version;
  }
  void on_field_impl(http::field, text name, text content, problem_code&) override {
    if (is_header_done())
      return; // a trailer
    const auto [field, is_first] = request.headers.try_emplace(ascii_lowercase({name.data(), name.size()}));
    field->second.append(is_first ? "" : ", ").append(content.data(), content.size());
  }
  std::size_t on_body_impl(text part, problem_code&) override {
    append(body, as_bytes(std::string_view{part.data(), part.size()}));
    return part.size();
  }
  std::size_t on_chunk_body_impl(std::uint64_t, text part, problem_code& problem) override {
    return on_body_impl(part, problem);
  }
  void on_response_impl(int, text, int, problem_code&) override {}
  void on_header_impl(problem_code&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, problem_code&) override {}
  void on_chunk_header_impl(std::uint64_t, text, problem_code&) override {}
  void on_finish_impl(problem_code&) override {}

  bytes& body;
  http_request request;
  std::string target;
  int version = 0;
  std::size_t head_bytes = 0;
};

http_connection::http_connection(http_transport& transport) : transport_{transport} {}
http_connection::~http_connection() = default;

result<bool> http_connection::parse_some(std::chrono::milliseconds timeout) {
  boost::beast::error_code problem = http::error::need_more;
  const bool is_in_head = !parser_->is_header_done();
  // Empty lines before a request are ignored (RFC 9112, section 2.2).
  if (!parser_->got_some()) {
    const auto blank = std::min(input_.size(), as_text(input_).find_first_not_of("\r\n"));
    input_.erase(input_.begin(), input_.begin() + static_cast<std::ptrdiff_t>(blank));
    parser_->head_bytes += blank;
  }
  // Beast 1.74 fails an assertion if it gets less than the shortest last chunk, "0\r\n\r\n".
  const std::size_t input_bytes_min = !is_in_head && parser_->chunked() ? 5 : 1;
  if (input_.size() >= input_bytes_min) {
    const auto used = parser_->put(boost::asio::buffer(input_), problem);
    input_.erase(input_.begin(), input_.begin() + static_cast<std::ptrdiff_t>(used));
    parser_->head_bytes += is_in_head ? used : 0;
  }
  // Beast applies its own limit to each call only.
  const auto unparsed = problem == http::error::need_more ? input_.size() : 0;
  if (problem == http::error::header_limit || (is_in_head ? parser_->head_bytes : 0) + unparsed > head_bytes_max)
    return fail(ec::too_large, "the request line and the headers may have 16,384 bytes");
  if (!problem)
    return true;
  if (problem != http::error::need_more)
    return fail(ec::malformed, "the request is not valid HTTP/1.1: " + problem.message());
  const auto before = input_.size();
  input_.resize(before + (parser_->is_header_done() ? 64 << 10 : 4 << 10));
  input_.resize(before + transport_.read(std::span{input_}.subspan(before), timeout));
  return input_.size() > before;
}

result<std::optional<http_request>> http_connection::read_request() {
  constexpr auto idle_max = 75s, head_time_max = 10s;
  parser_ = std::make_unique<parser>(body_part_);
  body_part_ = bytes{};
  input_.shrink_to_fit();
  is_head_ = stays_open_ = false;
  auto until = std::chrono::steady_clock::now() + (std::exchange(is_first_, false) ? head_time_max : idle_max);
  while (!parser_->is_header_done()) {
    const auto parsed =
        parse_some(std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now()));
    if (!parsed || !*parsed)
      return parsed.transform([](bool) { return std::optional<http_request>{}; });
    if (parser_->got_some() || as_text(input_).find_first_not_of("\r\n") != std::string_view::npos)
      until = std::min(until, std::chrono::steady_clock::now() + head_time_max);
  }
  auto request = std::move(parser_->request);
  is_head_ = request.method == "HEAD";
  if (const auto coding = ascii_lowercase(request.header("transfer-encoding")); !coding.empty() && coding != "chunked")
    return fail(ec::malformed, "the only supported Transfer-Encoding is chunked");
  if (parser_->version >= 11 && !request.headers.contains("host"))
    return fail(ec::malformed, "HTTP/1.1 requires the header Host");
  if (!is_valid_host(request.header("host")))
    return fail(ec::malformed, "the header Host must occur once, and hold a host with an optional port");
  if (request.headers.contains("transfer-encoding") && (parser_->version < 11 || !parser_->chunked()))
    return fail(ec::malformed, "Transfer-Encoding needs HTTP/1.1, and must be chunked");
  if (const auto length = parser_->content_length())
    request.content_length = *length;
  owes_continue_ = parser_->version >= 11 && ascii_lowercase(request.header("expect")) == "100-continue";
  return parse_target(parser_->target, request).transform([&] {
    stays_open_ = parser_->version >= 11 && parser_->keep_alive();
    return std::optional{std::move(request)};
  });
}

result<bytes_view> http_connection::read_body() {
  constexpr auto stall_max = 30s;
  if (std::exchange(owes_continue_, false) && !parser_->is_done())
    transport_.write(as_bytes("HTTP/1.1 100 Continue\r\n\r\n"));
  for (body_part_.clear(); body_part_.empty() && !parser_->is_done();) {
    const auto parsed = parse_some(stall_max);
    if (!parsed)
      return fail(ec::malformed, parsed.error().context);
    if (!*parsed)
      return fail(ec::malformed, "the body is incomplete, so nothing was sent");
  }
  return bytes_view{body_part_};
}

std::string http_connection::head_of(unsigned status, const http_headers& headers,
                                     std::optional<std::uint64_t> length) {
  const bool has_no_body = status == 204 || status == 304;
  stays_open_ = stays_open_ && parser_->is_done() && (length || has_no_body);
  auto out = "HTTP/1.1 " + std::to_string(status) + " " + title_of(status) + "\r\n";
  const auto add = [&](std::string_view name, std::string_view text) {
    out.append(name).append(": ").append(text).append("\r\n");
  };
  add("Date", websocket::http_date(value(system_clock().wall()) / 1'000));
  add("Cache-Control", "no-store");
  add("X-Content-Type-Options", "nosniff");
  if (std::ranges::none_of(headers, [](const auto& each) { return each.first == "Content-Security-Policy"; }))
    add("Content-Security-Policy", "sandbox; default-src 'none'");
  for (const auto& [name, text] : headers)
    add(name, text);
  if (length && !has_no_body)
    add("Content-Length", std::to_string(*length));
  if (!stays_open_)
    add("Connection", "close");
  return out + "\r\n";
}

bool http_connection::respond(unsigned status, const http_headers& headers, std::string_view body) {
  return write_body(as_bytes(head_of(status, headers, body.size()).append(is_head_ ? "" : body)));
}

bool http_connection::begin_response(unsigned status, const http_headers& headers,
                                     std::optional<std::uint64_t> length) {
  return write_body(as_bytes(head_of(status, headers, length)));
}

bool http_connection::write_body(bytes_view part) {
  const bool is_written = transport_.write(part);
  stays_open_ = stays_open_ && is_written;
  return is_written;
}

void http_connection::respond_with_problem(unsigned status, const error& what, http_headers headers) {
  headers.emplace_back("Content-Type", "application/problem+json");
  if (status == 503 || status == 504)
    headers.emplace_back("Retry-After", "1");
  const problem_details body{
      .title = title_of(status), .status = status, .detail = reason_of(what), .code = std::string{name(what.code)}};
  respond(status, headers, to_json_text(body) + "\n");
}

void http_connection::respond_with_problem(const error& what) {
  respond_with_problem(http_status_for(what.code), what);
}

} // namespace signet::gateway
