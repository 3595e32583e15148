#include "clients/cpp/verified_chains.hpp"

#include "messages/envelope/labels.hpp"

#include <mutex>
#include <unordered_set>

namespace signet::client_core {
namespace {

/// The fingerprints of the chains that have passed.
class verified_chains {
public:
  bool contains(const digest& chain) {
    const std::scoped_lock hold{guard_};
    return known_.contains(chain);
  }

  void add(const digest& chain) {
    constexpr std::size_t known_max = 65'536;
    const std::scoped_lock hold{guard_};
    if (known_.size() >= known_max)
      known_.clear();
    known_.insert(chain);
  }

private:
  std::mutex guard_;
  std::unordered_set<digest, id_hash> known_;
};

/// It covers the signatures too, which the link of a version does not.
digest fingerprint_of_chain(std::span<const bytes> chain, const permalink& who) {
  hasher out{label::identity};
  out.add(who.view());
  for (const auto& version : chain)
    out.add(big_endian(std::uint64_t{version.size()})).add(version);
  return out.finish();
}

} // namespace

result<std::vector<identity_version>> verify_chain_once(std::span<const bytes> chain, const permalink& who) {
  static verified_chains verified;
  const auto fingerprint = fingerprint_of_chain(chain, who);
  if (!verified.contains(fingerprint)) {
    auto out = verify_chain(chain, who);
    if (out)
      verified.add(fingerprint);
    return out;
  }
  std::vector<identity_version> out;
  out.reserve(chain.size());
  for (const auto& version : chain)
    out.push_back(identity_version::open_stored(version).value());
  return out;
}

} // namespace signet::client_core
