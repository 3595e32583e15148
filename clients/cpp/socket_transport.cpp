#include "clients/cpp/socket_transport.hpp"

#include "clients/cpp/host_lookup.hpp"
#include "messages/util/bounded_input.hpp"
#include "messages/util/descriptor.hpp"

#include <filesystem>
#include <map>
#include <mutex>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>

namespace signet::client_core {
namespace {

constexpr const char* closed_by_node = "the node has closed the connection";

/// Its contents must be copied before the next wait.
std::span<std::uint8_t> scratch_buffer() {
  thread_local bytes buffer(64 << 10);
  return buffer;
}

class tcp_transport final : public client_transport {
public:
  explicit tcp_transport(descriptor socket) : socket_{std::move(socket)} {}

  status write(bytes_view data, deadline until) override {
    while (!data.empty() && is_usable()) {
      if (const auto count = ::send(socket_.get(), data.data(), data.size(), MSG_NOSIGNAL); count >= 0)
        data = data.subspan(static_cast<std::size_t>(count));
      else if (errno != EAGAIN && errno != EINTR) // what the node has sent before can still be read
        return fail(ec::io, std::generic_category().message(errno));
      else if (!runtime::current().wait(socket_.get(), POLLOUT, until))
        ended_ = "timed out writing to the node";
    }
    return ended_ ? fail(ec::io, *ended_) : status{};
  }

  result<bytes> read(deadline until) override {
    while (is_usable()) {
      const auto buffer = scratch_buffer();
      const auto count = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
      if (count > 0)
        return bytes(buffer.begin(), buffer.begin() + count);
      if (count == 0 || (errno != EAGAIN && errno != EINTR))
        ended_ = count == 0 ? closed_by_node : std::generic_category().message(errno);
      else if (!runtime::current().wait(socket_.get(), POLLIN, until) && is_usable())
        return bytes{};
    }
    return fail(ec::io, *ended_);
  }

  int native_handle() override { return socket_.get(); }
  std::optional<bytes> exporter(const std::string&) override { return std::nullopt; }
  void close() override { ::shutdown(socket_.get(), SHUT_WR); }

private:
  bool is_usable() {
    if (runtime::current().is_interrupted())
      ended_ = "the program is stopping";
    return !ended_;
  }

