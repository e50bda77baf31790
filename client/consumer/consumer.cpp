#include "client/consumer/consumer.hpp"

#include <algorithm>
#include <utility>

namespace lance::client {

namespace {

wire::lookup_kind lookup_kind_of(start_position::kind at) noexcept {
  switch (at) {
  case start_position::kind::latest:
    return wire::lookup_kind::latest;
  case start_position::kind::record:
    return wire::lookup_kind::record;
  case start_position::kind::time:
    return wire::lookup_kind::time_ns;
  default:
    return wire::lookup_kind::earliest;
  }
}

consumer_options with_one_cluster(consumer_options options) {
  options.connection = of_one_cluster(std::move(options.connection));
  return options;
}

} // namespace

outcome<wire::offset_lookup_reply> place_of(admin& server, log_id log,
                                            const start_position& where) {
  if (where.at == start_position::kind::offset)
    return wire::offset_lookup_reply{byte_offset{where.value}, {}, 0};
  auto found = server.lookup(log, lookup_kind_of(where.at), where.value);
  if (!found && found.error().code == errc::unsupported &&
      where.at == start_position::kind::earliest)
    return wire::offset_lookup_reply{}; // v1: offset 0 is served from wherever the log begins
  if (!found || where.at != start_position::kind::record ||
      found->first_record.value <= where.value || !server.offers(wire::compaction_feature))
    return found;
  // A record that compaction has removed is a valid place, and its reader has missed nothing.
  const auto first = server.lookup(log, wire::lookup_kind::earliest);
  if (!first)
    return first;
  found->first_record =
      std::clamp(first->first_record, record_number{where.value}, found->first_record);
  return found;
}

consumer::consumer(const consumer_options& options)
    : options_(with_one_cluster(options)), reader_(options_),
      partition_(&reader_.add({}, 0, {}, {})) {}

outcome<> consumer::subscribe(const std::string& topic, const start_position& start,
                              std::uint32_t partition) {
  auto& until = options_.connection.until; // of both questions together
  const auto before = std::exchange(
      until, deadline::earlier(until, deadline::after(options_.connection.request_timeout)));
  const auto log = admin{options_.connection}.resolve(topic, partition);
  auto begun = log ? subscribe_to(topic, *log, start, partition) : tl::unexpected{log.error()};
  until = before;
  return begun;
}

outcome<> consumer::subscribe_to(const std::string& topic, log_id log, const start_position& start,
                                 std::uint32_t partition) {
  skipped_before_ = skipped_bytes();
  reader_.remove(*partition_);
  partition_ = &reader_.add(topic, partition, log, {});
  return seek(start);
}

outcome<> consumer::subscribe(const std::string& topic, log_id log, byte_offset start) {
  return subscribe_to(topic, log, {start_position::kind::offset, start.value});
}

outcome<> consumer::seek(const start_position& start) {
  reader_.seek(*partition_, {.offset = position()}); // a fetch under way is for another place
  admin asking{options_.connection};
  auto found = place_of(asking, log(), start);
  if (!found) {
    found.error().topic = partition_->topic();
    return tl::unexpected{found.error()};
  }
  reader_.seek(*partition_, shared_reader::start::at(start, *found));
  return {};
}

outcome<byte_offset> consumer::end() {
  admin asking{options_.connection};
  const auto found = asking.lookup(log(), wire::lookup_kind::latest);
  if (!found)
    return tl::unexpected{found.error()};
  return found->offset;
}

outcome<std::span<const record>> consumer::poll(std::size_t max_records, deadline until) {
  if (max_records == 0)
    return {};
  std::optional<byte_offset> end;
  if (options_.fetch_wait.count() <= 0)
    end = byte_offset{~std::uint64_t{0}}; // or that of the log
  partition_->look_again();
  return reader_.fill(*partition_, max_records, end, until).records;
}

} // namespace lance::client
