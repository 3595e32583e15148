#include "gateway/link/node_session.hpp"

#include "messages/entries/entry_reader.hpp"
#include "messages/envelope/login.hpp"

#include <poll.h>
#include <sys/eventfd.h>

namespace signet::gateway {
namespace {

constexpr std::chrono::seconds session_ping_period{1}, session_silence_max{10};

result<state_answer> parse_state_answer(bytes_view content) {
  const auto line = as_text(content).substr(0, as_text(content).find('\n'));
  state_answer out{read_json_text<admin::gateway_status>(line)};
  if (content.size() <= line.size() + 1)
    return out;
  const aligned_bytes rows{content.subspan(line.size() + 1)};
  auto entry = read_entry(rows.view());
  auto* const update = entry ? std::get_if<gateway_update>(&entry->what) : nullptr;
  if (update == nullptr)
    return fail(ec::io, "the node has sent invalid rows");
  out.rows = std::move(update->puts);
  return out;
}

} // namespace

class node_session::channel final : public client_core::client_transport {
public:
  channel(std::shared_ptr<node_session> of, std::uint32_t number, std::shared_ptr<channel_input> input)
      : session_{std::move(of)}, number_{number}, input_{std::move(input)} {}
  ~channel() override {
    session_->remove_channel(number_);
    session_->sockets_.close_handle(input_->handle);
  }

  status write(bytes_view data, deadline) override {
    if (!has_ended_ && session_->send({gateway_frame::kind::data, number_, data}))
      return {};
    return std::unexpected(session_->ending());
  }

  result<bytes> read(deadline until) override {
    const auto goes_on = [] { return !client_core::runtime::current().is_interrupted(); };
    session_->sockets_.set_readable(input_->handle, false);
    bytes out;
    for (auto part = has_ended_ ? std::nullopt : input_->parts.take(until, goes_on); part;
         part = input_->parts.poll()) {
      has_ended_ = has_ended_ || part->empty();
      out.empty() ? void(out = std::move(*part)) : append(out, *part);
    }
    if (out.empty() && (has_ended_ || !goes_on()))
      return std::unexpected(session_->ending());
    if (has_ended_)
      session_->sockets_.set_readable(input_->handle, true);
    return_credit(out.size());
    return out;
  }

  int native_handle() override { return input_->handle; }
  std::optional<bytes> exporter(const std::string&) override { return session_->exporter_; }
  bool is_shared() const override { return true; }
  void close() override {
    has_ended_ = true;
    session_->remove_channel(number_);
  }

private:
  void return_credit(std::size_t count) {
    constexpr std::size_t credit_bytes_min = 8 << 10;
    credit_ += static_cast<std::uint32_t>(count);
    if (credit_ < credit_bytes_min)
      return;
    bytes content;
    append_u32(content, std::exchange(credit_, 0));
    session_->send({gateway_frame::kind::credit, number_, content});
  }

  const std::shared_ptr<node_session> session_;
  const std::uint32_t number_;
  const std::shared_ptr<channel_input> input_;
  std::uint32_t credit_ = 0;
  bool has_ended_ = false;
};

node_session::node_session(std::unique_ptr<client_core::client_transport> transport, std::string url,
                           socket_watcher& sockets, const std::atomic<gateway_fence>& fence)
    : transport_{std::move(transport)}, url_{std::move(url)}, exporter_{transport_->exporter(
                                                                  std::string{login_exporter_label})},
      sockets_{sockets}, fence_{fence}, signal_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)}, thread_{[this] { work(); }} {
}

node_session::~node_session() { close(); }

void node_session::close() {
  is_open_ = false;
  ::eventfd_write(signal_.get(), 1);
}

error node_session::ending() const {
  const std::lock_guard lock{mutex_};
  return is_open_ ? error{ec::io, "the node at " + url_ + " has closed the connection"} : problem_;
}

bool node_session::has_channels() const {
  const std::lock_guard lock{mutex_};
  return !channels_.empty();
}

result<std::unique_ptr<client_core::client_transport>> node_session::open_channel() {
  const std::lock_guard lock{mutex_};
  if (!is_open_)
    return std::unexpected(problem_);
  const auto& input = channels_[++last_number_] = std::make_shared<channel_input>();
  input->handle = sockets_.open_handle();
  add_frame({gateway_frame::kind::open, last_number_});
  return std::make_unique<channel>(shared_from_this(), last_number_, input);
}

void node_session::remove_channel(std::uint32_t number) {
  const std::lock_guard lock{mutex_};
  if (channels_.erase(number) > 0)
    add_frame({gateway_frame::kind::close, number});
}

void node_session::request(gateway_frame::kind what, bytes_view content, answer_handler then) {
  std::unique_lock lock{mutex_};
  if (is_open_) {
    requests_[++last_number_] = std::move(then);
    return add_frame({what, last_number_, content});
  }
  lock.unlock();
  then(std::unexpected(ending()));
}