  descriptor socket_;
  std::optional<std::string> ended_;
};

/// Returns 0 or an error number.
int connect_socket(const descriptor& socket, const addrinfo& to, deadline until) {
  if (!socket || (::connect(socket.get(), to.ai_addr, to.ai_addrlen) != 0 && errno != EINPROGRESS))
    return errno;
  int problem = ETIMEDOUT;
  if (socklen_t size = sizeof problem; runtime::current().wait(socket.get(), POLLOUT, until))
    ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &problem, &size);
  return problem;
}

result<descriptor> connect_to_host(const node_url& url, deadline until, const connection_advice& advice) {
  const auto addresses = look_up_host(url.host, url.port, until);
  if (!addresses)
    return std::unexpected(addresses.error());
  int problem = 0;
  for (const auto* each = addresses->get(); each != nullptr; each = each->ai_next) {
    descriptor socket{::socket(each->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    problem = connect_socket(socket, *each, until);
    if (const int on = 1; problem == 0) {
      ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
      return socket;
    }
  }
  const auto why = problem == ETIMEDOUT ? "timed out" : std::generic_category().message(problem);
  const auto next = problem == EMFILE ? "raise LimitNOFILE or ulimit -n" : advice.unreachable;
  return fail(ec::io, "cannot reach " + url.text() + ": " + why + "; " + next);
}

std::string last_tls_error() {
  const auto code = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(code))
    return std::generic_category().message(ERR_GET_REASON(code));
  const char* reason = ERR_reason_error_string(code);
  return reason != nullptr ? reason : closed_by_node;
}

/// Connections share their authorities, which take a megabyte, for as long as the file is unchanged.
result<std::shared_ptr<SSL_CTX>> load_authorities(const std::string& ca_file) {
  static std::mutex mutex;
  static std::map<std::pair<std::string, std::filesystem::file_time_type>, std::weak_ptr<SSL_CTX>> loaded;
  std::error_code reported_below;
  const std::lock_guard lock{mutex};
  auto& known = loaded[{ca_file, std::filesystem::last_write_time(ca_file, reported_below)}];
  if (auto shared = known.lock())
    return shared;
  if (auto checked = check_pem_file_size(ca_file); !checked)
    return std::unexpected(checked.error());
  ERR_clear_error();
  std::shared_ptr<SSL_CTX> out{SSL_CTX_new(TLS_client_method()), SSL_CTX_free};
  if (!out || (ca_file.empty() ? SSL_CTX_set_default_verify_paths(out.get())
                               : SSL_CTX_load_verify_file(out.get(), ca_file.c_str())) != 1)
    return fail(ec::configuration, "cannot use " + ca_file + ": " + last_tls_error());
  SSL_CTX_set_mode(out.get(), SSL_MODE_RELEASE_BUFFERS);
  known = out;
  return out;
}

/// OpenSSL works on memory, because its own writes to a socket can raise SIGPIPE.
class tls_transport final : public client_transport {
public:
  tls_transport(descriptor socket, std::shared_ptr<SSL_CTX> context)
      : below_{std::move(socket)}, context_{std::move(context)}, tls_{SSL_new(context_.get()), SSL_free} {
    if (!tls_)
      throw std::bad_alloc{};
    SSL_set_bio(tls_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  }

  status handshake(const node_url& url, const tls_trust& trust, deadline until, const connection_advice& advice) {
    SSL_set_tlsext_host_name(tls_.get(), url.host.c_str());
    SSL_set_verify(tls_.get(), trust.insecure ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, nullptr);
    // It takes an IP address too.
    const auto done = SSL_set1_host(tls_.get(), url.host.c_str()) == 1
                          ? complete([&] { return SSL_connect(tls_.get()); }, until)
                          : fail(ec::io, "the host name is not valid");
    if (done && *done > 0)
      return send_output(until);
    const auto failed = "TLS with " + url.text() + " failed: ";
    if (!trust.insecure && SSL_get_verify_result(tls_.get()) == X509_V_ERR_CERT_HAS_EXPIRED)
      return fail(
          ec::io,
          failed + "the certificate has expired; ask the node's operator to renew it, or correct this machine's clock");
    return fail(ec::io, failed + (done ? "timed out" : done.error().context) + "; " + advice.untrusted);
  }

  status write(bytes_view data, deadline until) override {
    while (!data.empty()) {
      const auto size = std::min<std::size_t>(data.size(), SSL3_RT_MAX_PLAIN_LENGTH);
      ERR_clear_error();
      if (SSL_write(tls_.get(), data.data(), static_cast<int>(size)) <= 0)
        return fail(ec::io, last_tls_error());
      if (auto sent = send_output(until); !sent)
        return sent;
      data = data.subspan(size);
    }
    return {};
  }

  result<bytes> read(deadline until) override {
    const auto buffer = scratch_buffer();
    return complete([&] { return SSL_read(tls_.get(), buffer.data(), static_cast<int>(buffer.size())); }, until)
        .transform([&](int count) { return bytes(buffer.begin(), buffer.begin() + count); });
  }

  std::optional<bytes> exporter(const std::string& label) override {
    bytes out(32);
    if (SSL_export_keying_material(tls_.get(), out.data(), out.size(), label.data(), label.size(), nullptr, 0, 0) != 1)
      return std::nullopt;
    return out;
  }

  int native_handle() override { return below_.native_handle(); }
  void close() override { below_.close(); }

private:
  status send_output(deadline until) {
    bytes output(BIO_ctrl_pending(SSL_get_wbio(tls_.get())));
    if (output.empty())
      return {};
    BIO_read(SSL_get_wbio(tls_.get()), output.data(), static_cast<int>(output.size()));
    return below_.write(output, until);
  }

  /// Repeats a call of OpenSSL while it needs input, and returns its result. 0: the deadline has passed.
  template <class Call>
  result<int> complete(Call call, deadline until) {
    for (;;) {
      ERR_clear_error();
      const int count = call();
      if (count > 0)
        return count;
      if (SSL_get_error(tls_.get(), count) != SSL_ERROR_WANT_READ) {
        auto problem = fail(ec::io, last_tls_error());
        (void)send_output(until); // the alert, which tells the node why
        return problem;
      }
      const auto input = send_output(until).and_then([&] { return below_.read(until); });
      if (!input || input->empty())
        return input.transform([](const bytes&) { return 0; });
      BIO_write(SSL_get_rbio(tls_.get()), input->data(), static_cast<int>(input->size()));
    }
  }

  tcp_transport below_;
  std::shared_ptr<SSL_CTX> context_;
  std::unique_ptr<SSL, void (*)(SSL*)> tls_;
};

} // namespace

result<std::unique_ptr<client_transport>> open_socket_transport(const node_url& url, const tls_trust& trust,
                                                                deadline until, const connection_advice& advice) {
  const auto context = url.tls() ? load_authorities(trust.ca_file) : std::shared_ptr<SSL_CTX>{};
  auto socket = context.and_then([&](const auto&) { return connect_to_host(url, until, advice); });
  if (!socket)
    return std::unexpected(socket.error());
  if (!url.tls())
    return std::make_unique<tcp_transport>(std::move(*socket));
  auto out = std::make_unique<tls_transport>(std::move(*socket), *context);
  return out->handshake(url, trust, until, advice).transform([&] {
    return std::unique_ptr<client_transport>{std::move(out)};
  });
}

} // namespace signet::client_core
