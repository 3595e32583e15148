#pragma once
// BOT FILE ACCESS: files as bots see them. Each bot may read one directory. There the node puts, for some minutes, the
// plain bytes of files that the bot asks for, and gathers those that it makes. The requests stand in
// docs/reference/bot-files.md. On the file service's thread.

#include "actors/files/files.hpp"
#include "actors/requests/bot_request.hpp"

namespace signet {

/// In the data directory; of a node that encrypts, in memory, so that no plain byte reaches its disk.
std::filesystem::path lending_place(const std::filesystem::path& data, bool is_encrypted);
/// Makes the directory of one bot. Any thread.
result<std::filesystem::path> make_lending_directory(const std::filesystem::path& place, const std::string& bot);

class bot_file_access {
public:
  /// Both take back all that is lent.
  bot_file_access(file_service& service, const file_service_handle& handle);
  ~bot_file_access();
  bot_file_access(const bot_file_access&) = delete;

  struct job {
    permalink bot;
    std::string bot_name;
    fetch_for_bot order;
    std::function<void(bot_fetched)> tell;
  };
  void serve(const job& asked);
  /// What has been there for too long, and the copies of files that the bot has lost through a deletion.
  void take_back();

private:
  /// A piece at a time, each a job of its own.
  struct work;
  using work_ptr = std::shared_ptr<work>;
  void extend_loan(const work& what, const digest& file = {});
  void lend(const work_ptr& what);
  void store(const work_ptr& what);
  status gather(work& what);
  void go_on(void (bot_file_access::*step)(const work_ptr&), const work_ptr& what) const;

  file_service& service_;
  const file_service_handle& handle_;
  std::filesystem::path place_;
  struct loan {
    steady_ms until{};
    permalink bot{};
    digest file{}; ///< zero while the bot is still making the file
  };
  std::map<std::filesystem::path, loan> lent_;
};

} // namespace signet
