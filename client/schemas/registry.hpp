// The client of a schema registry downloads schemas in the background and caches them. A caller
// chooses how long it waits, and the download continues without it. Any thread may use the client.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "client/net/deadline.hpp"
#include "client/schemas/schema_download.hpp"
#include "runtime/http_client.hpp"

namespace lance::client::schemas {

struct registry_options {
  std::string url{};
  std::string user{};
  std::string password_file{}; ///< The file is read for each download, so it may change.
  std::string ca_file{};
  /// Callers wait only during this first part of a download. A slow registry therefore delays few
  /// callers, and not each of them.
  std::chrono::nanoseconds patience = std::chrono::hours{1};
  /// The registry gets no more guessed ids of a subject in a period in which it has rejected 20.
  std::chrono::nanoseconds guess_period = std::chrono::seconds{10};
};

/// An id is a guess if it comes from the front of a payload, whose bytes may only look like one.
enum class id_guess : std::uint8_t { none, in_value, in_key };

class registry {
 public:
  /// Without libcurl, each call of find() fails with a sentence that names the package.
  explicit registry(registry_options options);
  registry(registry_options options, std::unique_ptr<runtime::http_client> http);

  /// Blocks at most until the deadline. The error bad_format concerns only this schema. All other
  /// errors concern the registry, and are retriable if it is slow or unavailable.
  [[nodiscard]] found_schema find(const schema_name& name, deadline until,
                                  id_guess guess = id_guess::none);
  [[nodiscard]] const registry_options& options() const noexcept { return options_; }

 private:
  struct entry {
    schema_name name{};
    std::optional<found_schema> found{}; ///< A failure stays here during the next attempt.
    bool loading = false;
    bool guessed = false;
    deadline waited_until = deadline::never();
    deadline retry_at = deadline::never();
    std::size_t bytes = 0;
  };
  struct attempt {
    runtime::http_client& http; ///< A callback may run while the member `http_` is destroyed.
    std::shared_ptr<entry> target;
    schema_download download;
    std::string password;
    deadline until;
  };
  using recency = std::list<std::shared_ptr<entry>>;

  [[nodiscard]] bool may_guess(const std::string& subject);
  void begin(const std::shared_ptr<entry>& target);
  void request(const std::shared_ptr<attempt>& current);
  void finish(entry& target, found_schema found);
  void evict();

  const registry_options options_;
  std::mutex mutex_;
  std::condition_variable finished_;
  recency entries_; ///< The entry that was used last is the first.
  std::map<schema_name, recency::iterator> by_name_;
  std::size_t bytes_ = 0;
  std::size_t loading_ = 0;
  /// Rejected ids of this period by subject, so that one binary topic does not hold back others.
  std::map<std::string, std::size_t> wrong_guesses_;
  deadline guess_period_end_ = deadline::at_ns(0);
  /// The client is the last member, because its callbacks use all others.
  const tl::expected<std::unique_ptr<runtime::http_client>, std::string> http_;
};

} // namespace lance::client::schemas
