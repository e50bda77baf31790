#include "actors/clients/change_authors.hpp"

#include <algorithm>
#include <optional>

namespace lance::actors {

namespace {

std::optional<requested_change> change_requested_by(wire::command code) noexcept {
  using wire::command;
  switch (code) {
  case command::create_topic:
  case command::create_topic_with_retention:
  case command::create_topic_x:
    return requested_change::topic_creation;
  case command::set_retention:
  case command::set_topic:
    return requested_change::topic_settings;
  case command::delete_topic:
    return requested_change::topic_deletion;
  case command::change_access:
    return requested_change::access;
  case command::drain_node:
  case command::add_node:
  case command::remove_node:
    return requested_change::members;
  case command::finish_upgrade:
    return requested_change::formats;
  default:
    return std::nullopt;
  }
}

} // namespace

std::string author_of(const caller& who) {
  const auto name = who.name() + (who.known() || who.address.empty() ? "" : " at " + who.address);
  return name.substr(0, author_bytes_max);
}

void add_author(std::string& authors, std::string_view author) {
  const std::string separator = " or ";
  const auto listed = separator + std::string{author} + separator;
  if (author.empty() || (separator + authors + separator).find(listed) != std::string::npos)
    return;
  authors += (authors.empty() ? "" : separator) + std::string{author};
  authors.resize(std::min(authors.size(), author_bytes_max));
}

std::string leadership_subject(std::string_view topic, std::uint32_t partition, node_id leader) {
  return std::string{topic} + '/' + std::to_string(partition) + ' ' + std::to_string(leader.value);
}

void change_authors::note(wire::command code, std::string_view topic, const caller& who,
                          std::uint64_t now_ms) {
  if (const auto what = change_requested_by(code))
    note(*what, topic, author_of(who), now_ms);
}

void change_authors::note(requested_change what, std::string_view subject, std::string_view author,
                          std::uint64_t now_ms) {
  constexpr std::size_t subject_bytes_max = 300; // The longest leadership_subject() fits.
  const std::scoped_lock lock{guard_};
  if (requests_.size() == requests_max)
    requests_.pop_front();
  requests_.push_back({what, std::string{subject.substr(0, subject_bytes_max)},
                       std::string{author.substr(0, author_bytes_max)}, now_ms});
}

std::string change_authors::take(requested_change what, std::string_view subject,
                                 std::uint64_t now_ms) {
  const std::scoped_lock lock{guard_};
  std::erase_if(requests_, [&](const request& each) { return each.time_ms + kept_ms < now_ms; });
  const auto explains = [&](const request& each) {
    return each.what == what && each.subject == subject && !each.taken;
  };
  std::string authors;
  for (const auto& each : requests_)
    if (explains(each))
      add_author(authors, each.author);
  // With several authors it is unknown whose request this was, so all requests stay.
  if (const auto first = std::ranges::find_if(requests_, explains);
      first != requests_.end() && first->author == authors)
    first->taken = true;
  return authors;
}

std::string change_authors::peek(requested_change what, std::string_view subject,
                                 std::uint64_t now_ms) {
  const std::scoped_lock lock{guard_};
  std::string authors;
  for (const auto& each : requests_)
    if (each.what == what && each.subject == subject && each.time_ms + kept_ms >= now_ms)
      add_author(authors, each.author);
  return authors;
}

} // namespace lance::actors
