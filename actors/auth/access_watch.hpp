// Keeps tokens and access rules fresh: reads their files at start, and again when they have
// changed. What cannot be used changes nothing: the old ones stay, a line in the log and a counter
// say so.
//
// One thread (the main one).
#pragma once

#include <array>
#include <memory>
#include <string>

#include "actors/auth/access_book.hpp"
#include "config/config.hpp"
#include "runtime/file_stamp.hpp"
#include "runtime/metrics.hpp"
#include "runtime/result.hpp"
#include "storage/disk/file.hpp"

namespace lance::actors {

class access_watch {
 public:
  /// Reads tokens and rules for the first time. Errors: bad_config, with a sentence in `why` that
  /// names the key and the remedy: also for settings that look like protection and are none.
  static result<std::unique_ptr<access_watch>> make(storage::disk& door,
                                                    const config::config& values, std::string& why);

  /// Refuses what would keep everybody out: auth.enabled with neither a token, in the files or
  /// `kept` by the metadata, nor certificates. Errors: bad_config, with the remedy in `why`.
  [[nodiscard]] result<> lets_somebody_in(const cluster::security& kept, std::string& why) const;

  /// Looks whether the files have changed since they were last read (or, `forced`, takes them for
  /// changed). Blocks for reading small files. Says once that nobody can come in, as a node of a
  /// cluster learns only when it has read what the cluster keeps.
  void look(bool forced, runtime::metric_set& metrics);

  [[nodiscard]] access_source& source() noexcept { return source_; }

 private:
  using stamps = std::array<runtime::file_stamp, 2>;
  access_watch(storage::disk& door, const config::config& values);
  [[nodiscard]] stamps read_stamps() const;
  [[nodiscard]] result<access_book> read(std::string& why);
  [[nodiscard]] result<> lets_somebody_in(const access_book& book, std::string& why) const;

  storage::disk& door_;
  config::auth_section auth_;
  principal_rules subject_rules_;
  std::optional<bool> wants_kafka_principals_;
  std::string tokens_;   ///< where they are
  bool certificates_;    ///< clients may show one
  bool tokens_expected_; ///< named in the configuration, or seen there once: may not be missing
  std::shared_ptr<trusted_issuers> issuers_;
  access_source source_;
  stamps seen_;
  bool listeners_define_users_ = false;
  bool told_empty_ = false;
};

} // namespace lance::actors
