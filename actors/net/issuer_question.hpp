// `lnc login` asks for the issuers before it has a login, so the gate does not judge this Hello.
// The answer has only what the console's login page shows to everyone.
#pragma once

#include "actors/auth/access_book.hpp"
#include "actors/net/connection.hpp"

namespace lance::actors {

/// Answers a Hello that asks for the issuers. Returns false for any other Hello.
[[nodiscard]] bool answer_issuer_question(connection& from, byte_view hello,
                                          const access_book& book);

} // namespace lance::actors
