// The leader of `__meta` stores the throttles of moves, also on a node that runs alone.
#include "actors/metadata/metadata_admin.hpp"
#include "runtime/released_formats.hpp"
#include "storage/node/data_dir.hpp"

namespace lance::actors {

void metadata_actor::admin_part::set_throttles(const control_request& request) {
  const auto asked = wire::decode_set_throttles(request.payload);
  if (!asked)
    return actor_.refuse(request.from, asked.error().code,
                         "invalid request: see SetThrottles (5F) in wire/protocol.md");
  leader_.take_turn([this, to = request.from, wanted = *asked] { write_throttles(to, wanted); });
}

void metadata_actor::admin_part::write_throttles(const reply_address& to,
                                                 const wire::throttle_change& wanted) {
  const auto& places = actor_.contents_.places;
  const auto rates = wire::rates_after(places.throttles(), wanted);
  if (rates == wire::rates_after(places.throttles(), {.node = wanted.node}))
    return actor_.reply_json(to, "{}");
  if (actor_.directory_.formats().level() < runtime::move_throttles_level)
    return actor_.refuse(to, errc::unsupported,
                         "nodes of the previous version cannot throttle moves: finish the upgrade "
                         "first (lnc cluster upgrade --finish)");
  if (wanted.node && *wanted.node != options_.self.id && places.find(*wanted.node) == nullptr &&
      wire::sets_rate(wanted))
    return actor_.refuse(to, errc::invalid_request, "the cluster has no node with this id");
  change(to, cluster::topology_entry{cluster::throttles_kept{wanted.node, rates}}, "",
         [] { return std::string{"{}"}; });
}

} // namespace lance::actors
