#include "actors/health/acknowledgement_keeper.hpp"

#include <utility>

#include "actors/clients/change_authors.hpp"
#include "client/records/units.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "storage/disk/paths.hpp"
#include "storage/disk/small_files.hpp"

namespace lance::actors {

namespace {

// Without its acknowledgements a node only shows more, so it starts despite an unreadable file.
wire::acknowledgement_list load_acknowledgements(storage::disk& files, const std::string& path) {
  if (!files.exists(path))
    return {};
  const auto text = storage::read_small_file(files, path, wire::report_body_bytes_max);
  auto list = text.and_then(
      [](const std::string& read) { return wire::decode_acknowledgement_list(as_bytes(read)); });
  if (list)
    return *std::move(list);
  runtime::log(runtime::log_level::warning, "acknowledgements_not_loaded",
               {{"path", path}, {"error", describe_error(list.error())}});
  return {};
}

} // namespace

acknowledgement_keeper::acknowledgement_keeper(storage::disk& files,
                                               const storage::data_dir& directory,
                                               history::store* changes)
    : files_(files), directory_(directory), changes_(changes),
      path_(storage::layout::join(directory.path(), "acknowledgements")),
      table_(load_acknowledgements(files, path_)) {}

result<std::string> acknowledgement_keeper::acknowledge(const report_call& call) {
  const auto request = wire::decode_acknowledge_request(as_bytes(call.query));
  if (!request || !fault_of(*request).empty())
    return fail(errc::invalid_request);
  const auto identity = call.who.name();
  audit_event event{.identity = identity,
                    .address = call.who.address,
                    .command = request->seconds > 0 ? "acknowledge" : "withdraw_acknowledgement",
                    .right = &cluster::rights::alter_cluster,
                    .name = request->problem,
                    .outcome = "allowed"};
  const std::scoped_lock lock{writing_};
  if (!call.rights.has(cluster::rights::alter_cluster)) {
    event.outcome = "not authorized";
    audit_.refused(event, refusals_, clock_.steady_ns());
    return fail(errc::not_authorized);
  }
  audit_log::allowed(event);
  return store(*request, author_of(call.who));
}

std::string acknowledgement_keeper::store(const wire::acknowledge_request& request,
                                          const std::string& by) {
  if (directory_.formats().level() < runtime::acknowledgements_level)
    return "problems can be acknowledged when the upgrade is finished: lnc cluster upgrade "
           "--finish";
  auto changed = table_;
  if (!changed.put(request, by, clock_.wall_ns() / ms_in_ns))
    return "256 problems are acknowledged already: withdraw an acknowledgement first";
  const auto text = encode(changed.all());
  if (const auto saved = storage::write_file_atomically(files_, path_, as_bytes(text)); !saved)
    return "the file acknowledgements could not be written: " + describe_error(saved.error());
  {
    const std::scoped_lock lock{guard_};
    table_ = std::move(changed);
  }
  if (changes_ != nullptr)
    changes_->note({.kind = history::change_kind::setting,
                    .scope = history::change_scope::access,
                    .text = "The problem " + request.problem +
                            (request.seconds > 0
                                 ? " was acknowledged for " + client::show_seconds(request.seconds)
                                 : " is no longer acknowledged"),
                    .by = by});
  return {};
}

result<std::string> acknowledgement_keeper::list(const report_call& call) const {
  const auto query = wire::decode_acknowledgements_query(as_bytes(call.query));
  if (!query)
    return fail(errc::invalid_request);
  const std::scoped_lock lock{guard_};
  auto found = table_.find(query->problems);
  found.now_ms = clock_.wall_ns() / ms_in_ns;
  if (!call.rights.has(cluster::rights::describe_access))
    for (auto& each : found.rows) {
      each.by = "(hidden)";
      each.note.clear();
    }
  return encode(found);
}

} // namespace lance::actors
