// The floor of a replay: a bare server that serves one topic of a stopped node to Kafka's
// consumers. It plans a response with two searches for each partition, and streams the batches from
// the disk. It has no fetch sessions, consumer groups, transactions or TLS, and it ends the program
// when a request is malformed or a batch is corrupted.
#pragma once

#include <string>

namespace lance::bench {

/// Prints {"address": "127.0.0.1:PORT"}, and serves each connection with a thread until the program
/// is killed.
[[noreturn]] void serve_fetches(const std::string& data_directory, const std::string& topic);

} // namespace lance::bench
