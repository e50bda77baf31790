// The function lets a test check the events that the process logs.
#pragma once

#include <catch2/catch.hpp>

#include <unistd.h>

#include <cstdio>
#include <functional>
#include <memory>
#include <string>

#include "runtime/log_writer.hpp"

namespace lance::storage::testing {

/// Returns the lines that the process logs during the call.
inline std::string logged_while(const std::function<void()>& work) {
  constexpr std::chrono::seconds patience{30};
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> into{std::tmpfile(), &std::fclose};
  REQUIRE(into);
  runtime::flush_log(patience); // Lines of earlier tests may still wait.
  const int saved = ::dup(2);
  ::dup2(::fileno(into.get()), 2);
  work();
  runtime::flush_log(patience);
  ::dup2(saved, 2);
  ::close(saved);
  std::string lines;
  REQUIRE(std::fseek(into.get(), 0, SEEK_SET) == 0);
  for (int c = std::fgetc(into.get()); c != EOF; c = std::fgetc(into.get()))
    lines += static_cast<char>(c);
  return lines;
}

} // namespace lance::storage::testing
