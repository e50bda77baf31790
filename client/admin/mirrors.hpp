// `lnc`, health and the console send the commands for mirrors with these functions. Each call to a
// cluster blocks. A server without mirrors gives `unsupported`. The other functions are pure.
#pragma once

#include "client/admin/admin.hpp"
#include "wire/mirror_commands.hpp"

namespace lance::client {

[[nodiscard]] outcome<wire::mirror_changed> change_mirror(admin& cluster,
                                                          const wire::change_mirror_request& asked);
/// Asks for all pages, and joins them.
[[nodiscard]] outcome<wire::mirror_list> describe_mirrors(admin& cluster,
                                                          wire::describe_mirrors_request asked);
/// Calls describe_mirrors() for a caller that only has to take mirrors into account. A server
/// without mirrors gives an empty list.
[[nodiscard]] outcome<wire::mirror_list> find_mirrors(admin& cluster,
                                                      wire::describe_mirrors_request asked = {});
/// Fails with `unsupported` below format level 6, and then says that `what` needs it.
[[nodiscard]] outcome<> require_migration_level(admin& cluster, const std::string& what);
/// Asks any question but `missing`.
[[nodiscard]] outcome<wire::mirror_survey> survey_mirror(admin& cluster,
                                                         const wire::ask_mirror_request& asked);
[[nodiscard]] outcome<wire::missing_page> read_missing(admin& cluster,
                                                       const wire::ask_mirror_request& asked);

/// Returns the age of the copy in ms, or nothing if the topic is forked or has not been complete.
[[nodiscard]] std::optional<std::uint64_t> mirror_age_ms(const wire::mirror_topic_status& topic,
                                                         std::int64_t now_ms) noexcept;
/// Returns whether the topic stays stopped until the operator acts. A recopy only passes the state.
[[nodiscard]] bool needs_operator(const wire::mirror_topic& row) noexcept;
/// A gap stays in its row for good, but counts as a problem only for a day.
[[nodiscard]] bool has_recent_gap(const wire::mirror_topic& row, std::int64_t now_ms) noexcept;
/// Returns whether the link has rows in the list, and all of them are own or deleted.
[[nodiscard]] bool has_moved_all(const wire::mirror_list& list, std::string_view link) noexcept;
/// Returns the remedy for the topic's error, or an empty text if it has none.
[[nodiscard]] std::string mirror_topic_remedy(const wire::mirror_topic_status& topic);
/// Returns `CAUSE: DETAIL`, or one of them if the other is absent.
[[nodiscard]] std::string mirror_error_text(const wire::mirror_error& error);

} // namespace lance::client
