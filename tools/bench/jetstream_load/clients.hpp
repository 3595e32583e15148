#pragma once
// A publisher to a stream, and the reader of its messages. ADR-50 of the NATS project specifies both kinds of batches.
#include "tools/bench/jetstream_load/connection.hpp"
#include "tools/bench/jetstream_load/measurement.hpp"

#include <cstring>
#include <deque>

namespace jetstream_load {

enum class publishing {
  async,  ///< Each message is acknowledged. `batch` is 1.
  atomic, ///< The stream stores `batch` messages together, and acknowledges them once.
  fast,   ///< Fast ingest: one endless batch, in which the server acknowledges every `batch` messages, or more often.
};

struct settings {
  std::uint16_t port;
  std::size_t payload_size;
  publishing mode;
  std::uint64_t batch;
  std::uint64_t window; ///< The number of outstanding acknowledgements.
};

/// The first bytes of each payload.
struct stamp {
  std::uint64_t sequence;
  steady::rep sent;
};

class publisher {
public:
  publisher(const settings& given, const std::string& name, std::function<void(steady::time_point sent)> on_ack)
      : settings_{given}, name_{name}, subject_{"load." + name}, inbox_{"_INBOX." + name + "."},
        payload_(given.payload_size, 'x'), payload_size_{std::to_string(given.payload_size)},
        in_flight_max_{given.mode == publishing::fast ? 1 : given.batch * given.window}, on_ack_{std::move(on_ack)},
        link_{given.port, inbox_ + ">", true, [this](std::string_view answer) { take_answer(answer); }} {}
  publisher(const publisher&) = delete;

  connection& link() { return link_; }
  std::uint64_t sent() const { return sent_; }
  bool is_idle() const { return in_flight_.empty(); }

  void fill_window() {
    const auto step = settings_.mode == publishing::atomic ? settings_.batch : 1;
    while (in_flight_.size() + step <= in_flight_max_)
      for (std::uint64_t count = 0; count < step; ++count)
        publish();
  }

  /// The last messages of a fast-ingest batch are acknowledged only when it ends.
  void finish() {
    if (settings_.mode == publishing::fast && !std::exchange(is_finished_, true))
      link_.queue("PUB ", subject_, " ", fast_reply(sent_ + 1, fast_operation::end), " 0\r\n\r\n");
  }

private:
  enum class fast_operation { start = 0, append = 1, end = 3 };

  void publish() {
    in_flight_.push_back(steady::now());
    const stamp head{++sent_, in_flight_.back().time_since_epoch().count()};
    std::memcpy(payload_.data(), &head, sizeof head);
    switch (settings_.mode) {
      case publishing::async: link_.queue("PUB ", subject_, " ", inbox_, "ack ", payload_size_, "\r\n"); break;
      case publishing::atomic: queue_atomic_head(); break;
      case publishing::fast:
        const auto reply = fast_reply(sent_, sent_ == 1 ? fast_operation::start : fast_operation::append);
        link_.queue("PUB ", subject_, " ", reply, " ", payload_size_, "\r\n");
    }
    link_.queue(payload_, "\r\n");
  }

  void queue_atomic_head() {
    const auto position = (sent_ - 1) % settings_.batch + 1;
    const bool is_last = position == settings_.batch;
    const auto headers = "NATS/1.0\r\nNats-Batch-Id:" + name_ + "-" + std::to_string(sent_ - position) +
                         "\r\nNats-Batch-Sequence:" + std::to_string(position) +
                         (is_last ? "\r\nNats-Batch-Commit:1\r\n\r\n" : "\r\n\r\n");
    link_.queue("HPUB ", subject_, " ", is_last ? inbox_ + "ack " : "", std::to_string(headers.size()), " ",
                std::to_string(headers.size() + payload_.size()), "\r\n", headers);
  }

  /// With `fail`, a gap ends the batch, so an acknowledgement covers every earlier message.
  std::string fast_reply(std::uint64_t sequence, fast_operation operation) const {
    return inbox_ + std::to_string(settings_.batch) + ".fail." + std::to_string(sequence) + "." +
           std::to_string(static_cast<int>(operation)) + ".$FI";
  }

  void take_answer(std::string_view answer) {
    const auto has = [&](std::string_view part) { return answer.find(part) != answer.npos; };
    const auto acknowledged = sent_ - in_flight_.size();
    if (has(R"("error")") || has(R"("type":"gap")"))
      throw std::runtime_error{"JetStream refused a message: " + std::string{answer}};
    if (settings_.mode == publishing::async) {
      acknowledge(1);
    } else if (settings_.mode == publishing::atomic) {
      acknowledge(number_after(R"("count":)", answer));
    } else if (has(R"("type":"ack")")) {
      acknowledge(number_after(R"("seq":)", answer) - acknowledged);
      in_flight_max_ = number_after(R"("msgs":)", answer) * settings_.window;
    } else {
      acknowledge(number_after(R"("count":)", answer) - acknowledged);
    }
  }

  void acknowledge(std::uint64_t count) {
    if (count > in_flight_.size())
      throw std::runtime_error{"JetStream acknowledged more messages than were in flight"};
    for (; count > 0; --count) {
      on_ack_(in_flight_.front());
      in_flight_.pop_front();
    }
  }

  const settings settings_;
  const std::string name_, subject_, inbox_;
  std::string payload_;
  const std::string payload_size_;
  std::uint64_t in_flight_max_; ///< With fast ingest, the server's answers set it, beginning with the first.
  std::uint64_t sent_ = 0;
  std::deque<steady::time_point> in_flight_;
  bool is_finished_ = false;
  std::function<void(steady::time_point)> on_ack_;
  connection link_;
};

/// Receives from a push consumer, and fails unless each message is the next one of its publisher.
class reader {
public:
  reader(const settings& given, const std::string& name, std::function<void(steady::time_point sent)> on_delivery)
      : payload_size_{given.payload_size}, on_delivery_{std::move(on_delivery)},
        link_{given.port, "to." + name, false, [this](std::string_view payload) { take_message(payload); }} {}
  reader(const reader&) = delete;

  connection& link() { return link_; }
  std::uint64_t received() const { return received_; }

private:
  void take_message(std::string_view payload) {
    stamp head{};
    if (payload.size() == payload_size_)
      std::memcpy(&head, payload.data(), sizeof head);
    if (head.sequence != ++received_)
      throw std::runtime_error{"message " + std::to_string(received_) + " is missing, damaged or out of order"};
    on_delivery_(steady::time_point{steady::duration{head.sent}});
  }

  const std::size_t payload_size_;
  std::uint64_t received_ = 0;
  std::function<void(steady::time_point)> on_delivery_;
  connection link_;
};

} // namespace jetstream_load
