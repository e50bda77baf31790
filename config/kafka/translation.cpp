#include "config/kafka/translation.hpp"

#include "config/kafka/image_variables.hpp"
#include "config/kafka/steps.hpp"
#include "config/keys.hpp"
#include "runtime/check.hpp"

namespace lance::config::kafka {

namespace {

void translate_directory(translation& to, const loaded& own) {
  const auto name = to.settings.first_of({"log.dirs", "log.dir"});
  auto path = to.settings.take(name);
  path.erase(path.find_last_not_of(", ") + 1);
  if (path.empty())
    return;
  if (!contains_any(path, {","}))
    to.set("node.data_dir", path, name);
  else if (!is_set(own, "node.data_dir"))
    to.settings.reject(name, "names several directories, but a node has one: name one, or pass "
                             "--data-dir");
}

// An unresolved reference must not become a password.
void reject_provider_references(broker_settings& settings) {
  if (!settings.has("config.providers"))
    return;
  for (const auto& [name, setting] : settings.all)
    if (contains_any(setting.value, {"${"}))
      settings.reject(name, "refers to one of config.providers: write the value itself");
}

} // namespace

void translation::set(const std::string& path, const std::string& text, const std::string& name) {
  keys.push_back({path, text, settings.origin_of(name)});
}

void translation::copy(const std::string& name, const std::string& path) {
  if (settings.has(name))
    set(path, settings.take(name), name);
}

bool is_set(const loaded& own, std::string_view path) {
  const auto index = find_key(path);
  LANCE_CHECK(index.has_value());
  return own.origins[*index].from != source::preset;
}

translation translate(const load_request& request, const loaded& own) {
  translation to;
  if (!request.kafka_file.empty())
    to.settings.read_file(request.kafka_file);
  read_java_options(request, to.settings);
  if (request.kafka_environment)
    read_image_variables(request, to.settings);
  reject_provider_references(to.settings);
  if (!to.settings.errors.empty())
    return to;
  translate_directory(to, own);
  const auto voters = translate_quorum(to, own, request.host);
  const auto nodes = translate_listeners(to, own, request, voters > 1);
  translate_tls(to, own, nodes, voters > 1);
  translate_access(to, own, nodes);
  translate_defaults(to, own, voters);
  if (!is_set(own, "kafka.inherit_defaults"))
    to.set("kafka.inherit_defaults", "true", {});
  report_remaining(to, own);
  return to;
}

} // namespace lance::config::kafka
