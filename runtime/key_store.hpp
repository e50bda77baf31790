// Decrypts the key stores and trust stores of Kafka's clients in memory. Any thread may call it.
#pragma once

#include <string>
#include <string_view>

#include "runtime/saved_text.hpp"

namespace lance::runtime {

/// Converts PKCS#12 or PEM, which it tells by the content, into PEM without encryption. The cause
/// of a failure continues a sentence about the store, and quotes neither argument.
[[nodiscard]] text_or_cause key_store_as_pem(std::string_view bytes, const std::string& password);

} // namespace lance::runtime
