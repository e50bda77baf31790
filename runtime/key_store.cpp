#include "runtime/key_store.hpp"

#include <memory>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>

#include "runtime/pem_text.hpp"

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

text_or_cause decrypt_pkcs12(PKCS12& store, const std::string& password) {
  EVP_PKEY* key = nullptr;
  X509* own = nullptr;
  STACK_OF(X509)* others = nullptr;
  const bool parsed = PKCS12_parse(&store, password.c_str(), &key, &own, &others) == 1;
  const bool wrong_password = ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE;
  auto text = release_as_pem(own, key);
  while (sk_X509_num(others) > 0)
    text += release_as_pem(sk_X509_shift(others), nullptr);
  sk_X509_free(others);
  if (parsed)
    return text;
  if (wrong_password)
    return store_error{"cannot be decrypted: its password is wrong or missing"};
  return store_error{"has an obsolete cipher such as RC2, or a second password: convert it with "
                     "openssl pkcs12 -legacy -noenc -in STORE -out NEW.pem"};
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

text_or_cause key_store_as_pem(std::string_view bytes, const std::string& password) {
  if (bytes.empty())
    return store_error{"is empty"};
  if (bytes.starts_with("\xfe\xed\xfe\xed") || bytes.starts_with("\xce\xce\xce\xce"))
    return store_error{"is in Java's format JKS or JCEKS: convert it with keytool -importkeystore "
                       "-srckeystore STORE -destkeystore NEW.p12 -deststoretype PKCS12"};
  const std::unique_ptr<PKCS12, decltype(&PKCS12_free)> store{
      d2i_PKCS12_bio(store_reader(bytes).get(), nullptr), &PKCS12_free};
  auto text = store ? decrypt_pkcs12(*store, password) : decrypt_pem(bytes, password);
  ERR_clear_error();
  return text;
}

} // namespace lance::runtime
