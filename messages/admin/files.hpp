#pragma once
// POST /files: the copies of files in the whole cluster.

#include "messages/admin/endpoint.hpp"

namespace signet::admin::files {

struct file {
  std::string file{}, owner{};
  std::uint64_t size_bytes{};
  SIGNET_JSON_FIELDS(file, owner, size_bytes)
};

struct file_set {
  std::uint64_t count{};
  std::vector<file> files{}; ///< the first 1,000
  std::string token{};
  SIGNET_JSON_FIELDS(count, files, token)
};

struct node_copies {
  std::string node{};
  bool answered{};
  std::uint64_t verified{};
  SIGNET_JSON_FIELDS(node, answered, verified)
};

struct census_progress {
  std::uint64_t since{}, files_done{};
  SIGNET_JSON_FIELDS(since, files_done)
};

struct census_result {
  std::uint64_t files{};
  std::vector<node_copies> nodes{};
  file_set without_majority{}, without_copy{};
  std::uint64_t in_bucket{};
  std::string bucket_problem{}; ///< why those could not be checked
  SIGNET_JSON_FIELDS(files, nodes, without_majority, without_copy, in_bucket, bucket_problem)
};

struct recorded_loss {
  std::uint64_t recorded{}, remaining{};
  SIGNET_JSON_FIELDS(recorded, remaining)
};

struct abandoned_location {
  std::string abandoned{};
  std::uint64_t objects_left{}, files_lost{};
  SIGNET_JSON_FIELDS(abandoned, objects_left, files_lost)
};

/// A request without `since` starts a census. Repeat it with the `since` of the answer until that is `done`.
struct census_request {
  std::optional<std::uint64_t> since{};
  std::string token{}; ///< for accept_loss: that of `without_copy`; for abandon: that of its refusal
  SIGNET_JSON_FIELDS(since, token)
};

/// Exactly one of the groups is present.
struct census_answer {
  bool done{};
  field_group<census_progress> progress{};
  field_group<census_result> found{};
  field_group<recorded_loss> loss{};
  field_group<abandoned_location> left{};
  SIGNET_JSON_FIELDS(done, progress, found, loss, left)
};

struct repair_request {
  std::vector<std::string> files{};
  SIGNET_JSON_FIELDS(files)
};

struct repair_answer {
  bool can_fetch{};
  SIGNET_JSON_FIELDS(can_fetch)
};

struct file_location {
  std::string location{}; ///< s3://BUCKET/PREFIX, or "local"
  SIGNET_JSON_FIELDS(location)
};

struct file_cursor {
  std::string file{}; ///< an id; empty: the start in a request, and the end in an answer
  SIGNET_JSON_FIELDS(file)
};

inline constexpr std::string_view path = "/files";
inline constexpr endpoint<census_request, census_answer> census{path, "census"};
/// Records that the files of which no node has a copy are lost.
inline constexpr endpoint<census_request, census_answer> accept_loss{path, "accept-loss"};
/// Reports copies on this node that another process found missing or damaged.
inline constexpr endpoint<repair_request, repair_answer> repair{path, "repair"};
/// Records where files belong from now on. The nodes move them in the background.
inline constexpr endpoint<file_location, file_location> move{path, "move"};
/// Forgets the bucket that the files have left, without deleting its objects. It takes a census first.
inline constexpr endpoint<census_request, census_answer> abandon{path, "abandon"};
/// The first file, from this id on, that was erased or has expired and may still have an object in the bucket.
inline constexpr endpoint<file_cursor, file_cursor> next_undeleted{path, "next-undeleted"};

} // namespace signet::admin::files
