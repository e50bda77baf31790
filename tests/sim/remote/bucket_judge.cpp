// The judge knows what each cluster may store and delete.
#include "cluster/remote/compacted_keys.hpp"
#include "tests/sim/remote/site.hpp"

namespace lance::sim::remote {

namespace {

void check_put(site& by, const cluster::remote::store_request& request) {
  auto& world = by.world;
  if (const auto segment = storage::remote::parse_segment_key(request.key)) {
    world.count(counted::upload);
    by.books.at(segment->log).stored(*segment);
  }
  const auto key = cluster::remote::parse_compacted_key(request.key);
  if (!key || !key->is_list)
    return;
  world.count(counted::compacted_list);
  const auto list = storage::decode_compacted_list(request.content.bytes).value();
  for (const auto& each : list.files)
    world.require(by.store.had(text_of(key->file(each))),
                  "a list names a file that was never stored", each.id);
}

// The last drill shows whether the lists of a compacted log replace its deleted segments.
void check_delete(site& by, const std::string& key) {
  auto& world = by.world;
  if (const auto state = cluster::remote::parse_state_key(key))
    return world.require(state->cluster == by.id || by.has_given_up,
                         "a node deletes a state of another cluster at position",
                         state->position.value);
  const auto log = storage::remote::log_of_folder(key).value();
  const auto* living = by.tables.places.find(log);
  if (living == nullptr)
    return world.require(by.deleted_logs.contains(log) || by.has_given_up,
                         "the sweep deletes the folder of an unknown log", log.value);
  if (const auto segment = storage::remote::parse_segment_key(key); segment && !world.compacts)
    world.require(segment->end <= living->start,
                  "the sweep deletes an object behind the committed start", living->start.value);
}

} // namespace

void check_offload(site& by, log_id log, const storage::remote::segment_metadata& segment) {
  namespace stored = storage::remote;
  const auto key = stored::key_of(log, segment);
  const auto text = text_of(key);
  by.books.at(log).stored(key);
  if (key.end <= by.tables.places.start_of(log) || by.store.is_excused(text, by.id))
    return;
  const auto found = by.store.objects().find(text);
  const auto trailer =
      found != by.store.objects().end() && found->second.size() == stored::object_bytes(segment)
          ? stored::decode_trailer(
                as_bytes(found->second).subspan(stored::trailer_range(segment).position), key)
          : fail(errc::corrupt);
  by.world.require(trailer && trailer->metadata == segment,
                   "a replica offloads a segment that the bucket lacks, at batch", key.first.value);
}

void check_change(site& by, const bucket_tasks& node,
                  const cluster::remote::store_request& request) {
  auto& world = by.world;
  const auto self = node.host().id.value;
  world.require(!by.is_held, "a restored cluster changes the bucket before its adoption", self);
  world.require(!node.has_wrong_prefix, "a wrong prefix is changed by node", self);
  if (request.key == cluster::remote::owner_key)
    return world.require(node.may_claim() || by.changes_bucket(),
                         "the owner is written without an adoption by node", self);
  world.require(node.has_seen_own_owner(), "a bucket of another owner is changed by node", self);
  if (request.verb == cluster::remote::store_verb::put)
    check_put(by, request);
  else
    check_delete(by, request.key);
}

} // namespace lance::sim::remote
