// The file of a write-ahead log: how it is made, written and removed. One operation is under way
// at a time.
//
// The file is part of a write-ahead log, on its thread. It is made and removed on the helper's.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "storage/disk/cold_job.hpp"
#include "storage/disk/path_checks.hpp"
#include "storage/format/wal_format.hpp"
#include "storage/segments/log_policy.hpp"
#include "storage/wal/wal_buffers.hpp"

namespace lance::storage {

class wal_file final : private write_request {
 public:
  using completion = std::function<void(const result<>&)>;

  /// `environment` outlives the file. `write_ended` is called after each write().
  wal_file(const log_environment& environment, std::string path, const wal_head& head, bool direct,
           completion write_ended);

  /// Makes the file with all its space. After success its name and its head are durable.
  void create(completion then);
  /// After success no start of the node finds the file.
  void remove(completion then);
  /// Writes the positions [from, to), which are whole blocks or none. With `flushed` they and all
  /// earlier writes are durable afterwards.
  void write(const wal_buffers& buffers, std::uint64_t from, std::uint64_t to, bool flushed);

  [[nodiscard]] bool busy() const noexcept { return writing_ || job_.busy(); }
  [[nodiscard]] bool writing() const noexcept { return writing_; }
  /// Begins a check of the open file for is_lost().
  void check_path() { path_checks::add(environment_.checks, checked_, false); }
  /// Returns true if another program has deleted or moved the open file.
  [[nodiscard]] bool is_lost() const noexcept { return checked_->lost; }
  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  [[nodiscard]] const wal_head& head() const noexcept { return head_; }

  /// The last write had these times. A write that was its own flush counts as both.
  struct times {
    std::uint64_t write_ns = 0;
    std::uint64_t flush_ns = 0;
    std::uint64_t took_ns = 0;
  };
  [[nodiscard]] const times& last_times() const noexcept { return times_; }

 private:
  [[nodiscard]] result<std::unique_ptr<file>> make() const;
  void add_zeros(std::uint64_t from, std::uint64_t to);
  void parts_written() override;
  void parts_flushed() override;
  void written(result<> outcome) override;

  const log_environment& environment_;
  const std::string path_;
  const wal_head head_;
  const bool direct_;
  completion write_ended_;
  std::shared_ptr<file> file_;
  std::shared_ptr<checked_file> checked_;
  std::optional<std::uint64_t> first_position_; // The first write into this file began here.
  std::uint64_t written_end_ = 0;               // Zeros were written up to this position.
  disk_pulse::request pulse_;
  std::uint64_t check_round_ = 0; // The write does not end before this round of path_checks.
  bool writing_ = false;
  std::uint64_t began_ns_ = 0;
  std::uint64_t flush_began_ns_ = 0;
  times times_;
  cold_job job_;
  result<std::unique_ptr<file>> outcome_; // The job leaves its result here.
};

} // namespace lance::storage
