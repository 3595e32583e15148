#include "storage/log/entry_proofs.hpp"

#include "messages/envelope/identity.hpp"
#include "messages/entries/entry_reader.hpp"

namespace signet::storage {
namespace {

/// What stands signed in an entry, or empty. The batch is a view of its bytes.
struct signed_parts {
  bytes_view batch;
  bytes version;
};

signed_parts parts_of(bytes_view aligned) {
  signed_parts out;
  auto entry = read_entry(aligned);
  if (!entry)
    return out;
  if (auto* accepted = std::get_if<batch_content>(&entry->what))
    out.batch = accepted->batch;
  else if (auto* committed = std::get_if<committed_content>(&entry->what))
    out.batch = committed->batch;
  else if (auto* published = std::get_if<identity_content>(&entry->what))
    out.version = to_bytes(published->published);
  else if (auto* session = std::get_if<opened_content>(&entry->what))
    out.version = to_bytes(session->identity);
  else if (auto* deployed = std::get_if<bot_deployment>(&entry->what))
    out.version = std::move(deployed->identity);
  return out;
}

std::size_t memory_of(const verified_batch& batch) { return batch.serialised().size() + batch.messages().size_bytes(); }

} // namespace

void proven_batches::keep(std::shared_ptr<const verified_batch> batch) {
  const auto raw = batch->serialised();
  const std::lock_guard lock{mutex_};
  if (places_.contains(as_text(raw)))
    return;
  size_bytes_ += memory_of(*batch);
  places_.emplace(as_text(raw), order_.insert(order_.end(), std::move(batch)));
  while (size_bytes_ > bytes_max_)
    (void)remove(order_.front()->serialised());
}

std::size_t proven_batches::size() const {
  const std::lock_guard lock{mutex_};
  return order_.size();
}

std::shared_ptr<const verified_batch> proven_batches::find(bytes_view batch) const {
  const std::lock_guard lock{mutex_};
  const auto found = places_.find(as_text(batch));
  return found == places_.end() ? nullptr : *found->second;
}

std::shared_ptr<const verified_batch> proven_batches::take(bytes_view batch) {
  const std::lock_guard lock{mutex_};
  return remove(batch);
}

std::shared_ptr<const verified_batch> proven_batches::remove(bytes_view batch) {
  const auto found = places_.find(as_text(batch));
  if (found == places_.end())
    return nullptr;
  auto out = std::move(*found->second);
  size_bytes_ -= memory_of(*out);
  order_.erase(found->second);
  places_.erase(found);
  return out;
}

result<proofs_checked> check_proofs(bytes_view payload, proven_batches* known) {
  proofs_checked out;
  if (trailer_of(payload)) {
    const auto redacted = load_batch(payload);
    if (redacted && !verify(redacted->batch.signer(), label::batch, {redacted->batch.tree().root().view(), big_endian(std::uint64_t{redacted->batch.size()})}, redacted->batch.proof()))
      return fail(ec::bad_signature, "the redacted batch does not match its signature");
    return proofs_checked{redacted ? 1U : 0U};
  }
  std::optional<aligned_bytes> copy;
  const auto parts = parts_of(is_word_aligned(payload) ? payload : copy.emplace(payload).view());
  if (known != nullptr && known->contains(parts.batch)) {
    ++out.known;
  } else if (auto batch = parts.batch.empty() ? fail(ec::not_found) : unverified_batch::open(parts.batch)) {
    auto verified = verify(std::move(*batch));
    if (!verified)
      return fail(ec::bad_signature, "the batch does not match its signature");
    ++out.verified;
    if (known != nullptr)
      known->keep(std::make_shared<const verified_batch>(std::move(*verified)));
  }
  if (!parts.version.empty()) {
    auto version = identity_version::open(parts.version);
    if (version)
      out.verified += static_cast<std::uint32_t>(version->keys().size());
    else if (version.error().code == ec::no_possession)
      return fail(ec::no_possession, "a key of this identity version has no valid proof of possession");
  }
  return out;
}

} // namespace signet::storage
