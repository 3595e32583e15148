#pragma once
// Files pass through a directory on the gateway's disk, so that their size does not affect its memory.

#include "clients/cpp/file_transfer.hpp"
#include "gateway/service/services.hpp"

namespace signet::gateway {

/// One transfer, with its own connections to the cluster. Its directory is deleted with it. Its functions block.
class spooled_transfer {
public:
  static result<std::unique_ptr<spooled_transfer>> open(const services& shared, const std::string& account);
  spooled_transfer(std::unique_ptr<account_connection> connection, std::filesystem::path directory);
  ~spooled_transfer();

  const std::filesystem::path& directory() const { return directory_; }
  /// The size of the largest file that the cluster takes.
  result<std::uint64_t> find_limit();
  /// Whether a message to this recipient will be encrypted. not_private: it must be, and cannot.
  result<bool> is_private_to(const permalink& recipient, const std::string& privacy);
  /// Its transfers fail when the gateway stops.
  client_core::file_transfer files();

private:
  result<std::unique_ptr<client_core::client>> connect();

  std::unique_ptr<account_connection> connection_;
  std::filesystem::path directory_;
};

} // namespace signet::gateway
