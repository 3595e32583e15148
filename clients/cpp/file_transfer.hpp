#pragma once
// Uploads and downloads, on a connection of their own that is made again when it breaks. After a crash the same command
// goes on where it was.
//
//   HOME/identities/NAME/uploads/HASH   the card of a private file, for a day: with the same key it is the same file to
//                                       the cluster
//   DIRECTORY/.HASH.part                a download

#include "messages/util/file_io.hpp"
#include "clients/cpp/client.hpp"
#include "clients/cpp/attachment_metadata.hpp"

namespace signet::cli {

class file_transfer {
public:
  /// `meanwhile` is called as it moves.
  file_transfer(const home& where, const own_identity& who, client_options options,
                std::function<void()> meanwhile = {});

  /// Stored on a majority when it returns.
  result<file_card> upload(const std::filesystem::path& file, bool is_private);
  /// Under a name that no other file there has. not_found: it has gone.
  result<std::filesystem::path> download(const file_card& card, const std::filesystem::path& directory);

private:
  /// Again on a new connection, until nothing has moved for too long.
  status persist(const std::function<status()>& work);
  /// Requests for the blocks from `first` on, several at a time. `take` gives the block with which to go on.
  status stream(const file_name& of, std::uint32_t first,
                const std::function<result<std::uint64_t>(std::uint32_t first, std::uint32_t count)>& ask,
                const std::function<result<std::uint32_t>(std::uint32_t first, const client::desk_answer&)>& take);
  status put(const file_tree& tree);
  status get(const file_card& card, const descriptor& into);
  void moved(const file_name& of, std::uint32_t block);

  const home& where_;
  const own_identity& who_;
  client_options options_;
  std::function<void()> meanwhile_;
  std::unique_ptr<client> node_;
  deadline gives_up_at_{}, shows_at_{};
};

} // namespace signet::cli
