// A simulated disk on which single files fail, or are moved away, while all others work.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "tests/storage/disk_in_front.hpp"

namespace lance::storage::testing {

class faulty_disk final : public disk_in_front {
 public:
  using disk_in_front::disk_in_front;

  /// Returns the errno with which writes fail, or 0. A file is known by the path that opened it.
  std::function<int(const std::string&)> write_error;
  /// Open files whose paths begin with this text seem moved away, unless it is empty.
  std::string moved;

  result<std::unique_ptr<file>> open(const std::string& path, const open_options& how) override {
    auto opened = disk_in_front::open(path, how);
    if (opened)
      *opened = std::make_unique<faulty_file>(*this, path, std::move(*opened));
    return opened;
  }

 private:
  class faulty_file final : public file {
   public:
    faulty_file(const faulty_disk& home, std::string path, std::unique_ptr<file> inner)
        : home_(home), path_(std::move(path)), inner_(std::move(inner)) {}

    void write(write_request& request) override {
      if (const auto system = failure(); system != 0)
        return request.written(fail(errc::io_failed, system));
      inner_->write(request);
    }
    result<> write_now(std::uint64_t position, byte_view data) override {
      if (const auto system = failure(); system != 0)
        return fail(errc::io_failed, system);
      return inner_->write_now(position, data);
    }
    [[nodiscard]] bool is_at(const std::string& path) const override {
      return home_.moved.empty() || !path.starts_with(home_.moved);
    }
    void read(read_request& request) override { inner_->read(request); }
    result<> allocate(std::uint64_t bytes) override { return inner_->allocate(bytes); }
    result<> truncate(std::uint64_t bytes) override { return inner_->truncate(bytes); }
    result<std::uint64_t> size() override { return inner_->size(); }
    result<> sync() override { return inner_->sync(); }
    result<> forget_cached() override { return inner_->forget_cached(); }
    void set_read_ahead(bool wanted) noexcept override { inner_->set_read_ahead(wanted); }
    result<std::size_t> read_now(std::uint64_t position, byte_span into) override {
      return inner_->read_now(position, into);
    }
    result<std::uint64_t> next_data(std::uint64_t position) override {
      return inner_->next_data(position);
    }

   private:
    [[nodiscard]] int failure() const { return home_.write_error ? home_.write_error(path_) : 0; }

    const faulty_disk& home_;
    std::string path_;
    std::unique_ptr<file> inner_;
  };
};

} // namespace lance::storage::testing
