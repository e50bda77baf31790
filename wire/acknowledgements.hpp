// An operator can acknowledge a problem for a time. Each node stores acknowledgements itself, so
// that this works without a majority, and readers take the newest one that any node has. Queries
// and bodies of the two node reports are JSON. The functions are pure, for any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "wire/layout.hpp"

namespace lance::wire {

/// The query is an acknowledge_request. The node stores it, and answers with an empty body.
inline constexpr std::string_view acknowledge_report = "acknowledge";
/// The query is an acknowledgements_query, and the body an acknowledgement_list.
inline constexpr std::string_view acknowledgements_report = "acknowledgements";

inline constexpr std::size_t problem_id_bytes_max = 400;
inline constexpr std::size_t acknowledgement_note_bytes_max = 200;
inline constexpr std::uint64_t acknowledged_secs_max = 30 * std::uint64_t{86'400};
inline constexpr std::size_t acknowledgements_max = 256;

struct acknowledge_request {
  std::string problem{};     ///< The id has the form `KIND` or `KIND:SUBJECT`.
  std::uint64_t seconds = 0; ///< The value 0 withdraws an acknowledgement.
  std::string note{};
  static void layout(auto& self, auto& io) {
    io("problem", self.problem, {.required = true, .bytes_max = problem_id_bytes_max});
    io("seconds", self.seconds, {.required = true});
    io("note", self.note, {.sparse = true, .bytes_max = acknowledgement_note_bytes_max});
  }
};

struct acknowledgement {
  std::string problem{};
  std::string by{};
  std::uint64_t time_ms = 0;
  std::uint64_t until_ms = 0; ///< A withdrawal ends at its own time.
  std::string note{};
  static void layout(auto& self, auto& io) {
    io("problem", self.problem);
    io("by", self.by);
    io("time_ms", self.time_ms);
    io("until_ms", self.until_ms);
    io("note", self.note);
  }
};

struct acknowledgements_query {
  std::vector<std::string> problems{};
  static void layout(auto& self, auto& io) { io("problems", self.problems); }
};

struct acknowledgement_list {
  std::vector<acknowledgement> rows{};
  std::uint64_t now_ms = 0; ///< The node's clock gives the ages of the rows. 0 before 0.6.0.
  static void layout(auto& self, auto& io) {
    io("now_ms", self.now_ms, {.sparse = true});
    io("acknowledgements", self.rows, {.count_max = acknowledgements_max});
  }
};

/// Returns why no node takes the request, or an empty text.
[[nodiscard]] std::string fault_of(const acknowledge_request& request);

[[nodiscard]] std::string encode(const acknowledge_request& request);
[[nodiscard]] std::string encode(const acknowledgements_query& query);
[[nodiscard]] std::string encode(const acknowledgement_list& list);
/// The decoders fail with invalid_request.
[[nodiscard]] result<acknowledge_request> decode_acknowledge_request(byte_view query);
[[nodiscard]] result<acknowledgements_query> decode_acknowledgements_query(byte_view query);
[[nodiscard]] result<acknowledgement_list> decode_acknowledgement_list(byte_view body);

} // namespace lance::wire
