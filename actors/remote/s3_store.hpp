// The store sends each request to an S3 server, once, on a connection that it keeps. The variables
// https_proxy and no_proxy apply, but not to a server on this machine.
#pragma once

#include <memory>
#include <string>

#include "actors/remote/blocking_store.hpp"
#include "config/bucket.hpp"

namespace lance::actors {

/// Loads libcurl and expat. The error is a sentence that names the package to install.
[[nodiscard]] tl::expected<std::unique_ptr<blocking_store>, std::string>
make_s3_store(const config::remote_section& remote, const config::bucket_place& place);

} // namespace lance::actors
