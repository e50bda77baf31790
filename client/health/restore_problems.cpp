#include "client/health/restore_problems.hpp"

namespace lance::client {

void advise_read_only(problem& to, const wire::remote_report& report) {
  const bool is_foreign = report.standing == wire::remote_standing::foreign;
  if (is_foreign && report.history == 0) {
    to.remedy =
        "This cluster has never owned a bucket. If it has started on empty disks in place "
        "of a lost cluster, stop all its nodes, and restore that cluster into an empty data "
        "directory: run lance new-cluster --from-bucket with the node's configuration. "
        "Otherwise give this cluster a prefix of its own in remote.url.";
    return;
  }
  to.remedy = "Check remote.url. Adopt the bucket only if no other cluster uses it any more, and "
              "never in a drill.";
  if (is_foreign)
    to.remedy += " If a restored cluster has replaced this one, stop this one.";
  to.commands.insert(to.commands.begin(),
                     {"If this cluster is to own the bucket", "lnc remote adopt"});
}

} // namespace lance::client
