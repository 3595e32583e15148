#include "gateway/runtime/socket_watcher.hpp"

#include <array>
#include <climits>
#include <sys/epoll.h>
#include <sys/eventfd.h>

namespace signet::gateway {
namespace {

/// No descriptor is that large.
constexpr int first_handle = 1 << 30;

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
  if (socket < first_handle)
    add_to_epoll(epoll_, socket);
  else if (handles_.at(socket))
    return on_readable();
  watched_[socket] = std::move(on_readable);
}

void socket_watcher::forget(int socket) {
  const std::lock_guard lock{mutex_};
  if (socket < first_handle)
    ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, socket, nullptr);
  watched_.erase(socket);
}

int socket_watcher::open_handle() {
  const std::lock_guard lock{mutex_};
  do
    last_handle_ = last_handle_ < first_handle || last_handle_ == INT_MAX ? first_handle : last_handle_ + 1;
  while (!handles_.emplace(last_handle_, false).second);
  return last_handle_;
}

void socket_watcher::set_readable(int handle, bool is_readable) {
  const std::lock_guard lock{mutex_};
  const auto found = handles_.find(handle);
  if (found == handles_.end())
    return;
  found->second = is_readable;
  if (const auto watcher = is_readable ? watched_.extract(handle) : decltype(watched_)::node_type{})
    watcher.mapped()();
}

void socket_watcher::close_handle(int handle) {
  const std::lock_guard lock{mutex_};
  handles_.erase(handle);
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
