// A connection that answers one request of HTTP and closes. It is `flushing` all the time, with one part on the wire
// and one behind it.
#include "actors/bridge/connection.hpp"

#include <boost/asio/post.hpp>

namespace signet {
namespace {

/// Without a byte that leaves.
constexpr std::chrono::seconds download_stall_max{120};

} // namespace

bool connection::serve_download(bytes_view request) {
  if (all_->settings.downloads)
    websocket_->download = all_->settings.downloads(request);
  if (!websocket_->download)
    return false;
  websocket_->close_sent = true; // there is no WebSocket that could be closed
  phase_ = phase::flushing;
  ask_for_part();
  return true;
}

void connection::ask_for_part() {
  if (!websocket_ || !websocket_->download)
    return;
  deadline_ = std::chrono::steady_clock::now() + download_stall_max;
  if (!control_.empty() || websocket_->parts_ended || std::exchange(websocket_->part_asked, true))
    return;
  websocket_->download([weak = weak_from_this(), home = home_](bytes part, bool is_last) {
    boost::asio::post(home->io, [weak, part = std::move(part), is_last]() mutable {
      if (const auto me = weak.lock(); me && me->phase_ == phase::flushing)
        me->take_part(std::move(part), is_last);
    });
  });
}

void connection::take_part(bytes part, bool is_last) {
  websocket_->part_asked = false;
  websocket_->parts_ended = is_last;
  control_ = std::move(part);
  flush();
}

} // namespace signet
