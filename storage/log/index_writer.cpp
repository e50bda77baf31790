#include "storage/log/index_writer.hpp"

#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "storage/format/index_file.hpp"

namespace lance::storage {

void index_writer::begin(log_id log, segment_id segment, std::size_t entries) {
  close();
  log_ = log;
  segment_ = segment;
  written_ = entries;
}

void index_writer::open(std::unique_ptr<file> target) {
  LANCE_CHECK(!busy_);
  target_ = std::move(target);
}

void index_writer::close() {
  LANCE_CHECK(!busy_);
  target_.reset();
}

void index_writer::write(const active_index& entries, std::size_t up_to) {
  if (busy_ || !lags(up_to))
    return;
  parts.clear();
  if (written_ == 0) {
    encode(header_of(log_, segment_, entries.entry(0)), header_.data());
    parts.push_back({0, header_, nullptr});
  }
  for (writing_to_ = written_; writing_to_ < up_to;) {
    const auto bytes = entries.encoded(writing_to_, up_to);
    parts.push_back({index_header_bytes + writing_to_ * index_entry_bytes, bytes, nullptr});
    writing_to_ += bytes.size() / index_entry_bytes;
  }
  memory_ = entries.memory();
  busy_ = true;
  target_->write(*this);
}

void index_writer::written(result<> outcome) {
  busy_ = false;
  memory_.reset();
  if (outcome) {
    written_ = writing_to_;
  } else {
    runtime::log(runtime::log_level::warning, "index_not_written",
                 {{"log", log_.value},
                  {"segment", segment_.first.value},
                  {"errno", outcome.error().system}});
    target_.reset();
  }
  done_();
}

} // namespace lance::storage
