// Decrypts the key stores and trust stores of servers and clients in memory. Any thread may call
// it.
#pragma once

#include <string>
#include <string_view>

#include "runtime/saved_text.hpp"

namespace lance::runtime {

/// Tells by the content whether this is PKCS#12, JKS or JCEKS.
[[nodiscard]] bool is_binary_key_store(std::string_view bytes) noexcept;

/// Converts PKCS#12 or PEM, which it tells by the content, into PEM without encryption. The cause
/// of a failure continues a sentence about the store, and quotes neither content nor password.
/// `path` stands in the commands that it proposes. With `only_chain`, the result omits those
/// certificates of PKCS#12 that are not in the chain of its key.
[[nodiscard]] text_or_cause key_store_as_pem(std::string_view bytes, const std::string& password,
                                             const std::string& path = "STORE",
                                             bool only_chain = false);

} // namespace lance::runtime
