#include "actors/tees/tee_text_sinks.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>
#include <optional>
#include <utility>

#include "client/records/json_line.hpp"
#include "client/records/record_walker.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors {

using client::deadline;
using client::outcome;
using client::refuse;

namespace {

constexpr std::size_t line_bytes_max = 8 * KiB;
constexpr unsigned headers_max = 100;
/// Longer answers are not read to their end: a new connection costs less.
constexpr std::uint64_t answer_bytes_max = 64 * KiB;

std::string authority(const wire::tee_target& target) {
  return client::to_text(client::endpoint{target.host, target.port});
}

std::string lower(std::string_view text) {
  std::string out{text};
  std::ranges::transform(out, out.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
  });
  return out;
}

template <class T>
std::optional<T> number(std::string_view text) {
  T value{};
  const auto* end = text.data() + text.size();
  const auto [at, fault] = std::from_chars(text.data(), end, value);
  return fault == std::errc{} && at == end ? std::optional{value} : std::nullopt;
}

cluster::tee_cursor behind(const tee_load& load) {
  auto cursor = load.from;
  cursor.offset = load.next;
  ++cursor.sequence; // A restarted tee sees from this that the target has records.
  return cursor;
}

} // namespace

outcome<> tee_lines::read(const tee_load& load, const part_sender& send_part) {
  if (text_.capacity() > 2 * part_bytes)
    std::string{}.swap(text_); // The memory of a very long line is given back.
  text_.clear();
  client::record_walker records{client::framing::records};
  records.start_at(load.from.offset, load.batches.head().start_record);
  records.feed(load.batches);
  while (true) {
    records.reuse(); // what came before is text by now
    const auto next = records.next();
    if (!next)
      return refuse(next.error().code, records.problem(), {}, topic_);
    if (!*next)
      return {};
    if (!filter_.wants(**next, records.in_sparse_batch()))
      continue;
    if (!client::fits_json_line(**next, record_bytes_max))
      return refuse(errc::throttled,
                    "the record at offset " + std::to_string((*next)->offset.value) +
                        " needs more than 100 MiB as a line: move the tee behind it with lnc tee "
                        "rewind",
                    {}, topic_);
    if (text_.size() >= part_bytes) {
      if (auto sent = send_part(text_); !sent)
        return sent;
      text_.clear();
    }
    client::append_json_record(text_, topic_, partition_, **next);
  }
}

// --- talking -----------------------------------------------------------------------------------

tl::unexpected<client::failure> tee_talk::lost(const error& what, std::string_view deed) const {
  return tl::unexpected{client::network_failure(what, deed, node_)};
}

outcome<> tee_talk::open(deadline until) {
  heard_any_ = false;
  used_ = line_ != nullptr;
  if (line_) {
    std::array<std::byte, 1> word;
    const auto got = line_->receive(word);
    if (got && *got == 0 && heard_.empty())
      return {};
    close(); // it has ended, or says what nobody asked for
    used_ = false;
  }
  auto line = dial_(where_, until);
  if (!line)
    return tl::unexpected{line.error()};
  line_ = std::move(*line);
  return {};
}

outcome<> tee_talk::send(std::string_view text, deadline until) {
  auto rest = as_bytes(text);
  while (!rest.empty()) {
    const auto sent = line_->send({&rest, 1});
    if (!sent)
      return lost(sent.error(), "sending");
    rest = rest.subspan(*sent);
    if (*sent != 0)
      continue;
    if (until.passed())
      return lost({errc::timed_out, 0}, "sending");
    if (const auto ready = line_->wait(client::interest::send, until); !ready)
      return lost(ready.error(), "sending");
  }
  return {};
}

outcome<> tee_talk::hear_more(deadline until) {
  std::array<std::byte, 4 * KiB> room;
  while (true) {
    const auto got = line_->receive(room);
    if (!got)
      return lost(got.error(), "waiting for an answer");
    heard_ += as_text(byte_view{room}.first(*got));
    heard_any_ = heard_any_ || *got != 0;
    if (*got != 0)
      return {};
    if (until.passed())
      return lost({errc::timed_out, 0}, "waiting for an answer");
    if (const auto ready = line_->wait(client::interest::receive, until); !ready)
      return lost(ready.error(), "waiting for an answer");
  }
}

outcome<std::string> tee_talk::hear(deadline until) {
  while (true) {
    if (const auto end = heard_.find('\n'); end != std::string::npos) {
      auto line = heard_.substr(0, end);
      heard_.erase(0, end + 1);
      if (line.ends_with('\r'))
        line.pop_back();
      return line;
    }
    if (heard_.size() > line_bytes_max)
      return lost({errc::bad_frame, 0}, "reading the answer");
    if (auto more = hear_more(until); !more)
      return tl::unexpected{more.error()};
  }
}

outcome<> tee_talk::skip(std::uint64_t bytes, deadline until) {
  while (bytes > heard_.size()) {
    bytes -= heard_.size();
    heard_.clear();
    if (auto more = hear_more(until); !more)
      return more;
  }
  heard_.erase(0, bytes);
  return {};
}

