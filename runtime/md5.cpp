#include "runtime/md5.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include "runtime/check.hpp"

namespace lance::runtime {

namespace {

// A library context of its own reads no configuration, and so has OpenSSL's default provider.
const EVP_MD* md5_algorithm() noexcept {
  static OSSL_LIB_CTX* const context = OSSL_LIB_CTX_new();
  static const EVP_MD* const algorithm = EVP_MD_fetch(context, "MD5", "-fips");
  return algorithm;
}

} // namespace

bool md5::available() noexcept {
  return md5_algorithm() != nullptr;
}

md5_digest md5::of(byte_view bytes) {
  md5 sum;
  sum.add(bytes);
  return sum.finish();
}

md5::md5() : state_(EVP_MD_CTX_new()) {
  LANCE_CHECK(state_ != nullptr && EVP_DigestInit_ex(state_, md5_algorithm(), nullptr) == 1);
}

md5::~md5() {
  EVP_MD_CTX_free(state_);
}

void md5::add(byte_view bytes) noexcept {
  LANCE_CHECK(EVP_DigestUpdate(state_, bytes.data(), bytes.size()) == 1);
}

md5_digest md5::finish() noexcept {
  md5_digest digest{};
  auto* const into = reinterpret_cast<unsigned char*>(digest.data());
  LANCE_CHECK(EVP_DigestFinal_ex(state_, into, nullptr) == 1);
  return digest;
}

std::string content_md5(const md5_digest& digest) {
  std::array<unsigned char, 25> text{}; // OpenSSL writes 24 characters and a zero.
  EVP_EncodeBlock(text.data(), reinterpret_cast<const unsigned char*>(digest.data()),
                  static_cast<int>(digest.size()));
  return {text.begin(), text.end() - 1};
}

} // namespace lance::runtime
