#include "gateway/relay/node_access.hpp"

#include "actors/supervision/backoff.hpp"
#include "clients/cpp/encryption_keys.hpp"
#include "gateway/runtime/monitoring.hpp"

namespace signet::gateway {
namespace {

client_core::client_options options_for_account(client_core::client_options options, const permalink& account) {
  options.advice.uninvited = readmission_advice(account);
  options.needs_newest_keys = true;
  options.shows_presence = options.session_expiry_s > 0; // only a presence_session has one
  return options;
}

/// The accounts are spread over the nodes. A batch of a replicated gateway must follow its save, on the same node.
std::vector<std::string> urls_for(const node_access& access, const permalink& account) {
  auto out = access.urls;
  if (access.spreads_accounts)
    std::ranges::rotate(out, out.begin() + account.raw.front() % std::ssize(out));
  return out;
}

} // namespace

status use_gateway_key(node_access& access) {
  return access.home.load_key().transform([&](signing_key key) {
    access.options.advice.limited =
        "the node limits the logins of this address. Ask the cluster's operator to run: signet member add-gateway " +
        key.public_half().hex();
    access.options.gateway_key = std::make_shared<const signing_key>(std::move(key));
  });
}

account_connection::account_connection(const node_access& access, client_core::own_identity identity)
    : where{access.home.identities(identity.name)}, who{std::move(identity)}, warn{[account =
                                                                                        log_field("account", who.name)](
                                                                                       const std::string& text) {
        log_frequent("client_warning", log_field("text", text), account);
      }},
      nodes{where, who, urls_for(access, who.who()), options_for_account(access.options, who.who()), warn},
      node_count{access.urls.size()} {
  nodes.retry_only_once();
}

result<std::unique_ptr<account_connection>> account_connection::open(const node_access& access,
                                                                     const std::string& account) {
  return access.home.identities(account).load(account).transform(
      [&](client_core::own_identity who) { return std::make_unique<account_connection>(access, std::move(who)); });
}

void account_connection::announce_key(const account_config& account, client_core::client& node) const {
  if (const auto done = client_core::announce_for_privacy(where, who, node, account.settings.privacy); !done)
    warn("the encryption key of this account is not announced; the next connection tries again: " +
         render(done.error()));
}

std::string readmission_advice(const permalink& account) {
  return "ask the cluster's operator to run: signet member add " + account.hex();
}

bool is_account_refused(const error& problem) {
  return client_core::is_login_denied(problem) || problem.code == ec::banned || problem.code == ec::not_invited;
}

void log_cluster_problem(std::string_view event, const std::string& account, const error& problem) {
  const auto reason = log_field("reason", render(problem));
  if (is_account_refused(problem) || !client_core::is_transient(problem.code))
    return log_frequent(event, account, reason);
  log_warning(event, " code=" + std::string{name(problem.code)}, account + reason);
}

std::chrono::milliseconds retry_delay(const error& problem, std::uint64_t failures, random_source& random) {
  using namespace std::chrono_literals;
  // Nodes limit the failed logins of an address, which all accounts share.
  const auto rule =
      is_account_refused(problem) ? supervision::backoff_rule{2s, 60s, 1s} : supervision::backoff_rule{100ms, 2s, 20ms};
  return supervision::backoff_delay(rule, failures, random);
}

} // namespace signet::gateway
