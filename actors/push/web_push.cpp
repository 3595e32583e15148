#include "actors/push/web_push.hpp"

#include <array>
#include <nlohmann/json.hpp>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/param_build.h>

namespace signet {
namespace {

using namespace std::string_view_literals;

constexpr int p256_scalar_bytes = 32, push_tag_bytes = 16, push_padded_bytes = 128;
constexpr std::uint32_t push_record_size = 4'096;

void expect_of_openssl(bool has_succeeded) {
  if (!has_succeeded)
    throw std::runtime_error{"OpenSSL has failed in an operation of Web Push"};
}

template <class T>
auto own_openssl(T* object, void (*release)(T*)) {
  expect_of_openssl(object != nullptr);
  return std::unique_ptr<T, void (*)(T*)>{object, release};
}

/// Null if the point is not on the curve.
std::shared_ptr<EVP_PKEY> import_p256(bytes_view point, const BIGNUM* scalar = nullptr) {
  const auto builder = own_openssl(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  expect_of_openssl(OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0) == 1);
  expect_of_openssl(
      OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size()) == 1);
  if (scalar != nullptr)
    expect_of_openssl(OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_PRIV_KEY, scalar) == 1);
  const auto parameters = own_openssl(OSSL_PARAM_BLD_to_param(builder.get()), OSSL_PARAM_free);
  const auto context = own_openssl(EVP_PKEY_CTX_new_from_name(nullptr, "EC", nullptr), EVP_PKEY_CTX_free);
  expect_of_openssl(EVP_PKEY_fromdata_init(context.get()) == 1);
  EVP_PKEY* key = nullptr;
  if (EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_KEYPAIR, parameters.get()) == 1)
    return {key, EVP_PKEY_free};
  ERR_clear_error(); // The queue belongs to the thread, and would confuse its next user.
  return nullptr;
}

bytes hkdf_sha256(bytes_view salt, bytes_view key, bytes_view info, std::size_t size) {
  const auto context = own_openssl(EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), EVP_PKEY_CTX_free);
  bytes out(size);
  expect_of_openssl(EVP_PKEY_derive_init(context.get()) == 1 &&
                    EVP_PKEY_CTX_set_hkdf_md(context.get(), EVP_sha256()) == 1 &&
                    EVP_PKEY_CTX_set1_hkdf_salt(context.get(), salt.data(), static_cast<int>(salt.size())) == 1 &&
                    EVP_PKEY_CTX_set1_hkdf_key(context.get(), key.data(), static_cast<int>(key.size())) == 1 &&
                    EVP_PKEY_CTX_add1_hkdf_info(context.get(), info.data(), static_cast<int>(info.size())) == 1 &&
                    EVP_PKEY_derive(context.get(), out.data(), &size) == 1);
  return out;
}

/// The ciphertext, followed by its tag.
bytes encrypt_aes128gcm(bytes_view key, bytes_view nonce, bytes_view plain) {
  const auto context = own_openssl(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  bytes out(plain.size() + push_tag_bytes);
  int size = 0;
  expect_of_openssl(EVP_EncryptInit(context.get(), EVP_aes_128_gcm(), key.data(), nonce.data()) == 1 &&
                    EVP_EncryptUpdate(context.get(), out.data(), &size, plain.data(), static_cast<int>(plain.size())) ==
                        1 &&
                    EVP_EncryptFinal_ex(context.get(), &out[plain.size()], &size) == 1 &&
                    EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_GET_TAG, push_tag_bytes, &out[plain.size()]) == 1);
  return out;
}

} // namespace

bool push_subscription::has_valid_keys() const {
  return auth.size() == auth_bytes && key.size() == key_bytes && key[0] == POINT_CONVERSION_UNCOMPRESSED &&
         import_p256(key);
}

