#pragma once
// Uploads and downloads, on a connection of their own that is made again when it breaks. After a crash the same command
// resumes the transfer.
//
//   HOME/identities/NAME/uploads/HASH   the metadata of a private file, kept for a day so that its upload can resume
//   DIRECTORY/.HASH.part                a download

#include "clients/cpp/attachment_metadata.hpp"
#include "clients/cpp/client.hpp"
#include "messages/util/file_io.hpp"

namespace signet::client_core {

class partial_download;
class upload_source;

class file_transfer {
public:
  /// Must draw a new client id, so that it does not take over another connection of the identity.
  using connector = std::function<result<std::unique_ptr<client>>()>;
  /// The blocks before `block` have been transferred.
  using progress_handler = std::function<void(const file_name& of, std::uint32_t block)>;
  /// Called at most once, when the node refuses an upload for now and the transfer keeps trying.
  using delay_handler = std::function<void(const error& why)>;

  /// A transfer fails after three times `timeout` without progress.
  file_transfer(const own_identity& who, connector connect, std::chrono::milliseconds timeout,
                progress_handler on_progress, delay_handler on_delay = {});

  /// Stored on a majority when it returns.
  result<attachment_metadata> upload(const std::filesystem::path& file, bool is_private);
  /// Under a name that no other file there has. not_found: it has gone.
  result<std::filesystem::path> download(const attachment_metadata& metadata, const std::filesystem::path& directory);

private:
  /// Again on a new connection, until nothing has moved for too long.
  status with_retries(const std::function<status()>& work);
  /// Requests for the blocks from `first` on, several at a time. `take` gives the block with which to go on.
  status stream(const file_name& of, std::uint32_t first, std::uint32_t window_blocks,
                const std::function<result<std::uint64_t>(std::uint32_t first, std::uint32_t count)>& ask,
                const std::function<result<std::uint32_t>(std::uint32_t first, const client::json_answer&)>& take);
  result<client::json_answer> begin_upload(const file_name& name);
  status put(const upload_source& source);
  status get(const attachment_metadata& metadata, partial_download& into);

  const own_identity& who_;
  connector connect_;
  std::chrono::milliseconds timeout_;
  progress_handler on_progress_;
  delay_handler on_delay_;
  std::unique_ptr<client> node_;
  deadline gives_up_at_{};
};

} // namespace signet::client_core
