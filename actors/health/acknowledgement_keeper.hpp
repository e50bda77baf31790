// The keeper serves the node reports of wire/acknowledgements.hpp, and keeps the table in the file
// `acknowledgements` of the data directory. Any thread may call it, and the calls block.
#pragma once

#include <mutex>

#include "actors/auth/audit_log.hpp"
#include "actors/clients/report_service.hpp"
#include "actors/health/acknowledgement_table.hpp"
#include "actors/history/store.hpp"
#include "storage/node/data_dir.hpp"

namespace lance::actors {

class acknowledgement_keeper {
 public:
  /// Reads the file. All arguments outlive the keeper. `changes` is null without a history.
  acknowledgement_keeper(storage::disk& files, const storage::data_dir& directory,
                         history::store* changes);

  /// The acknowledgement is durable when the body is empty. Any other body says why the node has
  /// not stored it. Errors: invalid_request, not_authorized.
  [[nodiscard]] result<std::string> acknowledge(const report_call& call);
  /// Authors and notes are shown only to callers that may see the users of the cluster.
  [[nodiscard]] result<std::string> list(const report_call& call) const;

 private:
  [[nodiscard]] std::string store(const wire::acknowledge_request& request, const std::string& by);

  storage::disk& files_;
  const storage::data_dir& directory_;
  history::store* const changes_;
  const std::string path_;
  const runtime::real_clock clock_{};
  std::mutex writing_; ///< One change runs at a time. The mutex also guards the next two members.
  audit_log audit_;
  audit_budget refusals_;
  mutable std::mutex guard_; ///< Readers of the table do not wait for the disk.
  acknowledgement_table table_;
};

} // namespace lance::actors
