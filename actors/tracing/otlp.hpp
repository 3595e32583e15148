#pragma once
// Spans in the JSON encoding of OTLP. They name bots and kinds, and nothing that a user or a running handler chooses.

#include "messages/entries/entry_kinds.hpp"
#include "storage/lmdb/environment.hpp"

#include <nlohmann/json.hpp>

namespace signet {

class otlp_batch {
public:
  void add(const storage::read_txn& txn, const committed_content& entry);
  std::size_t size() const { return size_; }
  /// An ExportTraceServiceRequest, with one resource for each bot.
  std::string encode() const;

private:
  std::map<std::string, nlohmann::json> spans_; // by the name of their bot
  std::size_t size_ = 0;
};

} // namespace signet
