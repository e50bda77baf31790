#include "cluster/replica/replica_feed.hpp"

#include <algorithm>

#include "runtime/check.hpp"
#include "runtime/spare_vectors.hpp"
#include "wire/peer.hpp"

namespace lance::cluster {

namespace {

// Returns the size of a buffer that holds the log from this batch on. After a restart thousands of
// logs lack a few batches each, and a buffer of full size would cost more than their reads. Offsets
// do not count control batches, and the log may grow until the read begins: hence the margin.
std::uint64_t backlog_room(storage::log& log, const fetch_request& what) {
  constexpr std::uint64_t margin_bytes = 16 * KiB;
  const auto first = log.find_number(what.from);
  if (!first || what.from >= log.durable_next())
    return what.bytes_max;
  const auto payloads = log.durable_end().value - first->entry.offset.value;
  const auto headers = (log.durable_next().value - what.from.value) * storage::batch_header_bytes;
  return std::min<std::uint64_t>(what.bytes_max, 2 * (payloads + headers) + margin_bytes);
}

// Returns the size of a buffer that holds the batches of an append. These may lie in more segments
// than the log keeps open, so a segment whose index is not loaded counts with its whole size.
std::uint64_t append_room(storage::log& log, const append& what) {
  std::uint64_t bytes = 0;
  for (auto at = log.segment_count(); at > 0; --at) {
    const auto segment = log.segment_at(at - 1);
    if (segment.end_number() <= what.from)
      break;
    if (segment.id.first >= what.end)
      continue;
    const auto position = [&](batch_number number, std::uint64_t otherwise) -> std::uint64_t {
      if (number <= segment.id.first || number >= segment.end_number())
        return otherwise;
      const auto found = log.find_number(number);
      return found ? found->entry.position : otherwise;
    };
    const auto begin = position(what.from, 0);
    bytes += position(what.end, segment.file_bytes) - begin;
  }
  return std::min<std::uint64_t>(bytes, wire::peer_bulk_bytes_max);
}

} // namespace

class replica_feed::reading final : public storage::read_operation {
 public:
  reading(replica_feed& owner, storage::log& from) : home(owner), log(from) {}

  ~reading() override { runtime::return_spare_vector(std::move(room)); }
  reading(const reading&) = delete;
  reading& operator=(const reading&) = delete;

  void start() { home.reader_.start(*this, log); }

  void finished(result<storage::read_outcome> outcome) override {
    // A batch that is larger than usual travels alone.
    if (!outcome && outcome.error().code == errc::too_large && !grown) {
      grown = true;
      if (const auto found = log.find_number(*start_number); found) {
        room.resize(found->entry.file_end() - found->entry.position);
        into = room;
        return start();
      }
    }
    got = outcome;
    done = true;
    permit.reset();
    home.waker_(home.context_);
  }

