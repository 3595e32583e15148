// The bytes of an HTTP connection to the gateway. The first byte of an input is the size of the reads, which must not
// change the requests that are understood.

#include "gateway/http/http_connection.hpp"
#include "tests/fuzz/must.hpp"

#include <nlohmann/json.hpp>

namespace {

using namespace signet;
using namespace signet::gateway;

class scripted_transport final : public http_transport {
public:
  scripted_transport(bytes_view input, std::size_t read_bytes_max) : input_{input}, read_bytes_max_{read_bytes_max} {}

  std::size_t read(std::span<std::uint8_t> into, std::chrono::milliseconds) override {
    const auto count = std::min({into.size(), input_.size(), read_bytes_max_});
    std::ranges::copy(input_.first(count), into.begin());
    input_ = input_.subspan(count);
    return count;
  }
  bool write(bytes_view data) override {
    last_write = as_text(data);
    return true;
  }
  bool has_ended() override { return input_.empty(); }

  std::string last_write;

private:
  bytes_view input_;
  const std::size_t read_bytes_max_;
};

void check_problem(http_connection& connection, const scripted_transport& transport, const error& what) {
  connection.respond_with_problem(what);
  const auto body = transport.last_write.substr(transport.last_write.find("\r\n\r\n") + 4);
  must(connection.is_head() ? body.empty() : nlohmann::json::accept(body), "a problem is JSON, whatever it quotes");
}

void check_head(const http_request& request) {
  for (const auto& [name, text] : request.headers)
    must(name == ascii_lowercase(name) && (name + text).find_first_of("\r\n") == std::string::npos,
         "a header is one line");
  if (const auto given = parse_basic_credentials(request.header("authorization")))
    must(given->user.find(':') == std::string::npos, "the user name ends at the first colon");
  if (const auto key = parse_idempotency_key(request.header("idempotency-key")))
    must(!key->empty() && key->size() <= 255, "the size of an idempotency key");
  must(request.number("wait", 300, 0).value_or(0) <= 300, "a number is within its limit");
}

result<std::string> read_whole_body(http_connection& connection) {
  for (std::string out;;) {
    const auto part = connection.read_body();
    if (!part || part->empty())
      return part.transform([&](bytes_view) { return out; });
    out += as_text(*part);
  }
}

using understood_request = std::tuple<std::string, decltype(http_request::path), decltype(http_request::query),
                                      decltype(http_request::headers), std::string>;

std::vector<understood_request> serve(bytes_view input, std::size_t read_bytes_max) {
  scripted_transport transport{input, read_bytes_max};
  http_connection connection{transport};
  std::vector<understood_request> out;
  while (connection.stays_open()) {
    const auto head = connection.read_request();
    if (head && !*head)
      break;
    const auto body = head.and_then([&](const auto&) { return read_whole_body(connection); });
    if (!body) {
      check_problem(connection, transport, body.error());
      must(!connection.stays_open(), "nothing is read after a malformed request");
      break;
    }
    const auto& request = **head;
    check_head(request);
    must(request.content_length.value_or(body->size()) == body->size(), "the body has its declared length");
    out.emplace_back(request.method, request.path, request.query, request.headers, *body);
    if (const auto known = request.allow_parameters({"wait"}); !known)
      check_problem(connection, transport, known.error());
    else
      connection.respond(204, {}, {});
  }
  return out;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0)
    return 0;
  const bytes_view input{data + 1, size - 1};
  must(serve(input, std::size_t{data[0]} + 1) == serve(input, SIZE_MAX), "the size of the reads changes nothing");
  return 0;
}
