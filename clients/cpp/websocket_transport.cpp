#include "clients/cpp/websocket_transport.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/websocket.hpp>

namespace signet::client_core {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using problem_code = boost::system::error_code;

/// A transport as an asynchronous stream of Asio. A read stays pending until continue_read() has input for it.
class asio_adapter {
public:
  using executor_type = asio::io_context::executor_type;

  asio_adapter(asio::io_context& io, client_transport& below) : io_{io}, below_{below} {}
  executor_type get_executor() { return io_.get_executor(); }

  template <class Buffers, class Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    const auto text = beast::buffers_to_string(buffers);
    append(output_, as_bytes(text));
    asio::post(io_, beast::bind_front_handler(std::forward<Handler>(handler), problem_code{}, text.size()));
  }

  template <class Buffers, class Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    finish_read_ = [this, buffers, done = std::make_shared<std::decay_t<Handler>>(std::forward<Handler>(handler))] {
      const auto count = asio::buffer_copy(buffers, asio::buffer(input_));
      input_.erase(input_.begin(), input_.begin() + static_cast<std::ptrdiff_t>(count));
      asio::post(io_, beast::bind_front_handler(std::move(*done), problem_code{}, count));
    };
  }

  /// Writing may wait, which must not happen within a handler of Asio.
  status send_output(deadline until) {
    return output_.empty() ? status{} : below_.write(std::exchange(output_, {}), until);
  }

  /// False: nothing has come until the deadline.
  result<bool> continue_read(deadline until) {
    auto input = input_.empty() ? below_.read(until) : std::move(input_);
    if (!input)
      return std::unexpected(input.error());
    input_ = std::move(*input);
    if (input_.empty() || !finish_read_)
      return false;
    std::exchange(finish_read_, nullptr)();
    return true;
  }
  void abandon_read() { finish_read_ = nullptr; }

  friend void beast_close_socket(asio_adapter& stream) { stream.below_.close(); }
  template <class Handler>
  friend void async_teardown(beast::role_type, asio_adapter& stream, Handler&& handler) {
    asio::post(stream.io_, beast::bind_front_handler(std::forward<Handler>(handler), problem_code{}));
  }

private:
  asio::io_context& io_;
  client_transport& below_;
  bytes input_, output_;
  std::function<void()> finish_read_;
};

class websocket_transport final : public client_transport {
public:
  explicit websocket_transport(std::unique_ptr<client_transport> below) : below_{std::move(below)} {}
  ~websocket_transport() override { stream_.next_layer().abandon_read(); }

  status handshake(const node_url& url, deadline until) {
    stream_.set_option(beast::websocket::stream_base::decorator([](beast::websocket::request_type& request) {
      request.set(beast::http::field::sec_websocket_protocol, "mqtt");
    }));
    stream_.binary(true);
    is_reading_ = true;
    stream_.async_handshake(url.host + ":" + std::to_string(url.port), url.path,
                            [this](problem_code what) { finish_read(what, 0); });
    wait_for_read(until);
    if (is_reading_ || ended_)
      return fail(ec::io, "WebSocket with " + url.text() + url.path + " failed: " + ended_.value_or("timed out"));
    return {};
  }

  status write(bytes_view data, deadline until) override {
    if (!ended_) {
      stream_.async_write(asio::buffer(data.data(), data.size()),
                          [this](problem_code what, std::size_t) { note(what); });
      run_handlers(until);
    }
    return ended_ ? fail(ec::io, *ended_) : status{};
  }

  result<bytes> read(deadline until) override {
    for (bool goes_on = true; goes_on && arrived_.empty() && !ended_; goes_on = !is_reading_) {
      if (!std::exchange(is_reading_, true))
        stream_.async_read_some(asio::buffer(buffer_),
                                [this](problem_code what, std::size_t count) { finish_read(what, count); });
      wait_for_read(until);
    }
    if (arrived_.empty() && ended_)
      return fail(ec::io, *ended_);
    return std::exchange(arrived_, {});
  }

  int native_handle() override { return below_->native_handle(); }
  std::optional<bytes> exporter(const std::string& label) override { return below_->exporter(label); }
  void close() override { below_->close(); }

private:
  void note(problem_code what) {
    if (what)
      ended_ = what == beast::websocket::error::closed ? "the node has closed the connection" : what.message();
  }

  void finish_read(problem_code what, std::size_t count) {
    is_reading_ = false;
    append(arrived_, bytes_view{buffer_}.first(count));
    note(what);
  }

  void run_handlers(deadline until) {
    io_.restart();
    io_.poll();
    if (const auto sent = stream_.next_layer().send_output(until); !sent)
      ended_ = sent.error().context;
  }

  void wait_for_read(deadline until) {
    for (run_handlers(until); is_reading_ && !ended_; run_handlers(until)) {
      const auto has_read = stream_.next_layer().continue_read(until);
      if (!has_read)
        ended_ = has_read.error().context;
      if (!has_read || !*has_read)
        return;
    }
  }

  const std::unique_ptr<client_transport> below_;
  asio::io_context io_{1};
  beast::websocket::stream<asio_adapter, false> stream_{io_, *below_};
  std::array<std::uint8_t, 16 << 10> buffer_{};
  bytes arrived_;
  bool is_reading_ = false;
  std::optional<std::string> ended_;
};

} // namespace

result<std::unique_ptr<client_transport>> open_websocket_transport(std::unique_ptr<client_transport> below,
                                                                   const node_url& url, deadline until) {
  auto out = std::make_unique<websocket_transport>(std::move(below));
  return out->handshake(url, until).transform([&] { return std::unique_ptr<client_transport>{std::move(out)}; });
}

} // namespace signet::client_core
