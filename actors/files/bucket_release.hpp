#pragma once
// BUCKET RELEASE: when files move back to the nodes' disks, the leader gives up an object once a majority of the voters
// has verified its copy. A node vouches only under the setting that the leader names, because under an older one it
// could still evict the copy. On the file service's thread.

#include "actors/files/bucket_link.hpp"
#include "actors/files/scrub.hpp"

namespace signet {

class bucket_release {
public:
  bucket_release(file_service& service, file_scrub& scrub, const bucket_link& link)
      : service_{service}, scrub_{scrub}, link_{link} {}

  /// On the leader. The object is forgotten again if too few nodes have the file yet.
  void add(const storage::file_object_key& object);
  void hear(const std::string& node, const file_frame& frame);
  void step();
  bool is_under_way() const { return !queued_.empty() || !asked_.empty(); }

private:
  struct question {
    log_index object{};
    steady_ms ends{};
    std::set<std::string> holders{};
  };
  copy_state check_own_copy(const digest& id, log_index setting);
  void take(const std::string& node, const digest& id, copy_state state);
  steady_ms now() const { return service_.ports().clock.steady(); }

  file_service& service_;
  file_scrub& scrub_;
  const bucket_link& link_;
  log_index setting_{}; // under which the questions were asked
  std::map<digest, log_index> queued_;
  std::map<digest, question> asked_;
  steady_ms ask_at_{};
};

} // namespace signet
