// A folder stands in for a bucket in trials and tests: each object is a file at its key. A PUT is
// atomic, and durable when it ends. Several processes of one machine may share the folder. The
// store never creates the folder itself, just as it creates no bucket.
#pragma once

#include <memory>
#include <string>

#include "actors/remote/blocking_store.hpp"

namespace lance::actors::remote {

[[nodiscard]] std::unique_ptr<blocking_store> make_folder_store(std::string folder);

} // namespace lance::actors::remote