// --- tcp ---------------------------------------------------------------------------------------

tee_tcp_sink::tee_tcp_sink(const tee_task& task, const wire::tee_target& target,
                           client::dialer dial)
    : lines_(task), answers_(target.answers),
      talk_(authority(target), std::move(dial), {target.host, target.port}) {}

// The answer of the sink covers only what came on its connection, so all parts of a load use one.
outcome<cluster::tee_cursor> tee_tcp_sink::deliver(const tee_load& load, deadline until) {
  bool opened = false;
  const auto open_once = [&]() -> outcome<> {
    return std::exchange(opened, true) ? outcome<>{} : talk_.open(until);
  };
  auto done = lines_.read(load, [&](std::string_view part) -> outcome<> {
    if (auto connected = open_once(); !connected)
      return connected;
    return talk_.send(part, until);
  });
  if (done && !lines_.text().empty()) {
    done = open_once();
    if (done)
      done = send(lines_.text(), load.next, until);
  }
  if (done)
    return behind(load);
  if (opened)
    talk_.close();
  return tl::unexpected{done.error()};
}

outcome<> tee_tcp_sink::send(std::string& text, byte_offset next, deadline until) {
  const auto wanted = std::to_string(next.value);
  if (answers_)
    text += "{\"ack\":" + wanted + "}\n";
  if (auto sent = talk_.send(text, until); !sent || !answers_)
    return sent;
  const auto said = talk_.hear(until);
  if (said && *said == wanted)
    return {};
  if (said)
    return refuse(errc::bad_frame, "the sink's answer is not " + wanted, talk_.node());
  auto why = said.error();
  if (why.code == errc::timed_out)
    why.sentence += "; for a sink that does not answer, add ?answers=no to its address";
  return tl::unexpected{std::move(why)};
}

// --- http --------------------------------------------------------------------------------------

tee_http_sink::tee_http_sink(const tee_task& task, const wire::tee_target& target,
                             client::dialer dial, const std::string& token)
    : lines_(task),
      head_("POST " + target.path + " HTTP/1.1\r\nHost: " + authority(target) +
            "\r\nUser-Agent: lance\r\nContent-Type: application/x-ndjson\r\n" +
            (token.empty() ? "" : "Authorization: Bearer " + token + "\r\n") + "Content-Length: "),
      talk_(authority(target), std::move(dial), {target.host, target.port}) {}

std::optional<std::uint64_t> read_retry_after(std::string_view text, std::int64_t now_s) {
  if (const auto seconds = number<std::uint64_t>(text))
    return std::min(*seconds, retry_after_max_s);
  const std::string date{text};
  // RFC 9110, 5.6.7: the one form of today and two obsolete ones.
  for (const auto* form :
       {"%a, %d %b %Y %H:%M:%S GMT", "%A, %d-%b-%y %H:%M:%S GMT", "%a %b %e %H:%M:%S %Y"}) {
    std::tm parts{};
    const char* end = ::strptime(date.c_str(), form, &parts);
    if (end == nullptr || *end != '\0')
      continue;
    const std::int64_t at = ::timegm(&parts);
    return at <= now_s ? 0 : std::min(static_cast<std::uint64_t>(at - now_s), retry_after_max_s);
  }
  return std::nullopt;
}

outcome<cluster::tee_cursor> tee_http_sink::deliver(const tee_load& load, deadline until) {
  // In a new epoch, compaction may have removed lines that the sink has taken.
  if (load.from != begun_) {
    begun_ = load.from;
    taken_ = 0;
  }
  // The same records are the same lines, however many of them come this time.
  std::size_t passed = 0;
  const auto post_new = [&](std::string_view part) {
    const auto known = std::min(taken_ - passed, part.size());
    passed += part.size();
    return post_lines(part.substr(known), until);
  };
  auto done = lines_.read(load, post_new);
  if (done)
    done = post_new(lines_.text());
  if (!done)
    return tl::unexpected{done.error()};
  taken_ -= passed;
  begun_ = behind(load);
  return behind(load);
}

outcome<> tee_http_sink::post_lines(std::string_view lines, deadline until) {
  for (auto rest = lines; !rest.empty();) {
    const auto piece = next_piece(rest);
    const auto taken = post(piece, until);
    if (taken) {
      taken_ += piece.size();
      rest.remove_prefix(piece.size());
      continue;
    }
    talk_.close();
    if (taken.error().code != errc::too_large)
      return tl::unexpected{taken.error()};
    if (piece.find('\n') + 1 == piece.size())
      return refuse(errc::throttled,
                    "a single record needs " + std::to_string(piece.size()) +
                        " bytes as a line, and " + taken.error().sentence +
                        ": raise the limit of the sink",
                    talk_.node());
    most_bytes_ = piece.size() / 2;
  }
  return {};
}

// Whole lines, one at least.
std::string_view tee_http_sink::next_piece(std::string_view lines) const noexcept {
  if (lines.size() <= most_bytes_)
    return lines;
  const auto end = most_bytes_ == 0 ? std::string_view::npos : lines.rfind('\n', most_bytes_ - 1);
  return lines.substr(0, (end == std::string_view::npos ? lines.find('\n') : end) + 1);
}

