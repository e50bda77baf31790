#include "cluster/replica/batch_copies.hpp"

#include <algorithm>

#include "cluster/replica/control_entry.hpp"
#include "storage/format/batch_header.hpp"

namespace lance::cluster {

namespace {

term term_at(const append& sent, batch_number number) {
  const auto after = std::ranges::upper_bound(sent.runs, number, {}, &term_run::first);
  return after == sent.runs.begin() ? term{} : std::prev(after)->in_term;
}

// What the message says of memberships is what the batches say, and a header what its batch says.
result<> judge_control(const append& sent, const storage::batch_header& header, byte_view payload) {
  const auto told = std::ranges::find(sent.memberships, header.number, &membership_at::at);
  std::optional<membership> held;
  if (header.has(storage::batch_flag::control)) {
    auto control = decode_control(payload);
    if (!control)
      return tl::unexpected(control.error());
    if (control->deletes_before != header.deletes_before())
      return fail(errc::bad_format);
    held = std::move(control->members);
  }
  const bool same = told == sent.memberships.end() ? !held : held && *held == told->members;
  return same ? result<>{} : fail(errc::bad_format);
}

} // namespace

result<std::vector<batch_copy>> take_copies(log_id log, const append& sent, byte_view beside,
                                            std::optional<std::uint32_t> previous_crc) {
  std::vector<batch_copy> found;
  for (auto number = sent.from; number < sent.end; ++number.value) {
    const auto header = storage::decode(beside);
    if (!header || beside.size() < header->image_bytes() || header->log != log ||
        header->number != number || header->in_term != term_at(sent, number))
      return fail(errc::bad_format);
    if (header->has(storage::batch_flag::starts_segment))
      previous_crc = storage::chain_seed(log, number);
    if (previous_crc && !storage::chained(beside, *previous_crc))
      return fail(errc::bad_format);
    previous_crc = header->header_crc;
    const auto payload = beside.subspan(storage::batch_header_bytes, header->payload_length);
    if (wire::checksum(header->payload_sum(), payload) != header->payload_crc)
      return fail(errc::bad_format);
    if (const auto fits = judge_control(sent, *header, payload); !fits)
      return tl::unexpected(fits.error());
    found.push_back({number, beside.first(storage::batch_header_bytes), payload});
    beside = beside.subspan(header->image_bytes());
  }
  if (!beside.empty())
    return fail(errc::bad_format);
  return found;
}

std::vector<membership_at> memberships_in(byte_view batches) {
  std::vector<membership_at> found;
  while (!batches.empty()) {
    const auto header = storage::decode(batches);
    if (!header || batches.size() < header->image_bytes())
      break;
    if (header->has(storage::batch_flag::control)) {
      auto control =
          decode_control(batches.subspan(storage::batch_header_bytes, header->payload_length));
      if (control && control->members)
        found.push_back({header->number, std::move(*control->members)});
    }
    batches = batches.subspan(header->image_bytes());
  }
  return found;
}

} // namespace lance::cluster
