#include "gateway/store/subject_copies.hpp"

#include "clients/cpp/lane_codec.hpp"
#include "gateway/store/stored_lane.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/entries/subjects.hpp"

#include <nlohmann/json.hpp>

namespace signet::gateway {
namespace {

/// `row`: of the table `taken`.
std::vector<permalink> subjects_of_copies(bytes_view row, const permalink& owner) {
  std::vector<client_core::lane_file::pending> messages;
  std::vector<permalink> out;
  if (!client_core::read_lane_messages(row, messages))
    return out;
  for (const auto& each : messages)
    if (const auto object = read_object(each.body); object && object->type == actor_request_type)
      if (const auto request = parse_actor_request(object->body); request && request->subject)
        out.push_back(subject_id(owner, *request->subject).value());
  return out;
}

} // namespace

std::set<permalink> find_stored_subjects(const storage::read_txn& txn, const account_id& account,
                                         const permalink& owner) {
  std::set<permalink> out;
  scan_prefix(txn, table::taken, account.view(),
              [&](const storage::row& each) { out.insert_range(subjects_of_copies(each.value, owner)); });
  scan_prefix(txn, table::replies, account.view(), [&](const storage::row& each) {
    if (const auto who = row_reader{each.value}.fixed<permalink>(); who != owner && is_subject_of(owner, who))
      out.insert(who);
  });
  return out;
}

void erase_subject_copies(storage::write_txn& txn, const account_id& account, const permalink& owner,
                          const std::set<permalink>& subjects) {
  const auto is_erased = [&](const permalink& who) { return subjects.contains(who); };
  // The cluster deletes their outcomes, perhaps before the gateway has read them.
  const nlohmann::json refusal{{"sentence", erased_subject_sentence}};
  end_open_requests(txn, account, is_erased, nlohmann::json{{"type", refusal_type}, {"text", refusal.dump()}}.dump());
  erase_replies(txn, account, is_erased);
  for (const auto& lane : find_lanes(txn, account.view())) {
    std::vector<bytes> copies;
    std::size_t count = 0;
    scan_prefix(txn, table::taken, lane.key(), [&](const storage::row& each) {
      copies.push_back(to_bytes(each.key));
      count = std::ranges::any_of(subjects_of_copies(each.value, owner), is_erased) ? copies.size() : count;
    });
    for (const auto& key : std::span{copies}.first(count))
      txn.erase(table::taken, key);
  }
}

} // namespace signet::gateway
