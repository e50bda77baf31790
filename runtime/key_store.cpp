#include "runtime/key_store.hpp"

#include <memory>
#include <utility>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/x509v3.h>

#include "runtime/pem_text.hpp"
#include "runtime/shell_word.hpp"

namespace lance::runtime {

namespace {

using store_bio = std::unique_ptr<BIO, decltype(&BIO_free)>;
using store_error = tl::unexpected<std::string>;

store_bio store_reader(std::string_view bytes) {
  return {BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())), &BIO_free};
}

// Returns the PEM of a certificate and a key, and frees them. Each may be null.
std::string release_as_pem(X509* certificate, EVP_PKEY* key) {
  const store_bio out{BIO_new(BIO_s_secmem()), &BIO_free};
  if (certificate != nullptr)
    PEM_write_bio_X509(out.get(), certificate);
  if (key != nullptr)
    PEM_write_bio_PrivateKey(out.get(), key, nullptr, nullptr, 0, nullptr, nullptr);
  X509_free(certificate);
  EVP_PKEY_free(key);
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

// Java 8 and OpenSSL 1 encrypt certificates with RC2. While this object lives, its thread has such
// ciphers, if OpenSSL's module is installed. TLS never gets them.
class legacy_ciphers {
 public:
  legacy_ciphers() = default;
  legacy_ciphers(const legacy_ciphers&) = delete;
  legacy_ciphers& operator=(const legacy_ciphers&) = delete;
  ~legacy_ciphers() { OSSL_LIB_CTX_set0_default(previous_); }

 private:
  using provider = std::unique_ptr<OSSL_PROVIDER, decltype(&OSSL_PROVIDER_unload)>;

  [[nodiscard]] provider load(const char* name) const {
    return {library_ ? OSSL_PROVIDER_load(library_.get(), name) : nullptr, &OSSL_PROVIDER_unload};
  }

  std::unique_ptr<OSSL_LIB_CTX, decltype(&OSSL_LIB_CTX_free)> library_{OSSL_LIB_CTX_new(),
                                                                       &OSSL_LIB_CTX_free};
  provider standard_ = load("default");
  provider legacy_ = load("legacy");
  OSSL_LIB_CTX* previous_ = OSSL_LIB_CTX_set0_default(library_.get());
};

bool is_java_key_store(std::string_view bytes) noexcept {
  return bytes.starts_with("\xfe\xed\xfe\xed") || bytes.starts_with("\xce\xce\xce\xce");
}

// Removes the issuer of a certificate from `others`, and returns it. Returns null if there is none.
X509* take_issuer(X509* certificate, STACK_OF(X509) * others) {
  if (X509_self_signed(certificate, 0) == 1)
    return nullptr;
  for (int index = 0; index < sk_X509_num(others); ++index)
    if (X509_check_issued(sk_X509_value(others, index), certificate) == X509_V_OK)
      return sk_X509_delete(others, index);
  return nullptr;
}

text_or_cause decrypt_pkcs12(std::string_view bytes, const std::string& password,
                             const std::string& path, bool only_chain) {
  const legacy_ciphers ciphers;
  const std::unique_ptr<PKCS12, decltype(&PKCS12_free)> store{
      d2i_PKCS12_bio(store_reader(bytes).get(), nullptr), &PKCS12_free};
  if (!store)
    return store_error{"is incomplete or corrupted PKCS#12: copy it again, as a binary file"};
  // Java writes trust stores without a MAC, but PKCS12_parse() needs one beside a password.
  if (PKCS12_mac_present(store.get()) == 0)
    PKCS12_set_mac(store.get(), password.c_str(), -1, nullptr, 0, 1, nullptr);
  EVP_PKEY* key = nullptr;
  X509* own = nullptr;
  STACK_OF(X509)* others = nullptr;
  const bool parsed = PKCS12_parse(store.get(), password.c_str(), &key, &own, &others) == 1;
  const bool wrong_password = ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE;
  const bool has_key = own != nullptr;
  std::string text;
  while (own != nullptr)
    text += release_as_pem(std::exchange(own, take_issuer(own, others)), nullptr);
  while (!only_chain && sk_X509_num(others) > 0)
    text += release_as_pem(sk_X509_shift(others), nullptr);
  text += release_as_pem(nullptr, key);
  sk_X509_pop_free(others, X509_free);
  if (parsed && only_chain && !has_key)
    return store_error{
        "has no private key with a certificate: name the key store, not the trust store"};
  if (parsed)
    return text;
  if (wrong_password)
    return store_error{"cannot be decrypted: its password is wrong or missing"};
  return store_error{"has a second password, or a cipher that this OpenSSL lacks: convert it with "
                     "openssl pkcs12 -legacy -noenc -in " +
                     shell_word(path) + " -out NEW.pem"};
}

text_or_cause decrypt_pem(std::string_view bytes, std::string password) {
  std::string why; // It may quote the text, so no error repeats it.
  const auto blocks = parse_pem(bytes, why);
  if (!blocks || blocks->empty())
    return store_error{"is neither complete PEM nor PKCS#12"};
  std::string text;
  for (const auto& block : *blocks) {
    if (!block.kind.ends_with("PRIVATE KEY")) {
      text += block.text;
      continue;
    }
    // With a password, also an empty one, OpenSSL does not ask the terminal.
    auto* const key =
        PEM_read_bio_PrivateKey(store_reader(block.text).get(), nullptr, nullptr, password.data());
    if (key == nullptr)
      return store_error{"has an unreadable private key: its password may be wrong or missing"};
    text += release_as_pem(nullptr, key);
  }
  return text;
}

} // namespace

bool is_binary_key_store(std::string_view bytes) noexcept {
  // PKCS#12 is an ASN.1 sequence. Its length has up to five bytes, and then comes version 3.
  return is_java_key_store(bytes) ||
         (bytes.starts_with('\x30') &&
          bytes.substr(0, 10).find("\x02\x01\x03\x30") != std::string_view::npos);
}

text_or_cause key_store_as_pem(std::string_view bytes, const std::string& password,
                               const std::string& path, bool only_chain) {
  if (bytes.empty())
    return store_error{"is empty"};
  if (is_java_key_store(bytes))
    return store_error{"is in Java's format JKS or JCEKS: convert it with keytool -importkeystore "
                       "-srckeystore " +
                       shell_word(path) + " -destkeystore NEW.p12 -deststoretype PKCS12" +
                       (bytes.starts_with('\xce') ? " -srcstoretype JCEKS" : "")};
  auto text = is_binary_key_store(bytes) ? decrypt_pkcs12(bytes, password, path, only_chain)
                                         : decrypt_pem(bytes, password);
  ERR_clear_error();
  return text;
}

} // namespace lance::runtime
