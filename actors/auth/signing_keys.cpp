#include "actors/auth/signing_keys.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include "actors/auth/jwt.hpp"

namespace lance::actors {

namespace {

// A lane verifies signatures, so the work for one token has bounds.
constexpr std::size_t signing_keys_max = 256;
constexpr std::size_t keys_tried_max = 8;
constexpr int rsa_bits_min = 2048;
constexpr int rsa_bits_max = 8192;

struct jws_algorithm {
  std::string_view name;
  const char* digest;
  std::string_view curve{};
  std::size_t number_bytes = 0; ///< An ECDSA signature is two numbers of this length.
};

constexpr std::array jws_algorithms{
    jws_algorithm{"RS256", "SHA256"},
    jws_algorithm{"RS384", "SHA384"},
    jws_algorithm{"RS512", "SHA512"},
    jws_algorithm{"PS256", "SHA256"},
    jws_algorithm{"PS384", "SHA384"},
    jws_algorithm{"PS512", "SHA512"},
    jws_algorithm{"ES256", "SHA256", "P-256", 32},
    jws_algorithm{"ES384", "SHA384", "P-384", 48},
    jws_algorithm{"ES512", "SHA512", "P-521", 66},
};

const jws_algorithm* find_jws_algorithm(std::string_view name) noexcept {
  const auto found = std::ranges::find(jws_algorithms, name, &jws_algorithm::name);
  return found == jws_algorithms.end() ? nullptr : &*found;
}

template <class T>
using openssl_owned = std::unique_ptr<T, void (*)(T*)>;

const unsigned char* openssl_bytes(std::string_view text) noexcept {
  return reinterpret_cast<const unsigned char*>(text.data());
}

openssl_owned<BIGNUM> big_number(std::string_view bytes) {
  return {BN_bin2bn(openssl_bytes(bytes), static_cast<int>(bytes.size()), nullptr), BN_free};
}

// Some issuers pad the numbers of their keys, although RFC 7518 forbids it.
std::string jwk_bytes(const nlohmann::json& jwk, const char* name) {
  auto text = text_member(jwk, name);
  std::erase(text, '=');
  return decode_base64url(text).value_or("");
}

std::shared_ptr<EVP_PKEY> key_from(const char* type, OSSL_PARAM_BLD* members) {
  const openssl_owned<OSSL_PARAM> parameters{OSSL_PARAM_BLD_to_param(members), OSSL_PARAM_free};
  const openssl_owned<EVP_PKEY_CTX> context{EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr),
                                            EVP_PKEY_CTX_free};
  EVP_PKEY* made = nullptr;
  if (!parameters || !context || EVP_PKEY_fromdata_init(context.get()) != 1 ||
      EVP_PKEY_fromdata(context.get(), &made, EVP_PKEY_PUBLIC_KEY, parameters.get()) != 1)
    return nullptr;
  return {made, EVP_PKEY_free};
}

std::shared_ptr<EVP_PKEY> rsa_key_of(const nlohmann::json& jwk) {
  const auto modulus = big_number(jwk_bytes(jwk, "n"));
  const auto exponent = big_number(jwk_bytes(jwk, "e"));
  const openssl_owned<OSSL_PARAM_BLD> members{OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free};
  if (!modulus || !exponent || !members || BN_num_bits(modulus.get()) < rsa_bits_min ||
      BN_num_bits(modulus.get()) > rsa_bits_max || BN_num_bits(exponent.get()) < 2 ||
      BN_num_bits(exponent.get()) > 64 ||
      OSSL_PARAM_BLD_push_BN(members.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get()) != 1 ||
      OSSL_PARAM_BLD_push_BN(members.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get()) != 1)
    return nullptr;
  return key_from("RSA", members.get());
}

std::shared_ptr<EVP_PKEY> elliptic_key_of(const nlohmann::json& jwk, const std::string& curve) {
  const auto algorithm = std::ranges::find(jws_algorithms, curve, &jws_algorithm::curve);
  if (curve.empty() || algorithm == jws_algorithms.end())
    return nullptr;
  std::string point = "\4"; // The point is not compressed.
  for (const auto* name : {"x", "y"}) {
    const auto number = jwk_bytes(jwk, name);
    if (number.size() > algorithm->number_bytes)
      return nullptr;
    point.append(algorithm->number_bytes - number.size(), '\0').append(number);
  }
  const openssl_owned<OSSL_PARAM_BLD> members{OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free};
  if (!members ||
      OSSL_PARAM_BLD_push_utf8_string(members.get(), OSSL_PKEY_PARAM_GROUP_NAME, curve.c_str(),
                                      0) != 1 ||
      OSSL_PARAM_BLD_push_octet_string(members.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                       point.size()) != 1)
    return nullptr;
  return key_from("EC", members.get());
}

/// Returns an ECDSA signature in DER, as OpenSSL wants it, or the empty text.
std::string ecdsa_der(std::string_view signature, std::size_t number_bytes) {
  if (signature.size() != 2 * number_bytes)
    return {};
  auto r = big_number(signature.substr(0, number_bytes));
  auto s = big_number(signature.substr(number_bytes));
  const openssl_owned<ECDSA_SIG> pair{ECDSA_SIG_new(), ECDSA_SIG_free};
  if (!r || !s || !pair || ECDSA_SIG_set0(pair.get(), r.release(), s.release()) != 1)
    return {};
  std::string der(2 * number_bytes + 16, '\0');
  auto* end = reinterpret_cast<unsigned char*>(der.data());
  der.resize(static_cast<std::size_t>(std::max(i2d_ECDSA_SIG(pair.get(), &end), 0)));
  return der;
}

bool is_signed_by(EVP_PKEY* key, const jws_algorithm& algorithm, const jwt& token) {
  const auto signature = algorithm.curve.empty()
                             ? token.signature
                             : ecdsa_der(token.signature, algorithm.number_bytes);
  const openssl_owned<EVP_MD_CTX> check{EVP_MD_CTX_new(), EVP_MD_CTX_free};
  EVP_PKEY_CTX* options = nullptr;
  const bool valid =
      check &&
      EVP_DigestVerifyInit_ex(check.get(), &options, algorithm.digest, nullptr, nullptr, key,
                              nullptr) == 1 &&
      (!algorithm.name.starts_with("PS") ||
       (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0 &&
        EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) > 0)) &&
      EVP_DigestVerify(check.get(), openssl_bytes(signature), signature.size(),
                       openssl_bytes(token.signed_text), token.signed_text.size()) == 1;
  ERR_clear_error(); // The thread's TLS connections would take a remaining error for their own.
  return valid;
}

} // namespace

