#include "actors/fanout/news.hpp"

#include "messages/entries/entry_reader.hpp"
#include "messages/envelope/identity.hpp"

namespace signet {
namespace {

struct news_reader {
  using kind = session_changed::kind;
  news& out;
  log_index index;

  void add_session(kind what, const session_key& key, std::uint64_t epoch, std::string reason = {}) const {
    out.sessions.push_back({what, index, key.identity, key.device, key.client_id, epoch, std::move(reason)});
  }
  /// Nobody waits for an identity that did not exist.
  void add_identity(bytes_view published) const {
    if (const auto version = identity_version::open_stored(published); version && !version->is_first())
      out.identities.push_back(version->permalink());
  }

  void operator()(const bot_deployment& what) const {
    out.inboxes.emplace_back();
    out.identities.push_back(what.bot);
  }
  void operator()(const bot_order_given& what) const {
    out.identities.push_back(what.bot);
    if (what.what == bot_order_given::kind::drop && !what.user.is_zero())
      out.inboxes.push_back(what.user);
    out.retried_letter = what.what == bot_order_given::kind::retry ? what.number : 0;
  }
  void operator()(const committed_content& what) const {
    if (what.is_of_operator())
      out.identities.push_back(what.bot);
  }
  void operator()(const watch_grant& what) const { out.identities.push_back(what.watcher); }
  void operator()(const roster_change& what) const {
    if (what.what == roster_change::kind::ban)
      out.identities.push_back(what.who);
  }
  void operator()(const retention_command& what) const {
    if (what.what != retention_command::kind::person)
      return;
    out.identities.push_back(what.who);
    out.concerns_all_bots = true;
  }
  void operator()(const std::vector<erasure>&) const { out.concerns_all_bots = true; }
  void operator()(const identity_content& what) const { add_identity(what.published); }
  void operator()(const opened_content& what) const {
    if (!what.identity.empty())
      add_identity(what.identity);
    add_session(kind::opened, what.key, value(index));
  }
  void operator()(const std::vector<opened_content>& what) const {
    for (const auto& each : what)
      (*this)(each);
  }
  void operator()(const std::vector<session_closing>& what) const {
    for (const auto& each : what)
      add_session(kind::closed, each.key, each.epoch, each.reason);
  }
  void operator()(const inbox_taking& what) const { add_session(kind::inbox_taken, what.key, what.epoch); }
  void operator()(const auto&) const {}
};

} // namespace

news news_of(bytes_view entry, log_index index, bool inboxes) {
  std::optional<aligned_bytes> copy;
  if (!is_word_aligned(entry))
    entry = copy.emplace(entry).view();
  news out;
  if (const auto batch = batch_in_entry(entry); !batch.empty()) {
    if (inboxes)
      out.inboxes = recipients_of(batch);
  } else if (const auto content = read_entry(entry)) {
    std::visit(news_reader{out, index}, content->what);
  }
  if (entry_kind_number(entry) == static_cast<std::uint16_t>(entry_kind::bot_committed))
    std::ranges::copy(others_reached_by(entry), std::back_inserter(out.inboxes));
  return out;
}

} // namespace signet
