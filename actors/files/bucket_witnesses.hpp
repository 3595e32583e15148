#pragma once
// A file in a bucket is acknowledged only after a majority of the voters has found its object. A copy of the bucket
// passes every other check, so a node with another endpoint would otherwise store files where no other node looks. On
// the file service's thread.

#include "actors/files/bucket_link.hpp"

namespace signet {

class bucket_witnesses {
public:
  bucket_witnesses(file_service& service, bucket_link& link, bucket_workers& workers)
      : service_{service}, link_{link}, workers_{workers} {}

  /// For an object that this node has written. configuration: other nodes use another bucket. io: too few of them have
  /// answered.
  void confirm(const std::string& object, std::function<void(const status&)> then);
  void hear(const std::string& node, const file_frame& frame);
  void step();

private:
  struct question {
    std::function<void(const status&)> then;
    steady_ms ends{}, ask_at{};
    std::map<std::string, bool> has_found{};
  };
  void answer(const std::string& node, const std::string& object);
  std::optional<status> judge(const question& asked) const;
  steady_ms now() const { return service_.ports().clock.steady(); }

  file_service& service_;
  bucket_link& link_;
  bucket_workers& workers_;
  std::map<std::string, question> requests_;
  std::set<std::string> searches_;
};

} // namespace signet
