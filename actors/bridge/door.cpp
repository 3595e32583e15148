#include "actors/bridge/door.hpp"

#include <algorithm>

namespace signet {

door::key door::key_of(const boost::asio::ip::address& from) {
  key out{};
  if (from.is_v4()) {
    const auto raw = from.to_v4().to_bytes();
    out[10] = out[11] = 0xFF;
    std::copy(raw.begin(), raw.end(), out.begin() + 12);
    return out;
  }
  const auto raw = from.to_v6().to_bytes();
  const auto v6 = from.to_v6();
  std::copy_n(raw.begin(), v6.is_v4_mapped() || v6.is_loopback() ? 16 : 8, out.begin());
  return out;
}

void door::set_limits(door_limits limits) {
  const std::lock_guard lock{mutex_};
  limits_ = limits;
}

door::answer door::enter(const boost::asio::ip::address& from, bool is_proxy) {
  const std::lock_guard lock{mutex_};
  if (connections_ >= limits_.connections_max)
    return answer::full;
  if (strangers_ >= limits_.strangers_max)
    return answer::too_many_strangers;
  if (!add_stranger(from, is_proxy))
    return answer::too_many_from_address;
  ++connections_;
  return answer::welcome;
}

bool door::pass_on(const boost::asio::ip::address& proxy, const boost::asio::ip::address& client, bool is_proxy) {
  const std::lock_guard lock{mutex_};
  if (!add_stranger(client, is_proxy))
    return false;
  forget_stranger(proxy);
  return true;
}

bool door::add_stranger(const boost::asio::ip::address& from, bool is_proxy) {
  constexpr std::size_t in_a_throng_max = 16;  // so that a few addresses cannot take all places
  auto address_max = limits_.strangers_per_address_max;
  if (from.is_loopback() || is_proxy)
    address_max = limits_.strangers_loopback_max;
  else if (strangers_ >= limits_.strangers_max / 2)
    address_max = std::min(address_max, in_a_throng_max);
  auto& here = strangers_at_[key_of(from)];
  if (here >= address_max)
    return false;
  ++here;
  ++strangers_;
  return true;
}

void door::forget_stranger(const boost::asio::ip::address& from) {
  --strangers_;
  const auto place = strangers_at_.find(key_of(from));
  if (--place->second == 0)
    strangers_at_.erase(place);
}

void door::attached(const boost::asio::ip::address& from) {
  const std::lock_guard lock{mutex_};
  forget_stranger(from);
}

void door::leave(const boost::asio::ip::address& from, bool was_attached) {
  const std::lock_guard lock{mutex_};
  --connections_;
  if (!was_attached)
    forget_stranger(from);
}

std::size_t door::connections() const {
  const std::lock_guard lock{mutex_};
  return connections_;
}

std::size_t door::strangers() const {
  const std::lock_guard lock{mutex_};
  return strangers_;
}

} // namespace signet
