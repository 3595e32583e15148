#pragma once
// Declares the functions that the columns `apply` and `describe` of messages/entries/entry_kinds.hpp name. Each is
// defined beside its feature. Only storage/apply and storage/inspection call them.

#include "messages/entries/entry_kinds.hpp"

#include <nlohmann/json_fwd.hpp>

namespace signet {
struct entry_content;
} // namespace signet

namespace signet::storage {

struct applying;

struct describe_options {
  bool with_content = false; ///< bodies in hex, content types, texts
};

struct describe_context {
  const entry_content& entry;
  const describe_options& options;
};

#define SIGNET_ROW(kind, Member, Content, level, priority, personal, prune, read, apply, describe)                     \
  void apply(applying& at, const Content& what, entry_result& out);                                                    \
  void describe(nlohmann::json& out, const Content& what, const describe_context& context);
SIGNET_ENTRY_KINDS(SIGNET_ROW)
#undef SIGNET_ROW

} // namespace signet::storage
