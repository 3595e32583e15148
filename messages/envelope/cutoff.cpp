#include "messages/envelope/cutoff.hpp"

#include "messages/envelope/canonical.hpp"
#include "messages/envelope/secret_bytes.hpp"
#include "messages/schema/identity.capnp.h"

#include <algorithm>
#include <sodium.h>

namespace signet {
namespace {

constexpr std::size_t cutoff_complete_offset = crypto_box_PUBLICKEYBYTES + 8 + 16;
constexpr std::size_t cutoff_head_bytes = cutoff_complete_offset + 1, cutoff_entry_bytes = 8 + 8 + 16;

result<bytes> read_cutoff_field(const identity_version& version) {
  return read_outer<schema::IdentityVersion>(
      version.serialised(), identity_bytes_max, [](schema::IdentityVersion::Reader whole) {
        return read_body<schema::IdentityBody>(
            view_of(whole.getBody()), identity_bytes_max,
            [](schema::IdentityBody::Reader body) -> result<bytes> { return to_bytes(view_of(body.getCutoff())); });
      });
}

/// Empty if the device was not removed, or was removed without a cutoff.
bytes cutoff_of(std::span<const identity_version> chain, const public_key& device) {
  for (auto next = chain.size(); next-- > 1;)
    if (std::ranges::count(chain[next - 1].devices(), device) > 0)
      return read_cutoff_field(chain[next]).value_or(bytes{});
  return {};
}

std::uint64_t cutoff_tag(const public_key& device, bytes_view secret) {
  using namespace std::string_view_literals;
  crypto_generichash_state state;
  crypto_generichash_init(&state, nullptr, 0, digest::size);
  for (const auto part : {as_bytes("signet/v1/cutoff\0"sv), device.view(), secret})
    crypto_generichash_update(&state, part.data(), part.size());
  digest out;
  crypto_generichash_final(&state, out.raw.data(), digest::size);
  return read_u64(out.raw.data());
}

/// Nothing if the cutoff's public key has small order.
std::optional<secret_bytes> cutoff_shared_key(bytes_view cutoff, const signing_key& own) {
  secret_bytes expanded{crypto_sign_SECRETKEYBYTES}, converted{crypto_box_SECRETKEYBYTES};
  own.lend_seed([&](bytes_view seed) {
    public_key unused;
    crypto_sign_seed_keypair(unused.raw.data(), expanded.span().data(), seed.data());
  });
  crypto_sign_ed25519_sk_to_curve25519(converted.span().data(), expanded.view().data());
  secret_bytes shared{crypto_box_BEFORENMBYTES};
  if (crypto_box_beforenm(shared.span().data(), cutoff.data(), converted.view().data()) != 0)
    return std::nullopt;
  return shared;
}

} // namespace

lane_cutoff::lane_cutoff(std::span<const identity_version> chain, const public_key& device, const cutoff_reader& reader)
    : device_{device} {
  const auto raw = cutoff_of(chain, device);
  if (raw.size() < cutoff_head_bytes || (raw.size() - cutoff_head_bytes) % cutoff_entry_bytes != 0)
    return;
  for (auto at = cutoff_head_bytes; at < raw.size(); at += cutoff_entry_bytes) {
    entry each{read_u64(&raw[at]), lane_number{read_u64(&raw[at + 8])}};
    std::copy_n(&raw[at + 16], each.link_prefix.size(), each.link_prefix.begin());
    entries_.push_back(each);
  }
  last_sent_ = find(reader.who.view());
  for (const auto& key : reader.keys)
    if (const auto shared = last_sent_ ? std::nullopt : cutoff_shared_key(raw, key))
      last_sent_ = find(shared->view());
  if (!last_sent_ && raw[cutoff_complete_offset] == 1 && reader.has_all_keys)
    last_sent_ = entry{};
}

bool lane_cutoff::entry::names(const link& message) const {
  return std::ranges::equal(link_prefix, message.view().first(link_prefix.size()));
}

std::optional<lane_cutoff::entry> lane_cutoff::find(bytes_view secret) const {
  const auto found = std::ranges::find(entries_, cutoff_tag(device_, secret), &entry::tag);
  return found == entries_.end() ? std::nullopt : std::optional{*found};
}

bool lane_cutoff::excludes(lane_number n, const link& message) const {
  if (!last_sent_ || n < last_sent_->n || (n == last_sent_->n && last_sent_->names(message)))
    return false;
  const auto single = find(message.view());
  return !single || !single->names(message);
}

} // namespace signet
