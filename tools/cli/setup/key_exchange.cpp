#include "tools/cli/setup/key_exchange.hpp"

#include "tools/cli/client_library.hpp"
#include "tools/cli/setup/config_file.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <set>
#include <sodium.h>
#include <sys/socket.h>
#include <thread>

namespace signet::cli {
namespace {

class inviter {
public:
  explicit inviter(invitation_round round)
      : round_{std::move(round)}, until_{std::chrono::steady_clock::now() + round_.lifetime} {
    for (const auto& each : round_.tokens) {
      round_.offer.waiting.push_back(each.node);
      unfinished_.insert(each.node);
    }
    save_if_complete();
  }

  bool is_open() const { return saved_ && !unfinished_.empty() && std::chrono::steady_clock::now() < until_; }

  join_answer answer(const join_request& request, const public_key& key) {
    const auto token = std::ranges::find(round_.tokens, request.node, &join_token::node);
    const auto secret = digest::parse(request.secret);
    if (!is_open() || token == round_.tokens.end() || !secret ||
        sodium_memcmp(secret->raw.data(), token->secret.raw.data(), digest::size) != 0)
      return {.refusal = "the join token is wrong or has expired; get a new one from signet cluster invite"};
    if (request.step == "describe")
      return {.config = round_.offer.config};
    if (const auto entered = enter(request.node, key); !entered)
      return {.refusal = entered.error().context};
    if (!round_.offer.waiting.empty())
      return {.waiting = round_.offer.waiting};
    if (request.step == "finish")
      unfinished_.erase(request.node);
    return round_.offer;
  }

  status outcome() const {
    if (!saved_ || unfinished_.empty())
      return saved_;
    if (const auto& waiting = round_.offer.waiting; !waiting.empty())
      return fail_explained(
          ec::unavailable,
          fmt::format("the time has expired before {} joined, so no node was admitted; run this command again",
                      fmt::join(waiting, ", ")));
    return fail_explained(
        ec::unavailable,
        fmt::format("{} may not have stored the complete configuration. Copy {} to that machine, and run signet node "
                    "init or signet restore again, there and here",
                    fmt::join(unfinished_, ", "), round_.file.string()));
  }

private:
  status enter(const std::string& node, const public_key& key) {
    if (const auto known = keys_.find(node); known != keys_.end()) {
      if (known->second == key)
        return {};
      print_warning("warning: a second machine has tried the token of " + node);
      return fail(ec::configuration, "another machine has already joined as " + node +
                                         ". If that was not intended, start again on all machines");
    }
    return with_link_key(round_.offer.config, node, key).and_then([&](const std::string& config) {
      round_.offer.config = config;
      keys_[node] = key;
      std::erase(round_.offer.waiting, node);
      print_warning(node + " has joined");
      save_if_complete();
      return saved_;
    });
  }

  void save_if_complete() {
    if (read_settings_text(round_.file) != round_.before)
      saved_ =
          fail(ec::configuration, round_.file.string() + " was edited meanwhile, so no node was admitted; start again");
    else if (round_.offer.waiting.empty())
      saved_ = write_config(round_.file, round_.offer.config);
  }

  invitation_round round_;
  const std::chrono::steady_clock::time_point until_;
  std::map<std::string, public_key> keys_;
  std::set<std::string> unfinished_;
  status saved_;
};

} // namespace

status admit_nodes(const descriptor& listener, const signing_key& as, invitation_round round) {
  return link_tls::make(as).and_then([&](const auto& tls) {
    inviter host{std::move(round)};
    while (host.is_open()) {
      pollfd waited{listener.get(), POLLIN, 0};
      ::poll(&waited, 1, 200);
      if (descriptor socket{::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC)})
        answer_joiner(std::move(socket), *tls, std::bind_front(&inviter::answer, &host));
    }
    return host.outcome();
  });
}

status enter_cluster(const join_token& token, const signing_key& link_key, std::chrono::seconds timeout,
                     const std::function<status(const join_answer&)>& store) {
  using clock = std::chrono::steady_clock;
  std::string told;
  for (auto heard = clock::now();; std::this_thread::sleep_for(std::chrono::milliseconds{300})) {
    const auto answer = ask_inviter(token, "enter", link_key);
    if (answer && answer->waiting.empty())
      return store(*answer).transform(
          [&] { (void)ask_inviter(token, "finish", link_key); }); // the inviter reports it if this is lost
    if (answer)
      heard = clock::now();
    else if (answer.error().code != ec::io || clock::now() > heard + timeout)
      return std::unexpected(answer.error());
    const auto awaited = answer ? fmt::format("{}", fmt::join(answer->waiting, ", "))
                                : token.address + " (" + answer.error().context + ")";
    if (std::exchange(told, awaited) != awaited)
      print_warning("waiting for " + awaited);
  }
}

} // namespace signet::cli
