#pragma once
#include <unistd.h>
#include <utility>

namespace signet {

/// Owns an open file descriptor, or none (-1), and closes it.
class descriptor {
public:
  explicit descriptor(int fd = -1) noexcept : fd_{fd} {}
  descriptor(descriptor&& other) noexcept : fd_{std::exchange(other.fd_, -1)} {}
  descriptor& operator=(descriptor&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~descriptor() { close(); }

  int get() const { return fd_; }
  explicit operator bool() const { return fd_ >= 0; }
  /// Somebody else closes it.
  void release() { fd_ = -1; }
  /// What close(2) says; 0 if nothing was open.
  int close() { return fd_ >= 0 ? ::close(std::exchange(fd_, -1)) : 0; }

private:
  int fd_;
};

} // namespace signet
