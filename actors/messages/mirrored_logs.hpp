// These functions find the row of a mirrored log, and say why such a log refuses a client's change.
//
// The functions are pure. A row lives as long as its view, so a coroutine keeps none over a pause.
#pragma once

#include <string>

#include "actors/messages/mirror_view.hpp"
#include "actors/messages/topic_directory.hpp"

namespace lance::actors {

[[nodiscard]] inline mirrored_log find_mirrored(const mirror_view* view, log_id log) noexcept {
  return view == nullptr ? mirrored_log{} : view->find(log);
}
[[nodiscard]] inline mirrored_log find_mirrored(const topic_directory& topics,
                                                log_id log) noexcept {
  return find_mirrored(topics.mirrors().get(), log);
}

[[nodiscard]] inline std::string mirror_sentence(const wire::mirror_topic& row) {
  return "topic " + row.name + " is a mirror (" +
         std::string{words_of(row.state)[static_cast<std::size_t>(row.state)]} + ")";
}

} // namespace lance::actors
