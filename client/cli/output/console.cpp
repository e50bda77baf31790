#include "client/cli/output/console.hpp"

#include <unistd.h>

#include "runtime/descriptor.hpp"

namespace lance::client::cli {

bool sink::flush() {
  good_ = good_ && runtime::write_all(fd_, as_bytes(buffer_));
  buffer_.clear();
  return good_;
}

bool console::input_is_terminal() const noexcept {
  return ::isatty(input) == 1;
}

bool console::output_is_terminal() const noexcept {
  return ::isatty(out.descriptor()) == 1;
}

} // namespace lance::client::cli
