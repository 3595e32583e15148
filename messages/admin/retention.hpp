#pragma once
// POST /retention: how long contents are kept, and the erasure of a member. A change is answered when it is applied.

#include "messages/admin/endpoint.hpp"
#include "messages/entries/retention_command.hpp"

namespace signet::admin::retention {

/// The erasure of a person whose invocations are compensating.
struct pending_erasure {
  std::string who{};
  std::uint64_t invocations{}, seconds_left{}; ///< with no invocation, it waits for mail
  SIGNET_JSON_FIELDS(who, invocations, seconds_left)
};

struct state {
  std::map<std::string, std::uint32_t> lives_s{}; ///< by the names in ttl_fields; 0 means forever
  std::uint64_t sure_ms{}, waits_for_clock_s{}, erased_up_to{}, records_to_search{}, folded_up_to{};
  std::vector<advice> leftovers{}; ///< places on this node that still hold deleted contents
  omitted_if_empty<pending_erasure> pending_erasures{};
  SIGNET_JSON_FIELDS(lives_s, sure_ms, waits_for_clock_s, erased_up_to, records_to_search, folded_up_to, leftovers,
                     pending_erasures)
};

struct set_request {
  /// In the order of ttl_fields. A rule without a value stays as it is.
  std::array<std::optional<std::uint32_t>, ttl_fields.size()> seconds{};
  bool yes{}; ///< apply the change although there are doubts

  template <class Visitor>
  void visit_json_fields(Visitor& visit) {
    for (std::size_t i = 0; i < seconds.size(); ++i)
      visit(ttl_fields[i].first, seconds[i]);
    visit("yes", yes);
  }
};

struct erase_request {
  std::string who{};
  SIGNET_JSON_FIELDS(who)
};

/// If there are doubts, nothing was changed and the other fields are absent.
struct change {
  field_group<state> now{};
  std::optional<std::uint64_t> index{};
  omitted_if_empty<std::string> doubts{};
  SIGNET_JSON_FIELDS(now, index, doubts)
};

inline constexpr std::string_view path = "/retention";
inline constexpr endpoint<empty_object, state> show{path, "show"};
inline constexpr endpoint<set_request, change> set{path, "set"};
inline constexpr endpoint<erase_request, change> erase{path, "erase"};

} // namespace signet::admin::retention