  replica_feed& home;
  storage::log& log;
  std::vector<std::byte> room;
  std::optional<message> late;
  node_id to;
  read_permit permit;
  bool grown = false;
  bool done = false;
  result<storage::read_outcome> got;
};

replica_feed::replica_feed(storage::reader& reader, wake waker, void* context)
    : reader_(reader), waker_(waker), context_(context) {}

replica_feed::~replica_feed() = default;

void replica_feed::appended(const storage::sealed_run& run) {
  for (const auto& each : run.batches)
    pending_.push_back(
        {each.header.number, each.segment, each.position, each.header.image_bytes()});
}

void replica_feed::durable(batch_number end) {
  while (!pending_.empty() && pending_.front().number < end)
    pending_.pop_front();
}

bool replica_feed::gather(storage::log& log, node_id to, batch_number from, batch_number end,
                          std::vector<byte_view>& pieces) {
  pieces.clear();
  if (taken_ && !taken_->room.empty() && !taken_->late && taken_->got && taken_->to == to &&
      *taken_->start_number == from && taken_->got->next_number == end) {
    pieces.push_back(byte_view{taken_->room}.first(taken_->got->bytes));
    return true;
  }
  // Places first: to look for one may open a segment, and then what was found in memory may move.
  std::vector<placed_batch> places;
  for (auto number = from; number < end; ++number.value) {
    if (!pending_.empty() && number >= pending_.front().number) {
      const auto at = number.value - pending_.front().number.value;
      LANCE_CHECK(at < pending_.size(), number.value, end.value);
      places.push_back(pending_[at]);
      continue;
    }
    const auto in = log.segment_of(number);
    const auto found = in ? log.find_number(number) : tl::unexpected(in.error());
    if (!found)
      return false;
    const auto& entry = found->entry;
    places.push_back(
        {number, (*in)->facts().id, entry.position, entry.file_end() - entry.position});
  }
  for (auto place : places)
    while (place.bytes > 0) {
      const auto some = log.in_memory(place.segment, place.position);
      if (some.empty())
        return false;
      const auto taken = std::min<std::uint64_t>(some.size(), place.bytes);
      pieces.push_back(some.first(taken));
      place.position += taken;
      place.bytes -= taken;
    }
  return true;
}

replica_feed::reading& replica_feed::begin(storage::log& log, batch_number from, batch_number end,
                                           std::uint64_t bytes) {
  reads_.push_back(std::make_unique<reading>(*this, log));
  auto& one = *reads_.back();
  one.shape = storage::read_shape::image;
  one.start_number = from;
  one.limit_number = end;
  one.room = runtime::take_spare_vector(bytes);
  one.room.resize(bytes);
  one.into = one.room;
  return one;
}

bool replica_feed::read_late(storage::log& log, const message& what) {
  const auto& sent = std::get<append>(what.body);
  const auto waiting = std::ranges::count_if(reads_, [](const auto& one) { return !!one->late; });
  if (waiting >= static_cast<std::ptrdiff_t>(late_reads_max) || sent.from < log.start_number() ||
      sent.end > log.durable_next())
    return false;
  auto& one = begin(log, sent.from, sent.end, append_room(log, sent));
  one.late = what;
  one.start();
  return true;
}

// Control batches are read, because replica::send_append() looks for memberships in a read.
bool replica_feed::fetch_from_memory(storage::log& log, const fetch_request& what) {
  storage::read_outcome found{{}, {}, what.from, 0, true};
  const auto in = log.segment_of(what.from);
  const auto end = std::min(what.limit, log.durable_next());
  for (; in && found.next_number < end; ++found.next_number.value) {
    const auto batch = log.find_number(found.next_number);
    if (!batch || batch->entry.control || batch->number >= (*in)->facts().end_number() ||
        log.in_memory((*in)->facts().id, batch->entry.position).empty())
      return false;
    const auto bytes = found.bytes + batch->entry.file_end() - batch->entry.position;
    if (bytes > what.bytes_max && found.bytes > 0)
      break;
    found.bytes = static_cast<std::uint32_t>(bytes);
  }
  if (found.bytes < runtime::spare_vector_bytes_min)
    return false;
  auto& one = begin(log, what.from, what.limit, 0);
  one.to = what.to;
  one.finished(found);
  return true;
}

void replica_feed::fetch(storage::log& log, const fetch_request& what, read_permit permit) {
  if (fetch_from_memory(log, what))
    return;
  auto& one = begin(log, what.from, what.limit, backlog_room(log, what));
  one.to = what.to;
  one.permit = std::move(permit);
  one.start();
}

bool replica_feed::take(outcome& into) {
  const auto done = std::ranges::find_if(reads_, [](const auto& one) { return one->done; });
  taken_.reset();
  if (done == reads_.end())
    return false;
  taken_ = std::move(*done);
  reads_.erase(done);
  into = {};
  into.late = taken_->late;
  into.failed = !taken_->got;
  const auto from = *taken_->start_number;
  into.fetched = {taken_->to, from, from, 0, false};
  if (taken_->got) {
    if (!taken_->room.empty())
      into.bytes = byte_view{taken_->room}.first(taken_->got->bytes);
    into.fetched.end = taken_->got->bytes == 0 ? from : taken_->got->next_number;
    into.fetched.bytes = taken_->got->bytes;
    if (taken_->late) // not all of it: a batch in between does not verify
      into.failed = taken_->got->next_number != std::get<append>(taken_->late->body).end;
  }
  return true;
}

bool replica_feed::idle() const noexcept {
  return std::ranges::all_of(reads_, [](const auto& one) { return one->done; });
}

void replica_feed::forget() {
  std::erase_if(reads_, [](const auto& one) { return one->done; });
  taken_.reset();
}

} // namespace lance::cluster
