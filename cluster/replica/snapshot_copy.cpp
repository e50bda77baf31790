#include "cluster/replica/snapshot_copy.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "cluster/replica/replica.hpp"
#include "runtime/log.hpp"
#include "storage/recovery/compacted_recovery.hpp"

namespace lance::cluster {

namespace {

constexpr std::size_t list_length_bytes = sizeof(std::uint32_t);
// A list of this size names 70,000 files, and leaves room in a frame for the producers.
constexpr std::size_t sent_list_bytes_max = 15 * MiB;

} // namespace

void snapshot_copy::receive(const message& what, std::vector<std::byte> beside,
                            std::uint64_t now_ns) {
  if (const auto* piece = std::get_if<piece_reply>(&what.body); piece != nullptr && receiver_)
    return receiver_->receive(*piece, std::move(beside), now_ns);
  const auto* request = std::get_if<piece_request>(&what.body);
  const auto& core = who_.core();
  if (request == nullptr || core.now() != role::leader || !core.members().has(what.from))
    return;
  if (!sender_)
    sender_ = std::make_unique<snapshot_sender>(*shared_.environment, shared_.chosen, *who_.log(),
                                                [this] { owner_.wake(who_); });
  sender_->receive(what.from, *request, now_ns);
}

bool snapshot_copy::busy() const noexcept {
  return (sender_ && sender_->busy()) || (receiver_ && receiver_->busy());
}

std::uint64_t snapshot_copy::due_ns() const noexcept {
  constexpr auto never = std::numeric_limits<std::uint64_t>::max();
  return std::min(sender_ ? sender_->due_ns() : never, receiver_ ? receiver_->due_ns() : never);
}

void snapshot_copy::close() noexcept {
  sender_.reset();
  receiver_.reset();
}

void snapshot_copy::say(node_id to, decltype(message::body) body, byte_view beside) {
  owner_.send(who_,
              {who_.log()->id(), shared_.self, to, who_.core().current_term(), std::move(body)},
              {&beside, beside.empty() ? 0U : 1U});
}

// -- the leader ----------------------------------------------------------------------------------

std::optional<std::vector<std::byte>> snapshot_copy::list_for_rebase(const storage::log& log) {
  if (log.compacted() == nullptr)
    return std::vector<std::byte>{};
  auto bytes = storage::encode(*log.compacted());
  const auto length = bytes.size();
  if (length > sent_list_bytes_max) {
    runtime::log(runtime::log_level::error, "snapshot_read_failed",
                 {{"log", log.id().value},
                  {"directory", log.directory()},
                  {"error", "the compacted part has too many files: raise io.segment_bytes"}});
    return std::nullopt;
  }
  bytes.insert(bytes.begin(), list_length_bytes, std::byte{});
  store_le(bytes.data(), static_cast<std::uint32_t>(length));
  return bytes;
}

// Pieces take turns on the link with the backlogs of other logs. They have no batch numbers.
void snapshot_copy::send_pieces(batch_number end, std::uint64_t now_ns) {
  if (!sender_)
    return;
  sender_->release(who_.core().followers(), end, now_ns);
  const auto permit = [this](node_id to) {
    return owner_.permit_fetch(who_, {to, batch_number{}, shared_.chosen.append_bytes});
  };
  while (const auto piece = sender_->step(permit)) {
    owner_.fetched(who_, {piece->to, batch_number{}, batch_number{}, piece->bytes.size()});
    say(piece->to, piece->reply, piece->bytes);
  }
  if (!sender_->active() && !sender_->busy())
    sender_.reset();
}

void snapshot_copy::resume(node_id to) noexcept {
  if (sender_)
    sender_->resume(to);
}

// -- the follower --------------------------------------------------------------------------------

result<storage::compacted_list> snapshot_copy::list_of_rebase(const storage::log_start& start,
                                                              byte_view& rest) {
  if (!start.compacted)
    return {};
  if (rest.size() < list_length_bytes)
    return fail(errc::bad_format);
  const auto length = load_le<std::uint32_t>(rest.data());
  rest = rest.subspan(list_length_bytes);
  if (length > rest.size())
    return fail(errc::bad_format);
  auto list = storage::decode_compacted_list(rest.first(length));
  rest = rest.subspan(length);
  const storage::log_place border{start.next_number, start.next_offset, start.next_record};
  return !list || (list->log == start.log && list->border == border) ? list
                                                                     : fail(errc::bad_format);
}

void snapshot_copy::begin(held_rebase wanted) {
  const auto& log = *who_.log();
  if (!receiver_)
    receiver_ = std::make_unique<snapshot_receiver>(*shared_.environment, log.directory(),
                                                    shared_.chosen.election_ns,
                                                    [this] { owner_.wake(who_); });
  if (!receiver_->busy() && !receiver_->active())
    receiver_->begin(std::move(wanted), log.compacted());
}

bool snapshot_copy::ignores(const message& what, std::uint64_t now_ns) const noexcept {
  return receiver_ && receiver_->ignores(what.in_term, now_ns) &&
         (std::holds_alternative<append>(what.body) || std::holds_alternative<rebase>(what.body));
}

std::optional<held_rebase> snapshot_copy::request_pieces(bool fit, std::uint64_t now_ns) {
  if (!receiver_)
    return std::nullopt;
  const auto& held = receiver_->held();
  if (receiver_->active() && (held.what.in_term != who_.core().current_term() || !fit))
    receiver_->cancel(now_ns);
  if (const auto request = receiver_->step(now_ns))
    say(held.what.from, *request);
  if (!receiver_->complete())
    return std::nullopt;
  // The times of the marks are those of the leader's clock. The clean end is new on this node.
  if (held.start.compacted)
    new_list_.emplace(held.list).marks = {{held.list.clean_end, who_.log()->now()}};
  held_rebase copied{held.what, held.start, held.producers, {}};
  receiver_->cancel(now_ns);
  return copied;
}

result<> snapshot_copy::prepare_new_start(const std::string& directory,
                                          const storage::log_start& start) {
  auto& files = *shared_.environment->door;
  if (start.compacted)
    return storage::write_compacted_list(files, directory, *new_list_,
                                         storage::next_compacted_list_name);
  const auto renamed =
      files.rename(storage::remote::manifest_path(directory, storage::remote::copied_manifest_name),
                   storage::remote::manifest_path(directory, storage::remote::next_manifest_name));
  return renamed ? files.sync_directory(storage::remote::manifest_directory(directory)) : renamed;
}

} // namespace lance::cluster