p256_key::p256_key(bytes_view seed) : point_(push_subscription::key_bytes) {
  const auto group = own_openssl(EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1), EC_GROUP_free);
  const auto scratch = own_openssl(BN_CTX_secure_new(), BN_CTX_free);
  const auto scalar = own_openssl(BN_secure_new(), BN_clear_free);
  const auto point = own_openssl(EC_POINT_new(group.get()), EC_POINT_free);
  expect_of_openssl(seed.size() == p256_scalar_bytes &&
                    BN_bin2bn(seed.data(), p256_scalar_bytes, scalar.get()) != nullptr &&
                    BN_nnmod(scalar.get(), scalar.get(), EC_GROUP_get0_order(group.get()), scratch.get()) == 1 &&
                    EC_POINT_mul(group.get(), point.get(), scalar.get(), nullptr, nullptr, scratch.get()) == 1 &&
                    EC_POINT_point2oct(group.get(), point.get(), POINT_CONVERSION_UNCOMPRESSED, point_.data(),
                                       point_.size(), scratch.get()) == point_.size());
  key_ = import_p256(point_, scalar.get());
  expect_of_openssl(key_ != nullptr);
}

bytes p256_key::shared_secret(bytes_view other_point) const {
  const auto other = import_p256(other_point);
  const auto context = own_openssl(EVP_PKEY_CTX_new(key_.get(), nullptr), EVP_PKEY_CTX_free);
  bytes out(p256_scalar_bytes);
  auto size = out.size();
  expect_of_openssl(other && EVP_PKEY_derive_init(context.get()) == 1 &&
                    EVP_PKEY_derive_set_peer(context.get(), other.get()) == 1 &&
                    EVP_PKEY_derive(context.get(), out.data(), &size) == 1);
  return out;
}

bytes p256_key::sign(bytes_view content) const {
  const auto context = own_openssl(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  bytes der(static_cast<std::size_t>(EVP_PKEY_get_size(key_.get())));
  auto size = der.size();
  expect_of_openssl(EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key_.get()) == 1 &&
                    EVP_DigestSign(context.get(), der.data(), &size, content.data(), content.size()) == 1);
  const auto* from = der.data();
  const auto parsed = own_openssl(d2i_ECDSA_SIG(nullptr, &from, static_cast<long>(size)), ECDSA_SIG_free);
  bytes out(std::size_t{2} * p256_scalar_bytes);
  expect_of_openssl(BN_bn2binpad(ECDSA_SIG_get0_r(parsed.get()), out.data(), p256_scalar_bytes) > 0 &&
                    BN_bn2binpad(ECDSA_SIG_get0_s(parsed.get()), &out[p256_scalar_bytes], p256_scalar_bytes) > 0);
  return out;
}

bytes encrypt_push(const push_subscription& to, std::string_view text, random_source& random) {
  std::array<std::uint8_t, p256_scalar_bytes> seed{};
  std::array<std::uint8_t, 16> salt{};
  random.fill(seed);
  random.fill(salt);
  const p256_key own{seed};

  auto info = to_bytes(as_bytes("WebPush: info\0"sv));
  append(info, to.key);
  append(info, own.public_point());
  const auto material = hkdf_sha256(to.auth, own.shared_secret(to.key), info, 32);
  const auto key = hkdf_sha256(salt, material, as_bytes("Content-Encoding: aes128gcm\0"sv), 16);
  const auto nonce = hkdf_sha256(salt, material, as_bytes("Content-Encoding: nonce\0"sv), 12);

  auto plain = to_bytes(as_bytes(text));
  plain.push_back(2); // the delimiter of the last record
  plain.resize(std::max<std::size_t>(plain.size(), push_padded_bytes));

  auto out = to_bytes(salt);
  append_u32(out, push_record_size);
  out.push_back(push_subscription::key_bytes);
  append(out, own.public_point());
  append(out, encrypt_aes128gcm(key, nonce, plain));
  return out;
}

std::string vapid_authorization(const p256_key& key, const std::string& origin, const std::string& contact,
                                wall_ms expires) {
  const auto encoded = [](const nlohmann::json& part) {
    return to_base64url(as_bytes(part.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)));
  };
  const auto claims = encoded({{"typ", "JWT"}, {"alg", "ES256"}}) + "." +
                      encoded({{"aud", origin}, {"exp", value(expires) / 1'000}, {"sub", contact}});
  return "vapid t=" + claims + "." + to_base64url(key.sign(as_bytes(claims))) +
         ", k=" + to_base64url(key.public_point());
}

} // namespace signet
