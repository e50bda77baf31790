// A leader sends its compacted part to a follower that needs batches below the border, and the
// follower begins its log behind that copy.
#include <algorithm>
#include <utility>

#include "cluster/replica/replica.hpp"
#include "cluster/replica/replica_compaction.hpp"
#include "runtime/log.hpp"

namespace lance::cluster {

namespace {

constexpr std::size_t list_length_bytes = sizeof(std::uint32_t);
// A list of this size names 70,000 files, and leaves room in a frame for the producers.
constexpr std::size_t sent_list_bytes_max = 15 * MiB;

} // namespace

void replica::take_snapshot_message() {
  auto& state = *compaction_;
  const auto& what = incoming_.what;
  if (const auto* piece = std::get_if<piece_reply>(&what.body); piece != nullptr && state.receiver)
    return state.receiver->receive(*piece, std::move(incoming_.beside), at_.now_ns);
  const auto* request = std::get_if<piece_request>(&what.body);
  if (request == nullptr || core_->now() != role::leader || !core_->members().has(what.from))
    return;
  if (!state.sender)
    state.sender = std::make_unique<snapshot_sender>(*shared_.environment, shared_.chosen, *log_,
                                                     [this] { owner_.wake(*this); });
  state.sender->receive(what.from, *request, at_.now_ns);
}

// -- the leader ----------------------------------------------------------------------------------

// Returns the list behind its length, or nothing while the log does not start at its border.
std::optional<std::vector<std::byte>> replica::list_for_rebase() const {
  const auto& list = *log_->compacted();
  if (job_ != deed::none || list.border.number != log_->start_number())
    return std::nullopt;
  auto bytes = storage::encode(list);
  const auto length = bytes.size();
  if (length > sent_list_bytes_max) {
    runtime::log(runtime::log_level::error, "snapshot_read_failed",
                 {{"log", policy_.log.value},
                  {"directory", policy_.directory},
                  {"error", "the compacted part has too many files: raise io.segment_bytes"}});
    return std::nullopt;
  }
  bytes.insert(bytes.begin(), list_length_bytes, std::byte{});
  store_le(bytes.data(), static_cast<std::uint32_t>(length));
  return bytes;
}

// Pieces take turns on the link with the backlogs of other logs. They have no batch numbers.
void replica::send_pieces() {
  auto& state = *compaction_;
  auto& sender = *state.sender;
  sender.release(core_->followers(), state.wish, at_.now_ns);
  const auto permit = [this](node_id to) {
    return owner_.permit_fetch(*this, {to, batch_number{}, shared_.chosen.append_bytes});
  };
  while (const auto piece = sender.step(permit)) {
    owner_.fetched(*this, {piece->to, batch_number{}, batch_number{}, piece->bytes.size()});
    say(piece->to, piece->reply, piece->bytes);
  }
  if (!sender.active() && !sender.busy())
    state.sender.reset();
}

bool replica::piece_in_flight(node_id to) const noexcept {
  return compaction_ && compaction_->sender && compaction_->sender->in_flight(to);
}

// -- the follower --------------------------------------------------------------------------------

// Takes the list from the front of `rest`.
result<storage::compacted_list> replica::list_of_rebase(const storage::log_start& start,
                                                        byte_view& rest) {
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

// Returns whether the incoming rebase may go to the core without a copy. The leader repeats a
// rebase that the follower can neither pass on nor hold.
bool replica::passes_without_copy(const rebase& body, storage::compacted_list list) {
  const auto in_term = incoming_.what.in_term;
  if (in_term != core_->current_term())
    return in_term < core_->current_term();
  if (!core_->needs_start(body))
    return true;
  auto& receiver = compaction().receiver;
  // A job of the log could delete an own file that the leader's list names too.
  if (!told_fit_ || core_->leader() != incoming_.what.from || job_ != deed::none ||
      log_->has_compacted_job({}) || (receiver && (receiver->busy() || receiver->active())))
    return false;
  if (!receiver)
    receiver = std::make_unique<snapshot_receiver>(*shared_.environment, policy_.directory,
                                                   shared_.chosen.election_ns,
                                                   [this] { owner_.wake(*this); });
  receiver->begin({incoming_.what, new_start_, std::move(new_producers_), std::move(list)},
                  log_->compacted());
  return false;
}

bool replica::awaits_snapshot(const message& what) const noexcept {
  return compaction_->receiver && compaction_->receiver->ignores(what.in_term, at_.now_ns) &&
         (std::holds_alternative<append>(what.body) || std::holds_alternative<rebase>(what.body));
}

// Returns true if the copy is complete, and the core has got its rebase.
bool replica::request_pieces() {
  auto& receiver = *compaction_->receiver;
  const auto& held = receiver.held();
  if (receiver.active() && (held.what.in_term != core_->current_term() || !told_fit_))
    receiver.cancel(at_.now_ns);
  if (const auto request = receiver.step(at_.now_ns))
    say(held.what.from, *request);
  if (!receiver.complete())
    return false;
  // The times of the marks are those of the leader's clock. The clean end is new on this node.
  auto& list = compaction_->new_list.emplace(held.list);
  list.marks = {{list.clean_end, log_->now()}};
  new_start_ = held.start;
  new_producers_ = held.producers;
  incoming_ = {held.what, {}};
  receiver.cancel(at_.now_ns);
  core_->receive(at_, incoming_.what, out_);
  look_at_committed();
  begin_output();
  return true;
}

} // namespace lance::cluster
