#pragma once
// CENSUS TAKER: asks every member to verify its copy of each stored file, some files at a time, and answers such
// questions of other nodes. Files in a bucket are checked by an audit before that. On the file service's thread.

#include "actors/files/bucket_cleaner.hpp"
#include "actors/files/census_board.hpp"
#include "actors/files/scrub.hpp"

namespace signet {

class census_taker {
public:
  census_taker(file_service& service, file_scrub& scrub, bucket_cleaner& bucket, census_board& board)
      : service_{service}, scrub_{scrub}, bucket_{bucket}, board_{board} {}

  void hear(const std::string& node, const file_frame& frame);
  void step();
  bool is_under_way() const { return census_.has_value(); }

private:
  struct asked_file {
    file_name name;
    storage::node_set open{}, holders{};
    std::map<std::string, std::uint32_t> blocks{};
  };
  void begin(steady_ms since, std::string bucket_problem);
  /// False: there are no more files.
  bool turn_page();
  void ask_open();
  void take(const std::string& node, const digest& id, file_scrub::finding found);
  steady_ms now() const { return service_.ports().clock.steady(); }

  file_service& service_;
  file_scrub& scrub_;
  bucket_cleaner& bucket_;
  census_board& board_;
  std::optional<storage::file_census> census_;
  std::map<digest, asked_file> page_;
  std::map<std::string, steady_ms> heard_;
  std::optional<digest> after_;
  std::string self_;
  steady_ms since_{}, ask_at_{};
  std::uint64_t files_done_ = 0, blocks_done_ = 0;
};

} // namespace signet
