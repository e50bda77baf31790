// Each node with a console reports the CPU time, memory and uptime of its process.
#pragma once

namespace lance::actors {
class report_service;
} // namespace lance::actors

namespace lance::actors::console {

/// The uptime in the report counts from this call, which the node makes when it starts.
void provide_process_usage(report_service& reports);

} // namespace lance::actors::console
