#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

namespace signet {

/// Requests that wait for a connection, with one queue for each host, so that a slow host delays only its own requests.
template <class Request>
class fair_queue {
public:
  static constexpr std::size_t per_host_max = 64;
  /// While this many requests are running in total, a host gets no more than its guaranteed share.
  static constexpr std::size_t total_max = 256, per_host_guaranteed = 16;

  void push(const std::string& host, Request request) { hosts_[host].waiting.push_back(std::move(request)); }

  /// The oldest request of each host that may start another one. Each of them counts as running until finish().
  std::vector<Request> start_next() {
    std::vector<Request> out;
    for (auto& [name, host] : hosts_) {
      if (host.waiting.empty() || host.running >= (running_ < total_max ? per_host_max : per_host_guaranteed))
        continue;
      out.push_back(std::move(host.waiting.front()));
      host.waiting.pop_front();
      ++host.running;
      ++running_;
    }
    return out;
  }

  void finish(const std::string& name) {
    auto& host = hosts_.at(name);
    --running_;
    if (--host.running == 0 && host.waiting.empty())
      hosts_.erase(name);
  }

private:
  struct host_queue {
    std::deque<Request> waiting;
    std::size_t running = 0;
  };

  std::map<std::string, host_queue> hosts_;
  std::size_t running_ = 0;
};

} // namespace signet
