// Collects the outcomes of several requests to the store into one finding. A store that fails is a
// warning, because a node starts and accepts records without it.
#pragma once

#include <string>
#include <utility>

#include "actors/doctor/finding.hpp"
#include "cluster/remote/object_store.hpp"

namespace lance::actors::doctor {

class bucket_check {
 public:
  bucket_check(const char* name, const char* why)
      : finding_{name, status::skip, "not tried: an earlier request has failed", why, ""} {}

  /// Sets the result, unless the check already has a warning.
  void conclude(status is, std::string what, std::string fix = {}) {
    if (finding_.is == status::warn)
      return;
    finding_.is = is;
    finding_.what = std::move(what);
    finding_.fix = std::move(fix);
  }

  /// Adds a warning to those that the check has.
  void warn(const std::string& what, const std::string& fix) {
    if (finding_.is != status::warn)
      return conclude(status::warn, what, fix);
    finding_.what += "; " + what;
    if (finding_.fix.find(fix) == std::string::npos)
      finding_.fix += "; " + fix;
  }

  /// Returns whether the request has succeeded, and warns if it has not.
  bool passes(const cluster::remote::store_outcome& outcome) {
    if (!outcome)
      warn(outcome.error().sentence, outcome.error().remedy.empty()
                                         ? "look at the log of the store, and of a proxy before it"
                                         : outcome.error().remedy);
    return outcome.has_value();
  }

  [[nodiscard]] const finding& report() const noexcept { return finding_; }

 private:
  finding finding_;
};

[[nodiscard]] inline bool fails_with(const cluster::remote::store_outcome& outcome,
                                     cluster::remote::store_fault fault) {
  return !outcome && outcome.error().fault == fault;
}

} // namespace lance::actors::doctor
