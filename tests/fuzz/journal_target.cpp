// The broker's own log: entries of the tables of topics, of nodes and places, of tokens and rules,
// and of the consumers' offsets. What decodes encodes to the same bytes; a refused entry changes
// nothing; and a snapshot makes an empty table, and one that has applied any latter part of the
// history, equal to the table it was taken of.
//
// Input: where the latter part begins, then entries, each after its length in one byte. The
// whole input is also read as the key and as the content of a state object.
#include "cluster/entries/entry.hpp"
#include "cluster/metadata/consumer_offsets.hpp"
#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/tees.hpp"
#include "cluster/metadata/topology.hpp"
#include "cluster/mirror/mirrors.hpp"
#include "cluster/remote/compacted_keys.hpp"
#include "cluster/remote/state_object.hpp"
#include "cluster/security/security.hpp"
#include "tests/fuzz/target.hpp"
#include "wire/byte_layout.hpp"

namespace lance::fuzz {

namespace {

struct tables {
  cluster::metadata topics;
  cluster::topology places;
  cluster::security callers;
  cluster::tees tees;
  cluster::mirror::mirrors mirrors;
  cluster::remote::bucket_table bucket;
  cluster::consumer_offsets offsets{8, 8}; // few, so that the bound is met
};

// Whether the entry, if it is one of this table, was taken.
template <class Table, class Entry>
bool change(Table& table, const result<Entry>& entry, byte_view bytes, bool thorough) {
  if (!entry)
    return false;
  LANCE_CHECK(same(encode(*entry), bytes), bytes.size());
  const auto before = thorough ? std::optional{table} : std::nullopt;
  const bool taken = table.apply(*entry).has_value();
  LANCE_CHECK(taken || !before || *before == table, bytes.size());
  return taken;
}

// Whether the entry was taken.
bool apply(tables& to, byte_view entry, bool thorough) {
  using cluster::entry_family;
  const auto kind = cluster::kind_of(entry);
  const auto topic_entry = cluster::decode_metadata(entry);
  const auto place_entry = cluster::decode_topology(entry);
  const auto caller_entry = cluster::decode_security(entry);
  const auto offset_entry = cluster::decode_offset(entry);
  const auto tee_entry = cluster::decode_tee_entry(entry);
  const auto mirror_entry = cluster::mirror::decode_mirror_entry(entry);
  const auto only_of = [&](entry_family family, bool decoded) {
    LANCE_CHECK(!decoded || (kind && cluster::family_of(*kind) == family), entry.size());
  };
  only_of(entry_family::metadata, topic_entry.has_value());
  only_of(entry_family::topology, place_entry.has_value());
  only_of(entry_family::security, caller_entry.has_value());
  only_of(entry_family::consumer_offsets, offset_entry.has_value());
  only_of(entry_family::tees, tee_entry.has_value());
  only_of(entry_family::mirrors, mirror_entry.has_value());
  const auto bucket_entry = cluster::remote::decode_bucket_entry(entry);
  only_of(entry_family::bucket, bucket_entry.has_value());
  if (bucket_entry) {
    LANCE_CHECK(same(encode(*bucket_entry), entry), entry.size());
    return to.bucket.apply(*bucket_entry, to.topics, to.places).has_value();
  }
  if (const auto* gone = topic_entry ? std::get_if<cluster::topic_deleted>(&*topic_entry) : nullptr)
    to.bucket.log_deleted(log_id{gone->id.value});
  if (offset_entry) {
    LANCE_CHECK(same(cluster::encode(*offset_entry), entry), entry.size());
    return to.offsets.apply(*offset_entry).has_value();
  }
  return change(to.topics, topic_entry, entry, thorough) ||
         change(to.places, place_entry, entry, thorough) ||
         change(to.callers, caller_entry, entry, thorough) ||
         change(to.tees, tee_entry, entry, thorough) ||
         change(to.mirrors, mirror_entry, entry, thorough);
}

void apply_snapshot(const tables& of, tables& to) {
  for (const auto& entry : of.topics.snapshot())
    LANCE_CHECK(apply(to, entry, false), entry.size());
  for (const auto& entry : of.places.snapshot())
    LANCE_CHECK(apply(to, entry, false), entry.size());
  // A node that runs alone places partition 0 of each topic without an entry in its journal.
  for (const auto& [log, row] : of.places.logs())
    if (of.places.is_implied(row))
      LANCE_CHECK(apply(to, cluster::encode(cluster::log_placed{row}), false), log.value);
  for (const auto& entry : of.callers.snapshot())
    LANCE_CHECK(apply(to, entry, false), entry.size());
  for (const auto& entry : of.tees.snapshot())
    LANCE_CHECK(apply(to, entry, false), entry.size());
  for (const auto& entry : of.mirrors.snapshot())
    LANCE_CHECK(apply(to, entry, false), entry.size());
  for (const auto& entry : of.offsets.snapshot())
    LANCE_CHECK(apply(to, entry, false), entry.size());
  for (const auto& entry : of.bucket.snapshot())
    LANCE_CHECK(apply(to, entry, false), entry.size());
}

// The content gets its checksum here, which would otherwise stop every mutation.
void read_as_state(byte_view input) {
  if (const auto key = cluster::remote::parse_state_key(as_text(input)))
    LANCE_CHECK(same(as_bytes(text_of(*key)), input), input.size());
  if (const auto key = cluster::remote::parse_compacted_key(as_text(input)))
    LANCE_CHECK(same(as_bytes(text_of(*key)), input), input.size());
  auto bytes = copy_of(input);
  wire::append_bytes(bytes, wire::castagnoli(input));
  if (const auto state =
          cluster::remote::decode_state(bytes, {{}, cluster::remote::meta_state_log, 1}))
    LANCE_CHECK(same(encode(*state), bytes), bytes.size());
}

} // namespace

// Tables of a few dozen rows, several times.
const std::uint64_t allocated_bytes_max = 8 * MiB;

void one_input(byte_view input) {
  read_as_state(input);
  decisions choose{input};
  const std::size_t latter_from = choose.byte();
  tables all;
  std::vector<byte_view> taken;
  for (int entries = 0; !choose.rest().empty() && entries < 64; ++entries) {
    const auto entry = choose.bytes(choose.byte());
    if (apply(all, entry, true))
      taken.push_back(entry);
  }

  tables fresh;
  apply_snapshot(all, fresh);
  LANCE_CHECK(fresh.topics == all.topics, taken.size());
  LANCE_CHECK(fresh.places == all.places, taken.size());
  LANCE_CHECK(fresh.callers == all.callers, taken.size());
  LANCE_CHECK(fresh.tees == all.tees, taken.size());
  LANCE_CHECK(fresh.mirrors == all.mirrors, taken.size());
  LANCE_CHECK(fresh.bucket == all.bucket, taken.size());
  LANCE_CHECK(fresh.offsets == all.offsets, taken.size());

  tables latter;
  for (auto at = std::min(latter_from, taken.size()); at < taken.size(); ++at)
    (void)apply(latter, taken[at], false);
  // A node empties an incomplete table of mirrors, so a snapshot meets only none or all of it.
  latter.mirrors = all.mirrors;
  latter.bucket = all.bucket;
  apply_snapshot(all, latter);
  LANCE_CHECK(latter.topics == all.topics, taken.size(), latter_from);
  LANCE_CHECK(latter.places == all.places, taken.size(), latter_from);
  LANCE_CHECK(latter.callers == all.callers, taken.size(), latter_from);
  LANCE_CHECK(latter.tees == all.tees, taken.size(), latter_from);
  LANCE_CHECK(latter.bucket == all.bucket, taken.size(), latter_from);
  LANCE_CHECK(latter.mirrors == all.mirrors, taken.size(), latter_from);
}

} // namespace lance::fuzz
