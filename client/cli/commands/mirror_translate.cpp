// `lnc mirror translate` turns a byte offset of a LANCE source into a position in this cluster.
#include <limits>
#include <memory>

#include <CLI/CLI.hpp>

#include "client/cli/commands/mirror.hpp"
#include "client/cli/input/option_checks.hpp"
#include "wire/mirror_translation.hpp"

namespace lance::client::cli {

namespace {

struct translate_options {
  std::string link;
  std::string topic;
  std::int64_t offset = 0;
  std::optional<std::uint32_t> partition;
};

exit_code print_translation(context& shared, const translate_options& options) {
  admin server{shared.connection()};
  const auto list = find_link(server, {.link = options.link, .topics = {options.topic}});
  if (!list)
    return shared.give_up(list.error());
  const auto count = list->topics.front().partition_count;
  // The offset of another partition would give a plausible but wrong position.
  if (!options.partition && count > 1)
    return shared.wrong_usage("topic '" + options.topic + "' has " + std::to_string(count) +
                              " partitions: name one with --partition");
  const auto partition = options.partition.value_or(0);
  if (partition >= count)
    return shared.give_up(
        trouble{exit_code::not_found,
                "topic '" + options.topic + "' has no partition " + std::to_string(partition)});
  const auto payload =
      wire::encode(wire::ask_mirror_request{.question = wire::mirror_question::translate,
                                            .link = {.name = options.link},
                                            .topic = options.topic,
                                            .partition = partition,
                                            .from = options.offset});
  const auto found =
      server.ask({wire::command::ask_mirror, as_bytes(payload), wire::command::topic_response},
                 wire::decode_translated_offset);
  if (!found)
    return shared.give_up(found.error());
  shared.answer(wire::encode(*found),
                "record:" + std::to_string(found->record) +
                    " byte:" + std::to_string(found->offset) +
                    (found->exact ? " (exact)" : " (not exact: " + found->detail + ")"));
  return exit_code::done;
}

} // namespace

void add_mirror_translate(CLI::App& mirror, context& shared) {
  auto* command = mirror.add_subcommand(
      "translate", "turn a byte offset of a LANCE source into the record and byte offset here");
  const auto options = std::make_shared<translate_options>();
  command->add_option("link", options->link, "name of the link")->required();
  command->add_option("topic", options->topic, "topic name")->required()->check(is_topic_name());
  command->add_option("offset", options->offset, "byte offset that a consumer stored at the source")
      ->required()
      ->check(
          CLI::Range(std::int64_t{0}, std::numeric_limits<std::int64_t>::max()).description(""));
  command->add_option("--partition", options->partition, "needed if the topic has several");
  command->callback([&shared, options] {
    shared.action = [&shared, options] { return print_translation(shared, *options); };
  });
}

} // namespace lance::client::cli
