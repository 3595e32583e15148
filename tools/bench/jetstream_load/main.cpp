// The load of tools/bench/compare on JetStream. Like `signet bench`, it runs all clients in one thread.
//
//   jetstream_load PORT PAYLOAD_BYTES async|atomic|fast BATCH WINDOW WARMUP_SECONDS SECONDS NAME...
//
// For each NAME, a publisher writes to the subject load.NAME, and a reader subscribes to to.NAME, to which a consumer
// must deliver. The result is one JSON object with keys of `signet bench --json`. The exit code is 1 unless every
// message was acknowledged, and was delivered once and in order.
//
// Debian's libnats has no batches, and starts two threads for each connection, which would take CPU time from the
// servers.
#include "tools/bench/jetstream_load/clients.hpp"

#include <sys/epoll.h>

#include <algorithm>
#include <ctime>
#include <iostream>
#include <map>
#include <span>
#include <vector>

namespace jetstream_load {
namespace {

steady::duration parse_seconds(const std::string& text) {
  return std::chrono::round<steady::duration>(std::chrono::duration<double>{std::stod(text)});
}

settings parse_settings(std::span<const std::string> words) {
  const std::map<std::string, publishing> modes{
      {"async", publishing::async}, {"atomic", publishing::atomic}, {"fast", publishing::fast}};
  if (!modes.contains(words[2]))
    throw std::runtime_error{"unknown mode " + words[2] + "; use async, atomic or fast"};
  const settings parsed{static_cast<std::uint16_t>(std::stoul(words[0])), std::stoul(words[1]), modes.at(words[2]),
                        std::stoul(words[3]), std::stoul(words[4])};
  if (parsed.payload_size < sizeof(stamp) || parsed.batch == 0 || parsed.window == 0)
    throw std::runtime_error{"PAYLOAD_BYTES must be at least 16, and BATCH and WINDOW at least 1"};
  return parsed;
}

void print_latencies(const char* key, const measurement& from) {
  std::cout << '"' << key << R"(":{"p50_us":)" << from.latency_us(0.5) << R"(,"p99_us":)" << from.latency_us(0.99)
            << "},";
}

class load {
public:
  load(const settings& given, std::span<const std::string> names) {
    for (const auto& name : names) {
      watch(readers_.emplace_back(given, name, [this](auto sent) { deliveries_.add(sent, steady::now()); }).link());
      watch(publishers_.emplace_back(given, name, [this](auto sent) { acks_.add(sent, steady::now()); }).link());
    }
  }

  void run(steady::duration warmup, steady::duration length) {
    const auto begin = steady::now() + warmup;
    const auto end = begin + length;
    acks_ = deliveries_ = measurement{begin, end};
    publish_until(begin);
    const auto cpu_before = std::clock();
    publish_until(end);
    const double cpu_s = static_cast<double>(std::clock() - cpu_before) / CLOCKS_PER_SEC;
    drain();

    std::cout << "{";
    print_latencies("ack", acks_);
    print_latencies("end_to_end", deliveries_);
    std::cout << R"("seconds":)" << std::chrono::duration<double>{length}.count() << R"(,"acked_per_s":)"
              << acks_.per_second() << R"(,"received_per_s":)" << deliveries_.per_second() << R"(,"received":)"
              << deliveries_.total() << R"(,"own_cpu_seconds":)" << cpu_s << R"(,"good":true})" << '\n';
  }

private:
  void watch(connection& link) {
    epoll_event event{EPOLLIN | EPOLLOUT | EPOLLET, {&link}};
    checked(::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, link.socket(), &event), "watch a socket");
  }

  void poll() {
    constexpr int timeout_ms = 10;
    std::array<epoll_event, 256> events;
    const int count = checked(::epoll_wait(epoll_.get(), events.data(), events.size(), timeout_ms), "wait");
    for (const auto& event : std::span{events}.first(static_cast<std::size_t>(count))) {
      auto& link = *static_cast<connection*>(event.data.ptr);
      if (event.events != EPOLLOUT)
        link.receive();
      link.flush();
    }
  }

  void publish_until(steady::time_point end) {
    while (steady::now() < end) {
      for (auto& each : publishers_) {
        each.fill_window();
        each.link().flush();
      }
      poll();
    }
  }

  void drain() {
    for (auto& each : publishers_) {
      each.finish();
      each.link().flush();
    }
    const auto is_complete = [](const publisher& from, const reader& to) {
      return from.is_idle() && to.received() == from.sent();
    };
    const auto deadline = steady::now() + std::chrono::seconds{15};
    while (!std::ranges::equal(publishers_, readers_, is_complete)) {
      if (steady::now() > deadline)
        throw std::runtime_error{"messages were not acknowledged or not delivered within 15 s"};
      poll();
    }
  }

  signet::descriptor epoll_{checked(::epoll_create1(0), "create an epoll set")};
  measurement acks_{{}, {}}, deliveries_{{}, {}};
  std::deque<publisher> publishers_;
  std::deque<reader> readers_;
};

} // namespace
} // namespace jetstream_load

int main(int argc, char** argv) try {
  using namespace jetstream_load;
  const std::vector<std::string> words{argv + 1, argv + argc};
  if (words.size() < 8)
    throw std::runtime_error{"expected PORT PAYLOAD_BYTES MODE BATCH WINDOW WARMUP_SECONDS SECONDS NAME..."};
  load{parse_settings(words), std::span{words}.subspan(7)}.run(parse_seconds(words[5]), parse_seconds(words[6]));
  return 0;
} catch (const std::exception& problem) {
  std::cerr << "jetstream_load: " << problem.what() << "\n";
  return 1;
}
