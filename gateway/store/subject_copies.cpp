#include "gateway/store/subject_copies.hpp"

#include "clients/cpp/lane_codec.hpp"
#include "gateway/store/stored_lane.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/entries/subjects.hpp"

#include <nlohmann/json.hpp>

namespace signet::gateway {
namespace {

std::optional<permalink> find_subject(const client_core::lane_file::pending& copy, const permalink& owner) {
  if (const auto object = read_object(copy.body); object && object->type == actor_request_type)
    if (const auto request = parse_actor_request(object->body); request && request->subject)
      return subject_id(owner, *request->subject).value();
  return std::nullopt;
}

} // namespace

std::set<permalink> find_stored_subjects(const storage::read_txn& txn, const account_id& account,
                                         const permalink& owner) {
  std::set<permalink> out;
  scan_prefix(txn, table::taken, account.view(), [&](const storage::row& each) {
    std::vector<client_core::lane_file::pending> copies;
    if (client_core::read_lane_messages(each.value, copies))
      for (const auto& copy : copies)
        if (const auto subject = find_subject(copy, owner))
          out.insert(*subject);
  });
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
  erase_contents_of_copies(txn, account, [&](const client_core::lane_file::pending& copy) {
    return find_subject(copy, owner).transform(is_erased).value_or(false);
  });
}

} // namespace signet::gateway