bool is_signature_algorithm(std::string_view name) noexcept {
  return find_jws_algorithm(name) != nullptr;
}

tl::expected<signing_keys, std::string> signing_keys::parse(std::string_view jwks) {
  const auto set = nlohmann::json::parse(jwks, nullptr, false);
  const auto list = set.find("keys");
  if (list == set.end() || !list->is_array())
    return tl::unexpected{std::string{"the text is no JSON Web Key Set"}};
  if (list->size() > signing_keys_max)
    return tl::unexpected{std::string{"the key set has more than 256 keys"}};
  signing_keys made;
  for (const auto& jwk : *list) {
    if (const auto use = text_member(jwk, "use"); !use.empty() && use != "sig")
      continue;
    const auto type = text_member(jwk, "kty");
    key next{text_member(jwk, "kid"), text_member(jwk, "alg"), {}, nullptr};
    if (type == "RSA") {
      next.value = rsa_key_of(jwk);
    } else if (type == "EC") {
      next.curve = text_member(jwk, "crv");
      next.value = elliptic_key_of(jwk, next.curve);
    }
    if (next.value && (next.algorithm.empty() || is_signature_algorithm(next.algorithm)))
      made.keys_.push_back(std::move(next));
  }
  ERR_clear_error();
  return made;
}

signature_verdict signing_keys::verify(const jwt& token) const {
  const auto* algorithm = find_jws_algorithm(token.algorithm);
  if (algorithm == nullptr)
    return signature_verdict::invalid;
  bool named = false;
  std::size_t tried = 0;
  for (const auto& each : keys_) {
    if (!token.key_id.empty() && !each.id.empty() && each.id != token.key_id)
      continue;
    named = named || (!each.id.empty() && each.id == token.key_id);
    const bool fits = each.curve == algorithm->curve &&
                      (each.algorithm.empty() || each.algorithm == algorithm->name);
    if (fits && tried++ < keys_tried_max && is_signed_by(each.value.get(), *algorithm, token))
      return signature_verdict::valid;
  }
  // Where keys have no names, a failure may mean that the issuer has a new key.
  return named ? signature_verdict::invalid : signature_verdict::unknown_key;
}

} // namespace lance::actors
