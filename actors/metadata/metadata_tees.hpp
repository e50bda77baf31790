// What the metadata actor does about tees: answers what operators ask (60 to 63), takes what the
// nodes that run them report (64), and says which of them this node is to run: those whose log it
// leads. Private to metadata_actor's source files.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/metadata/metadata_actor.hpp"
#include "actors/tees/tee_messages.hpp"

namespace lance::actors {

class metadata_actor::tee_part {
 public:
  explicit tee_part(metadata_actor& actor) : actor_(actor) {}

  /// True: the request was about tees, and is answered.
  bool handle(const control_request& request);
  /// Ahead of the entry by which a topic grows: it is copied as a whole again. False: there is no
  /// room for more tees.
  [[nodiscard]] bool grow(const cluster::topic& now, std::uint32_t partitions);
  /// Behind it, and when a tee is made: targets in this cluster get the partitions that they lack,
  /// if `who` may change them, and so do their own targets.
  void grow_targets(const std::shared_ptr<const caller>& who, topic_id source);
  /// The table, or who leads what, may have changed.
  void look();

 private:
  struct heard_report {
    wire::tee_report what;
    std::uint64_t heard_ns = 0;
    std::uint64_t state_since_ns = 0;
  };
  using row_change = std::function<result<cluster::tee_entry>()>;

  void create(const control_request& request, wire::create_tee_request asked);
  [[nodiscard]] bool may_administer(const std::shared_ptr<const caller>& who,
                                    std::string_view topic) const;
  [[nodiscard]] bool lends_token(const caller& who, const wire::tee_target& target) const;
  void list(const control_request& request, const wire::list_tees_request& asked);
  void change(const control_request& request, wire::change_tee_request asked);
  [[nodiscard]] bool may_send_again(const caller& who, std::uint32_t id) const;
  void remove(const reply_address& to, wire::named_tee asked);
  void take(const reply_address& to, const wire::tee_report& report);
  /// `kept_row` hears of the row once it is in the table.
  void write(const reply_address& to, row_change plan, std::string answer_of_deletion,
             std::function<void(const cluster::tee&)> kept_row = {});
  [[nodiscard]] wire::tee_info info_of(const cluster::tee& row) const;

  metadata_actor& actor_;
  std::map<std::uint32_t, heard_report> reports_; ///< of who leads `__meta`
  std::vector<cluster::tee> told_;                ///< runs here, but for the cursors
};

} // namespace lance::actors
