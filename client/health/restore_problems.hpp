// Chooses between a restore and an adoption for a cluster that may only read its bucket. The
// function is pure. The servers report the problems after a loss
// (cluster/health/loss_findings.hpp).
#pragma once

#include "client/health/problem.hpp"

namespace lance::client {

/// Sets the remedy and the first command of the problem `remote_read_only`.
void advise_read_only(problem& to, const wire::remote_report& report);

} // namespace lance::client
