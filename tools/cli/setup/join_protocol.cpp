#include "tools/cli/setup/join_protocol.hpp"

#include "actors/links/blocking_socket.hpp"
#include "messages/envelope/labels.hpp"

#include <csignal>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>

namespace signet::cli {
namespace {

constexpr std::string_view token_prefix = "signet-join-1.";
constexpr std::size_t token_check_bytes = 4, token_head_bytes = public_key::size + digest::size + 8;

bytes token_check_of(bytes_view content) {
  return to_bytes(hash(label::invitation, content).view().first(token_check_bytes));
}

/// One deadline covers all of it, so that a slow peer cannot occupy the inviter.
class line_connection {
public:
  line_connection(descriptor socket, const link_tls& as, link_key_judge judge, std::chrono::seconds timeout)
      : socket_{std::move(socket)}, judge_{std::move(judge)}, tls_{SSL_new(as.native()), SSL_free}, until_{
                                                                                                        clock::now() +
                                                                                                        timeout} {
    (void)::signal(SIGPIPE, SIG_IGN);
    ::fcntl(socket_.get(), F_SETFL, O_NONBLOCK);
    if (!tls_ || SSL_set_fd(tls_.get(), socket_.get()) != 1)
      throw std::bad_alloc{};
    bind_key_judge(tls_.get(), judge_);
  }

  /// Repeats a call of OpenSSL until it has a result. Returns 0 after a failure.
  int complete(const std::function<int(SSL*)>& call) {
    while (clock::now() < until_) {
      ERR_clear_error();
      const int done = call(tls_.get());
      const int why = SSL_get_error(tls_.get(), done);
      if (why != SSL_ERROR_WANT_READ && why != SSL_ERROR_WANT_WRITE)
        return std::max(done, 0);
      pollfd waited{socket_.get(), static_cast<short>(why == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT), 0};
      ::poll(&waited, 1, 100);
    }
    return 0;
  }

  bool write(std::string line) {
    for (line += '\n'; !line.empty();) {
      const int sent = complete([&](SSL* tls) { return SSL_write(tls, line.data(), static_cast<int>(line.size())); });
      if (sent == 0)
        return false;
      line.erase(0, static_cast<std::size_t>(sent));
    }
    return true;
  }

  std::optional<std::string> read(std::size_t bytes_max) {
    std::string line;
    for (std::array<char, 4'096> piece{}; !line.ends_with('\n');) {
      const int got = complete([&](SSL* tls) { return SSL_read(tls, piece.data(), piece.size()); });
      if (got == 0 || line.append(piece.data(), static_cast<std::size_t>(got)).size() > bytes_max)
        return std::nullopt;
    }
    return line;
  }

private:
  using clock = std::chrono::steady_clock;
  descriptor socket_;
  const link_key_judge judge_;
  const std::unique_ptr<SSL, void (*)(SSL*)> tls_;
  const clock::time_point until_;
};

} // namespace

std::string join_token::text() const {
  auto raw = to_bytes(inviter.view());
  append(raw, secret.view());
  append_u64(raw, value(expires));
  append(raw, as_bytes(node + "@" + address));
  append(raw, token_check_of(raw));
  return std::string{token_prefix} + to_base64url(raw);
}

result<join_token> join_token::parse(std::string_view text) {
  const auto invalid = fail(
      ec::configuration, "this is not a complete join token; copy all of it from the output of signet cluster invite");
  const auto raw = text.starts_with(token_prefix) ? from_base64url(text.substr(token_prefix.size())) : std::nullopt;
  if (!raw || raw->size() < token_head_bytes + token_check_bytes)
    return invalid;
  const auto content = bytes_view{*raw}.first(raw->size() - token_check_bytes);
  const std::string names{as_text(content.subspan(token_head_bytes))};
  const auto at = names.find('@');
  if (at == names.npos || !std::ranges::equal(token_check_of(content), bytes_view{*raw}.last(token_check_bytes)))
    return invalid;
  return join_token{*public_key::from(content.first(public_key::size)),
                    *digest::from(content.subspan(public_key::size, digest::size)),
                    wall_ms{read_u64(&content[token_head_bytes - 8])}, names.substr(0, at), names.substr(at + 1)};
}

result<join_answer> ask_inviter(const join_token& token, const std::string& step, const signing_key& as) {
  constexpr std::size_t answer_bytes_max = 16 << 20;
  const auto tls = link_tls::make(as);
  auto socket =
      tls.and_then([&](const auto&) { return parse_endpoint(token.address); }).and_then([](const endpoint& at) {
        return connect_to(at, std::chrono::seconds{5});
      });
  if (!socket)
    return std::unexpected(socket.error());
  bool is_wrong_peer = false;
  const auto judge = [&](const public_key& key) {
    is_wrong_peer = key != token.inviter;
    return !is_wrong_peer;
  };
  line_connection link{std::move(*socket), **tls, judge, std::chrono::seconds{20}};
  const bool is_sent =
      link.complete(SSL_connect) != 0 && link.write(to_json_text(join_request{step, token.node, token.secret.hex()}));
  const auto line = is_sent ? link.read(answer_bytes_max) : std::nullopt;
  if (!line)
    return is_wrong_peer ? fail(ec::not_authorized, "another program answers there")
                         : fail(ec::io, "it does not answer");
  auto answer = read_json_text<join_answer>(*line);
  if (!answer.refusal.empty())
    return fail(ec::configuration, answer.refusal);
  return answer;
}

void answer_joiner(descriptor socket, const link_tls& as,
                   const std::function<join_answer(const join_request&, const public_key&)>& answer) {
  constexpr std::size_t request_bytes_max = 1'024;
  std::optional<public_key> peer;
  const auto judge = [&](const public_key& key) { return is_valid_public_key(peer.emplace(key)); };
  line_connection link{std::move(socket), as, judge, std::chrono::seconds{3}};
  if (const auto line = link.complete(SSL_accept) != 0 ? link.read(request_bytes_max) : std::nullopt; line && peer)
    link.write(to_json_text(answer(read_json_text<join_request>(*line), *peer)));
}

} // namespace signet::cli
