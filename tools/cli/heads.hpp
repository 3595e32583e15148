#pragma once
// Heads that somebody has kept: --head of signet verify and signet restore, --checkpoint of signet verify, --since of signet seal.

#include "messages/envelope/tree_heads.hpp"
#include "storage/verification/verify.hpp"

namespace signet::cli {

/// INDEX:HASH each. Errors: configuration.
result<std::vector<storage::known_head>> read_heads(const std::vector<std::string>& texts);
/// A tree head, alone or within a seal or a consistency proof. The error names the file.
result<tree_head> read_kept_head(const std::string& file);

} // namespace signet::cli
