// The metadata actor serves the commands for mirrors (65 to 69) while it leads `__meta`, and
// publishes the mirrors to the other actors of its node. cluster/mirror/mirrors.hpp decides.
//
// The class is private to the metadata actor's source files.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/messages/node_calls.hpp"
#include "actors/metadata/metadata_actor.hpp"
#include "actors/metadata/mirror_news.hpp"
#include "cluster/mirror/mirrors_reports.hpp"
#include "cluster/security/rights.hpp"

namespace lance::actors {

class metadata_actor::mirror_part {
 public:
  explicit mirror_part(metadata_actor& actor)
      : actor_(actor), news_(actor.contents_, actor.options_.remote.has_bucket) {}

  /// Returns true if the request was about mirrors, and gets its answer from here.
  bool handle(const control_request& request);
  /// Returns true if a link may copy a topic with this name. The creation is then refused, or
  /// planned again when the source has said that it lacks the name.
  [[nodiscard]] bool holds_creation(const reply_address& to,
                                    const wire::topic_change_request& asked, wire::topic_form form);
  /// The source has answered a question of holds_creation(), whose cookies are not 0.
  void answered(const node_answer& answer);

  // The actor calls these two functions before it tells any other actor of a topic or a log.
  void completed();
  void applied(const applied_entry& what);

  /// Sends the view and the duties if they have changed.
  void publish();
  void led(log_id log);
  void disk_changed(bool is_short);
  void leadership_changed();
  void tick();

 private:
  struct held_creation {
    reply_address to;
    wire::topic_change_request asked;
    wire::topic_form form{};
    std::string link;
  };
  struct running_update {
    reply_address to;
    wire::mirror_update asked;
    wire::mirror_updated answer{};
    std::size_t topics_done = 0; ///< The count covers `replaced` and then `shapes`.
    bool confirmed = false;      ///< An entry of this update is committed.
  };
  using update_ref = std::shared_ptr<running_update>;

  void change(const control_request& request, wire::change_mirror_request asked);
  [[nodiscard]] std::string why_access_is_not_copied(const wire::mirror_link& link) const;
  void describe(const control_request& request, const wire::describe_mirrors_request& asked);
  void ask(const control_request& request, const wire::ask_mirror_request& asked);
  [[nodiscard]] bool caller_has(const control_request& request, const cluster::needed_right& right,
                                std::string_view name = {}) const;
  void refuse_creation(const held_creation& held, const std::string& why);

  void begin_update(const update_ref& update);
  void change_next_topic(const update_ref& update);
  void end_update(const update_ref& update);
  [[nodiscard]] wire::mirror_standing standing_of(const std::string& link,
                                                  const std::string& topic) const;
  void note_running_nodes();
  /// Calls `then` when all entries are applied, or at once without any. A failure goes to `to`.
  void write(const reply_address& to, const std::vector<cluster::mirror::mirror_entry>& entries,
             std::function<void()> then);

  metadata_actor& actor_;
  mirror_news news_;
  cluster::mirror::mirror_reports reports_;
  std::map<std::uint64_t, held_creation> held_; ///< The key is the cookie of the question.
  std::uint64_t last_cookie_ = 0;
  std::map<std::string, std::uint64_t> absent_ns_; ///< The source lacked each name at this time.
  std::vector<log_id> led_; ///< This node leads these mirrored logs, which ascend.
  std::shared_ptr<const cluster::mirror::mirror_tables>
      led_of_; ///< `led_` was made from these tables.
  bool is_disk_short_ = false;
};

} // namespace lance::actors
