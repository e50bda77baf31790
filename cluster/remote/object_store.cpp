#include "cluster/remote/object_store.hpp"

#include <algorithm>
#include <utility>

#include "runtime/check.hpp"

namespace lance::cluster::remote {

namespace {

struct open_store_call {
  explicit open_store_call(runtime::task_scheduler& scheduler) noexcept : responded(scheduler) {}
  runtime::task_event responded;
  store_outcome outcome;
};

task<store_outcome> await_store(runtime::task_scheduler& scheduler, object_store& store,
                                store_request request) {
  const auto call = std::make_shared<open_store_call>(scheduler);
  store.start(std::move(request), [weak = std::weak_ptr{call}](store_outcome outcome) {
    if (const auto awaited = weak.lock()) {
      awaited->outcome = std::move(outcome);
      awaited->responded.notify();
    }
  });
  co_await call->responded.wait();
  co_return std::move(call->outcome);
}

} // namespace

result<> object_content::read(std::uint64_t position, byte_span into) const {
  LANCE_CHECK(position + into.size() <= size(), position, into.size());
  if (position < file_bytes) {
    const auto part = into.first(std::min<std::uint64_t>(into.size(), file_bytes - position));
    const auto got = file->read_now(position, part);
    if (!got)
      return tl::unexpected{got.error()};
    if (*got != part.size())
      return fail(errc::incomplete);
    position += part.size();
    into = into.subspan(part.size());
  }
  if (!into.empty())
    std::copy_n(bytes.data() + (position - file_bytes), into.size(), into.data());
  return {};
}

task<store_outcome> bucket_client::send(store_request request) const {
  request.kind = kind_;
  return await_store(*scheduler_, *store_, std::move(request));
}

task<store_outcome> bucket_client::head(std::string key) const {
  return send({.verb = store_verb::head, .key = std::move(key)});
}

task<store_outcome> bucket_client::get(std::string key, std::uint64_t bytes_max) const {
  return send({.verb = store_verb::get, .key = std::move(key), .length = bytes_max});
}

task<store_outcome> bucket_client::get_range(std::string key, std::uint64_t offset,
                                             std::uint64_t length,
                                             std::vector<std::byte> buffer) const {
  LANCE_CHECK(length > 0, offset);
  return send({.verb = store_verb::get,
               .key = std::move(key),
               .offset = offset,
               .length = length,
               .buffer = std::move(buffer)});
}

task<store_outcome> bucket_client::put(std::string key, object_content content) const {
  return put_if(std::move(key), std::move(content), {});
}

task<store_outcome> bucket_client::put_if(std::string key, object_content content,
                                          put_condition condition) const {
  LANCE_CHECK(content.file_bytes == 0 || (content.file && content.md5), content.file_bytes);
  return send({.verb = store_verb::put,
               .key = std::move(key),
               .content = std::move(content),
               .condition = std::move(condition)});
}

task<store_outcome> bucket_client::remove(std::string key) const {
  return send({.verb = store_verb::remove, .key = std::move(key)});
}

task<store_outcome> bucket_client::list(list_query query) const {
  query.entries_max = std::clamp<std::size_t>(query.entries_max, 1, page_entries_max);
  return send({.verb = store_verb::list, .query = std::move(query)});
}

object_content content_of(byte_view bytes) {
  return {.bytes = {bytes.begin(), bytes.end()}};
}

std::string shown_store_text(std::string_view text, std::size_t bytes_max) {
  std::string shown{text.substr(0, bytes_max)};
  for (auto& each : shown)
    if (each < ' ' || each > '~')
      each = each == '\n' || each == '\r' || each == '\t' ? ' ' : '?';
  return text.size() > bytes_max ? shown + "..." : shown;
}

} // namespace lance::cluster::remote