outcome<> tee_http_sink::post(std::string_view body, deadline until) {
  auto done = try_post(body, until);
  // The sink may have ended a connection that nobody used for a while, just as it was used again.
  if (!done && done.error().code == errc::closed && talk_.used() && !talk_.heard_any()) {
    talk_.close();
    done = try_post(body, until);
  }
  return done;
}

outcome<> tee_http_sink::try_post(std::string_view body, deadline until) {
  if (auto connected = talk_.open(until); !connected)
    return connected;
  if (auto sent = talk_.send(head_ + std::to_string(body.size()) + "\r\n\r\n", until); !sent)
    return sent;
  const auto sent = talk_.send(body, until);
  if (!sent && sent.error().code != errc::closed)
    return sent;
  // Who finds a body too large says so before it has all of it, and hangs up.
  const auto taken = take_answer(until);
  return sent || (!taken && taken.error().code == errc::too_large) ? taken : sent;
}

outcome<http_answer_head> tee_http_sink::hear_head(deadline until) {
  const auto status = talk_.hear(until);
  if (!status)
    return tl::unexpected{status.error()};
  const auto code = status->starts_with("HTTP/1.") && status->size() >= 12
                        ? number<unsigned>(std::string_view{*status}.substr(9, 3))
                        : std::nullopt;
  if (!code)
    return refuse(errc::bad_frame, "the sink's answer is not HTTP", talk_.node());
  http_answer_head head;
  head.status = *code;
  head.reason = status->substr(9, 100);
  head.stays = !status->starts_with("HTTP/1.0");
  for (unsigned count = 0;; ++count) {
    const auto header = talk_.hear(until);
    if (!header)
      return tl::unexpected{header.error()};
    if (header->empty())
      return head;
    if (count == headers_max)
      return refuse(errc::bad_frame, "the sink's answer is too long", talk_.node());
    const auto colon = std::min(header->find(':'), header->size());
    const auto name = lower(std::string_view{*header}.substr(0, colon));
    auto value = std::string_view{*header}.substr(std::min(colon + 1, header->size()));
    value.remove_prefix(std::min(value.find_first_not_of(" \t"), value.size()));
    value = value.substr(0, value.find_last_not_of(" \t") + 1);
    if (name == "content-length")
      head.length = number<std::uint64_t>(value);
    else if (name == "transfer-encoding")
      head.chunked = lower(value).ends_with("chunked");
    else if (name == "retry-after")
      head.retry_after = value;
    else if (name == "connection" && lower(value).find("close") != std::string::npos)
      head.stays = false;
    else if (name == "connection" && lower(value).find("keep-alive") != std::string::npos)
      head.stays = true;
  }
}

// RFC 9112, 7.1. What a sink has to say of its records is short.
outcome<> tee_http_sink::skip_chunks(deadline until) {
  for (unsigned count = 0; count < headers_max; ++count) {
    const auto line = talk_.hear(until);
    if (!line)
      return tl::unexpected{line.error()};
    std::uint64_t size = 0;
    const auto* end = line->data() + line->size();
    const auto [at, fault] = std::from_chars(line->data(), end, size, 16);
    if (fault != std::errc{} || size > answer_bytes_max)
      break;
    if (size > 0) {
      if (auto skipped = talk_.skip(size + 2, until); !skipped)
        return skipped;
      continue;
    }
    while (const auto trailer = talk_.hear(until))
      if (trailer->empty())
        return {};
    break;
  }
  return refuse(errc::bad_frame, "the sink's answer is invalid or too long", talk_.node());
}

outcome<> tee_http_sink::take_answer(deadline until) {
  auto head = hear_head(until);
  // Answers ahead of the answer: "100 Continue", "103 Early Hints".
  for (unsigned count = 0; head && head->status / 100 == 1 && head->status != 101; ++count) {
    if (count == headers_max)
      return refuse(errc::bad_frame, "the sink sent too many interim answers", talk_.node());
    head = hear_head(until);
  }
  if (!head)
    return tl::unexpected{head.error()};
  if (head->status / 100 != 2) {
    auto sentence = "the sink answers " + head->reason;
    if (head->status / 100 == 3)
      sentence += "; tees do not follow redirects: use the final address as target";
    if (const auto wait = read_retry_after(head->retry_after, std::time(nullptr));
        wait && *wait > 0)
      sentence = wire::with_retry_after(std::move(sentence), *wait * 1000);
    return refuse(head->status == 413 ? errc::too_large : errc::throttled, std::move(sentence),
                  talk_.node());
  }
  // It has the records: what goes wrong from here on costs the connection alone.
  const bool read =
      head->status == 204 || (head->chunked ? skip_chunks(until).has_value()
                                            : head->length && *head->length <= answer_bytes_max &&
                                                  talk_.skip(*head->length, until).has_value());
  if (!head->stays || !read)
    talk_.close();
  return {};
}

} // namespace lance::actors
