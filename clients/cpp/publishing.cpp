#include "clients/cpp/publishing.hpp"

namespace signet::client_core {
namespace {

/// How many versions of our identity the node has. Its chain must be valid, and a prefix or an extension of ours.
result<std::size_t> count_published(const client::identity_answer& answer, const own_identity& who) {
  if (answer.versions.empty())
    return 0;
  const auto chain = verify_chain(answer.versions, who.who());
  if (!chain)
    return fail(ec::unknown_outcome,
                "the node's copy of the identity " + who.name + " does not verify: " + render(chain.error()));
  for (std::size_t k = 0; k < std::min(chain->size(), who.versions.size()); ++k)
    if ((*chain)[k].link() != who.versions[k].link())
      return fail(ec::version_conflict, "another version " + std::to_string(k + 1) + " of " + who.name +
                                            " is published than the one kept in " + who.directory.string());
  return chain->size();
}

} // namespace

result<client::identity_answer> publish_missing(client& to, const own_identity& who) {
  if (auto subscribed = to.subscribe({"signet/v1/identity"}); !subscribed)
    return std::unexpected(subscribed.error());
  auto answer = to.lookup(who.who());
  if (!answer)
    return answer;
  auto published = count_published(*answer, who);
  for (auto k = published.value_or(0); published && k < who.versions.size(); ++k) {
    const auto version = "version " + std::to_string(k + 1) + " of " + who.name;
    answer = to.secure_keys(who).and_then([&] { return to.publish_identity(who.versions[k]); });
    if (!answer)
      return answer;
    if (answer->code != "ok") {
      // Our versions are checked when they are made. Only one refusal can be right, and it can be shown.
      if (auto shown = to.lookup(who.who()))
        if (auto other = count_published(*shown, who); !other)
          return std::unexpected(other.error());
      return fail(ec::unknown_outcome, "the node answers \"" + answer->code + "\" to " + version);
    }
    published = count_published(*answer, who);
    if (published && *published <= k)
      return fail(ec::unknown_outcome, "the node says that " + version + " is published, but does not return it");
  }
  if (!published)
    return std::unexpected(published.error());
  return answer;
}

} // namespace signet::client_core
