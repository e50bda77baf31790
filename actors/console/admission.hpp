// Decides what the console's settings grant a request, before any right of its caller is looked at.
// Each function returns the sentence that refuses the request, or nothing. All are pure.
#pragma once

#include <optional>
#include <string>

#include "actors/auth/access_book.hpp"
#include "actors/console/provenance.hpp"
#include "config/config.hpp"

namespace lance::actors::console {

[[nodiscard]] std::optional<std::string> why_no_json(const config::config& values,
                                                     const provenance& from);
/// Tells whether the mapping rules decide about the client's certificate.
[[nodiscard]] bool has_subject_to_map(const access_book& book, const provenance& from);
/// Without authentication, an SSL listener disconnects a client whose certificate has no user. The
/// console must not serve that client either.
[[nodiscard]] std::optional<std::string> why_certificate_is_rejected(const config::config& values,
                                                                     const access_book& book,
                                                                     const provenance& from);
/// The verdict also holds for cookies and bearer tokens.
[[nodiscard]] std::optional<std::string> why_no_login(const config::config& values,
                                                      const provenance& from);
[[nodiscard]] std::optional<std::string> why_no_records(const config::config& values,
                                                        const provenance& from);
[[nodiscard]] std::optional<std::string> why_no_changes(const config::config& values,
                                                        const provenance& from);

} // namespace lance::actors::console
