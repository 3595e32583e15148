#include "gateway/runtime/socket_watcher.hpp"

#include <array>
#include <sys/epoll.h>
#include <sys/eventfd.h>

namespace signet::gateway {
namespace {

void add_to_epoll(const descriptor& epoll, int socket) {
  epoll_event event{EPOLLIN | EPOLLONESHOT, {.fd = socket}};
  if (::epoll_ctl(epoll.get(), EPOLL_CTL_ADD, socket, &event) != 0)
    throw std::system_error{errno, std::generic_category(), "cannot watch a socket"};
}

} // namespace

socket_watcher::socket_watcher() : epoll_{::epoll_create1(EPOLL_CLOEXEC)}, stop_{::eventfd(0, EFD_CLOEXEC)} {
  add_to_epoll(epoll_, stop_.get());
  thread_ = std::jthread{[this] { wait_for_sockets(); }};
}

socket_watcher::~socket_watcher() { ::eventfd_write(stop_.get(), 1); }

void socket_watcher::watch(int socket, std::function<void()> on_readable) {
  const std::lock_guard lock{mutex_};
  add_to_epoll(epoll_, socket);
  watched_[socket] = std::move(on_readable);
}

void socket_watcher::forget(int socket) {
  const std::lock_guard lock{mutex_};
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, socket, nullptr);
  watched_.erase(socket);
}

void socket_watcher::wait_for_sockets() {
  for (std::array<epoll_event, 64> events{};;) {
    const int count = ::epoll_wait(epoll_.get(), events.data(), static_cast<int>(events.size()), -1);
    const std::lock_guard lock{mutex_};
    for (int i = 0; i < count; ++i) {
      const int socket = events.at(static_cast<std::size_t>(i)).data.fd;
      if (socket == stop_.get())
        return;
      // The event may be for an earlier socket with this number. The owner then finds nothing to read.
      if (const auto found = watched_.extract(socket))
        found.mapped()();
    }
  }
}

} // namespace signet::gateway
