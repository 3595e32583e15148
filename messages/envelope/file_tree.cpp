#include "messages/envelope/file_tree.hpp"

#include <future>
#include <openssl/evp.h>
#include <sodium.h>

namespace signet {
namespace {

bool is_listed(bytes_view hashes, std::size_t place, bytes_view block) {
  return std::ranges::equal(hashes.subspan(place * digest::size, digest::size), hash(label::block, block).view());
}

} // namespace

std::uint64_t file_name::offset_of(std::uint32_t block) const {
  if (block == 0)
    return 0;
  const std::uint64_t earlier = std::uint64_t{page_of(block)} * page_chunks;
  const auto hashes = std::min<std::uint64_t>(chunks(), is_chunk(block) ? earlier + page_chunks : earlier);
  return (pages() + hashes) * digest::size +
         std::min(size_bytes, (is_chunk(block) ? chunk_of(block) : earlier) * chunk_bytes);
}

std::optional<std::uint32_t> block_checker::lacks(std::uint32_t block) const {
  if (block > 0 && top_.empty())
    return 0;
  const auto page = 1 + page_of(block) * (page_chunks + 1);
  return is_chunk(block) && page != page_block_ ? std::optional{page} : std::nullopt;
}

status block_checker::check(std::uint32_t first, bytes_view blocks,
                            const std::function<void(std::uint32_t, bytes_view)>& good) {
  for (auto at = first; !blocks.empty() || (at < of_.blocks() && of_.size_of(at) == 0); ++at) {
    if (at >= of_.blocks() || blocks.size() < of_.size_of(at) || lacks(at))
      return fail(ec::malformed, "block " + std::to_string(at) + " does not fit the size of its file");
    const auto block = blocks.first(of_.size_of(at));
    if (!(at == 0        ? is_listed(of_.root.view(), 0, block)
          : is_chunk(at) ? is_listed(page_, chunk_of(at) % page_chunks, block)
                         : is_listed(top_, page_of(at), block)))
      return fail(ec::wrong_hash, "block " + std::to_string(at));
    if (!is_chunk(at)) {
      (at == 0 ? top_ : page_) = to_bytes(block);
      page_block_ = at;
    }
    if (good)
      good(at, block);
    blocks = blocks.subspan(block.size());
  }
  return {};
}

void crypt_blocks(const file_name& of, const digest& key, std::uint32_t first, std::span<std::uint8_t> blocks) {
  // Both libraries produce the same stream. OpenSSL is twice as fast, but may be configured without ChaCha20.
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> cipher{EVP_CIPHER_CTX_new(),
                                                                               EVP_CIPHER_CTX_free};
  const bool has_cipher =
      cipher && EVP_EncryptInit_ex(cipher.get(), EVP_chacha20(), nullptr, key.raw.data(), nullptr) == 1;
  for (auto at = first; !blocks.empty(); blocks = blocks.subspan(of.size_of(at++))) {
    const auto nonce = big_endian(std::uint64_t{at});
    std::array<std::uint8_t, 16> counter_and_nonce{};
    std::ranges::copy(nonce, counter_and_nonce.end() - nonce.size());
    int written = 0;
    if (!has_cipher || EVP_EncryptInit_ex(cipher.get(), nullptr, nullptr, nullptr, counter_and_nonce.data()) != 1 ||
        EVP_EncryptUpdate(cipher.get(), blocks.data(), &written, blocks.data(), static_cast<int>(of.size_of(at))) != 1)
      crypto_stream_chacha20_xor(blocks.data(), blocks.data(), of.size_of(at), nonce.data(), key.raw.data());
  }
}

result<file_tree> file_tree::make(const permalink& owner, std::uint64_t size_bytes, chunk_source chunks) {
  file_tree out;
  out.name_ = {owner, {}, size_bytes};
  out.chunks_ = std::move(chunks);
  out.pages_.resize(out.name_.pages());
  const auto hash_chunks = [&out](std::uint32_t first, std::uint32_t end) -> status {
    for (auto at = first; at < end; ++at) {
      const auto chunk = out.chunks_(at);
      if (!chunk)
        return std::unexpected(chunk.error());
      append(out.pages_[at / page_chunks], hash(label::block, *chunk).view());
    }
    return {};
  };
  const auto middle = out.name_.pages() / 2 * page_chunks;
  auto front = std::async(middle > 0 ? std::launch::async : std::launch::deferred, hash_chunks, 0, middle);
  const auto back = hash_chunks(middle, out.name_.chunks());
  if (const auto both = front.get().and_then([&] { return back; }); !both)
    return std::unexpected(both.error());
  for (const auto& page : out.pages_)
    append(out.top_, hash(label::block, page).view());
  out.name_.root = hash(label::block, out.top_);
  return out;
}

result<bytes> file_tree::read(std::uint32_t first, std::uint32_t count) const {
  bytes out;
  out.reserve(std::size_t{count} * chunk_bytes);
  for (auto at = first; at < std::min(first + count, name_.blocks()); ++at) {
    auto block = at == 0 ? top_ : is_chunk(at) ? chunks_(chunk_of(at)) : pages_[page_of(at)];
    if (!block)
      return block;
    // Another content under the same key and nonce must not leave.
    if (is_chunk(at) && !is_listed(pages_[page_of(at)], chunk_of(at) % page_chunks, *block))
      return fail(ec::wrong_hash, "the file has changed while it was sent; send it again");
    append(out, *block);
  }
  return out;
}

} // namespace signet
