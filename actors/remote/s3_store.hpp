// The S3 client. It sends requests over a pool of persistent connections, and repeats only a
// refused If-Match. https_proxy and no_proxy apply, except to a server on this machine.
#pragma once

#include <memory>
#include <string>

#include "actors/remote/blocking_store.hpp"
#include "config/bucket.hpp"

namespace lance::actors::remote {

/// Loads libcurl and expat. The error is a message that names the package to install.
[[nodiscard]] tl::expected<std::unique_ptr<blocking_store>, std::string>
make_s3_store(const config::remote_section& remote, const config::bucket_place& place);

} // namespace lance::actors::remote
