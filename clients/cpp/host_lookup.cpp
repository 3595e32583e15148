#include "clients/cpp/host_lookup.hpp"

#include "messages/util/descriptor.hpp"

#include <fcntl.h>
#include <map>
#include <mutex>
#include <poll.h>
#include <sys/eventfd.h>
#include <thread>

namespace signet::client_core {
namespace {

using host_and_port = std::pair<std::string, std::uint16_t>;

result<host_addresses> ask_resolver(const host_and_port& wanted, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* first = nullptr;
  if (const int code = ::getaddrinfo(wanted.first.c_str(), std::to_string(wanted.second).c_str(), &hints, &first))
    return fail(ec::io, ::gai_strerror(code));
  return host_addresses{first, ::freeaddrinfo};
}

struct lookup {
  descriptor ended{::eventfd(0, EFD_CLOEXEC)}; ///< readable once `outcome` is set
  std::optional<result<host_addresses>> outcome;
};

/// One thread for each host that is being looked up, so a silent DNS server costs a bounded number of them.
class running_lookups {
public:
  result<host_addresses> await(const host_and_port& wanted, deadline until) {
    const auto shared = join_or_start(wanted);
    // A thread can wait for a descriptor in only one fiber at a time.
    const descriptor ended{::fcntl(shared->ended.get(), F_DUPFD_CLOEXEC, 0)};
    if (!ended)
      return fail(ec::io, "too many files are open; raise LimitNOFILE or ulimit -n");
    runtime::current().wait(ended.get(), POLLIN, until);
    const std::scoped_lock hold{guard_};
    return shared->outcome.value_or(fail(ec::io, "the name server does not answer"));
  }

private:
  std::shared_ptr<lookup> join_or_start(const host_and_port& wanted) {
    const std::scoped_lock hold{guard_};
    if (const auto found = running_.find(wanted); found != running_.end())
      return found->second;
    auto out = std::make_shared<lookup>();
    std::thread{[this, wanted, out] { run(wanted, *out); }}.detach();
    return running_[wanted] = out;
  }

  void run(const host_and_port& wanted, lookup& into) {
    auto outcome = ask_resolver(wanted, 0);
    const std::scoped_lock hold{guard_};
    into.outcome = std::move(outcome);
    running_.erase(wanted);
    ::eventfd_write(into.ended.get(), 1);
  }

  std::mutex guard_;
  std::map<host_and_port, std::shared_ptr<lookup>> running_;
};

} // namespace

result<host_addresses> look_up_host(const std::string& host, std::uint16_t port, deadline until) {
  static auto& lookups = *new running_lookups; // its threads may outlive main()
  return ask_resolver({host, port}, AI_NUMERICHOST)
      .or_else([&](const error&) {
        return lookups.await({host, port}, until);
      })
      .transform_error([&](const error& why) {
        return error{ec::io, "cannot find host " + host + ": " + why.context};
      });
}

} // namespace signet::client_core