bool node_session::send(const gateway_frame& frame) {
  const std::lock_guard lock{mutex_};
  if (!is_open_)
    return false;
  if (const auto fence = fence_.load(); std::exchange(sent_fence_, fence) != fence) {
    bytes sequence;
    append_u32(sequence, fence.sequence);
    add_frame({gateway_frame::kind::fence, fence.gateway, sequence});
  }
  add_frame(frame);
  return true;
}

/// Under the lock. A save leaves with the batch that it precedes, or when the thread next wakes.
void node_session::add_frame(const gateway_frame& frame) {
  constexpr std::size_t payload_bytes = 64 << 10;
  if (frame.what != gateway_frame::kind::write_before_batch && !std::exchange(is_signalled_, true))
    ::eventfd_write(signal_.get(), 1);
  if (output_.empty() || output_.back().size() + frame.content.size() > payload_bytes)
    output_.emplace_back();
  if (frame.what == gateway_frame::kind::data)
    append_channel_data(output_.back(), frame.number, frame.content);
  else
    append(output_.back(), frame);
}

void node_session::work() {
  status health = signal_ ? status{} : fail_with_errno("cannot start the session with " + url_, errno);
  while (health && is_open_) {
    std::array<pollfd, 2> waited{{{transport_->native_handle(), POLLIN, 0}, {signal_.get(), POLLIN, 0}}};
    ::poll(waited.data(), waited.size(), 500);
    if (eventfd_t count = 0; waited[1].revents != 0)
      ::eventfd_read(signal_.get(), &count);
    if (const auto now = in({}); now > last_heard_ + session_ping_period && now > last_sent_ + session_ping_period)
      request(gateway_frame::kind::status, {}, [](const auto&) {});
    health = write_output().and_then([&] { return waited[0].revents != 0 ? read_input() : status{}; });
    if (health && in({}) > last_heard_ + session_silence_max)
      health = fail(ec::io, "the node at " + url_ + " does not answer");
  }
  if (health)
    (void)write_output();
  end(health ? ending() : health.error());
}

status node_session::write_output() {
  std::unique_lock lock{mutex_};
  auto payloads = std::exchange(output_, {});
  is_signalled_ = false;
  lock.unlock();
  status done;
  for (auto& each : payloads) {
    mqtt::publish packet;
    packet.topic = gateway_topic;
    packet.payload = std::move(each);
    done =
        done.and_then([&] { return mqtt::encode(std::move(packet), mqtt::role::client, mqtt::protocol_version::v5); })
            .and_then([&](const bytes& raw) { return transport_->write(raw, in(session_silence_max)); });
    last_sent_ = in({});
  }
  return done;
}

status node_session::read_input() {
  for (;;) {
    const auto data = transport_->read(in({}));
    if (!data || data->empty())
      return data.transform([](const bytes&) {});
    last_heard_ = in({});
    decoder_.append(*data);
    for (auto next = decoder_.next(); !std::holds_alternative<mqtt::need_more>(next); next = decoder_.next()) {
      const auto* const packet = std::get_if<mqtt::packet>(&next);
      const auto* const publish = packet != nullptr ? std::get_if<mqtt::publish>(packet) : nullptr;
      const auto frames = publish != nullptr ? parse_gateway_frames(publish->payload) : std::nullopt;
      if (!frames)
        return fail(ec::io, "the node at " + url_ + " has ended the gateway's session");
      for (const auto& each : *frames)
        if (auto taken = take(each); !taken)
          return taken;
    }
    // A node that keeps sending must not delay what the accounts have to say.
    if (auto written = write_output(); !written)
      return written;
  }
}

status node_session::take(const gateway_frame& frame) {
  std::unique_lock lock{mutex_};
  if (frame.what == gateway_frame::kind::answer) {
    const auto asked = requests_.extract(frame.number);
    lock.unlock();
    if (asked)
      asked.mapped()(parse_state_answer(frame.content));
    return {};
  }
  const bool ends = frame.what == gateway_frame::kind::close;
  if (!ends && (frame.what != gateway_frame::kind::data || frame.content.empty()))
    return fail(ec::io, "the node at " + url_ + " has sent an invalid frame");
  const auto found = channels_.find(frame.number);
  if (found == channels_.end())
    return {};
  const auto input = found->second;
  if (ends)
    channels_.erase(found);
  lock.unlock();
  input->parts.put(ends ? bytes{} : to_bytes(frame.content));
  sockets_.set_readable(input->handle, true);
  return {};
}

void node_session::end(const error& why) {
  std::unique_lock lock{mutex_};
  is_open_ = false;
  problem_ = {ec::io, why.context};
  const auto channels = std::exchange(channels_, {});
  const auto requests = std::exchange(requests_, {});
  lock.unlock();
  transport_->close();
  for (const auto& [number, input] : channels) {
    input->parts.put({});
    sockets_.set_readable(input->handle, true);
  }
  for (const auto& [number, then] : requests)
    then(std::unexpected(ending()));
}

} // namespace signet::gateway
