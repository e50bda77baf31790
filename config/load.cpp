#include "config/load.hpp"

#include <algorithm>
#include <array>
#include <climits>
#include <filesystem>
#include <iterator>
#include <optional>

#include <unistd.h>

#include <toml++/toml.h>

#include "config/issuer_tables.hpp"
#include "config/judge.hpp"
#include "config/kafka/image_variables.hpp"
#include "config/kafka/log_directory.hpp"
#include "config/kafka/translation.hpp"
#include "config/keys.hpp"
#include "config/listener_tables.hpp"
#include "config/peers.hpp"
#include "config/rust_server.hpp"
#include "config/saved_value.hpp"
#include "config/service_variable.hpp"
#include "config/values.hpp"
#include "runtime/check.hpp"
#include "runtime/nearest.hpp"
#include "runtime/saved_text.hpp"
#include "runtime/toml_depth.hpp"

namespace lance::config {

namespace {

// A file nobody would write by hand is refused before it is read.
constexpr std::size_t file_bytes_max = 1 * MiB;

std::string meant(const std::string& word) {
  return word.empty() ? std::string{} : "; did you mean " + word + '?';
}

std::vector<std::string> section_names() {
  std::vector<std::string> names{"listener"};
  for (const auto& section : sections())
    names.emplace_back(section.name);
  return names;
}

// The key somebody meant: in its own section, else by its name in any other.
std::string nearest_key(std::string_view section, std::string_view name) {
  std::vector<std::string> here;
  for (const auto& key : keys())
    if (key.section == section)
      here.emplace_back(key.name);
  if (const auto near = runtime::nearest(name, here); !near.empty())
    return std::string{section} + '.' + near;
  for (const auto& key : keys())
    if (key.name == name)
      return key.path();
  return {};
}

template <class T>
std::optional<std::vector<T>> list_of(const toml::array& array) {
  std::vector<T> list;
  for (const auto& element : array) {
    const auto value = element.value_exact<T>();
    if (!value)
      return std::nullopt;
    list.push_back(*value);
  }
  return list;
}

std::optional<raw_value> raw_of(const toml::node& node) {
  if (const auto* truth = node.as_boolean())
    return truth->get();
  if (const auto* number = node.as_integer())
    return number->get();
  if (const auto* real = node.as_floating_point())
    return real->get();
  if (const auto* text = node.as_string())
    return text->get();
  if (const auto* array = node.as_array()) {
    if (auto texts = list_of<std::string>(*array))
      return std::move(*texts);
    if (auto numbers = list_of<std::int64_t>(*array))
      return std::move(*numbers);
  }
  return std::nullopt;
}

bool is_there(const std::string& path) {
  std::error_code fault;
  const auto kind = std::filesystem::status(path, fault).type();
  if (fault || kind == std::filesystem::file_type::not_found)
    return false;
  return kind != std::filesystem::file_type::directory || !std::filesystem::is_empty(path, fault) ||
         fault;
}

std::string home_of(const std::vector<std::pair<std::string, std::string>>& variables) {
  const auto found =
      std::ranges::find(variables, "HOME", &std::pair<std::string, std::string>::first);
  return found == variables.end() ? std::string{} : found->second;
}

class loader {
 public:
  explicit loader(const load_request& request) : around_{home_of(request.environment), is_there} {
    answer_.origins.resize(keys().size());
  }

  /// Applies the sources that override the file, and validates the result.
  loaded complete(const load_request& request) {
    const bool translated =
        (request.kafka_file.empty() && !request.kafka_environment) || translate_kafka(request);
    if (auto unread = kafka::unread_variables_notice(request);
        !request.kafka_environment && !unread.empty())
      answer_.notices.push_back(std::move(unread));
    environment(request.environment);
    flags(request.flags);
    host(request.host);
    // An incomplete translation would add misleading errors about keys that no operator has set.
    return translated ? finish() : std::move(answer_);
  }

  void file(std::string_view saved, const std::string& name) {
    const auto text = runtime::plain_text(saved);
    if (!text)
      return error(name + ": " + text.error());
    if (const auto line = runtime::too_deep_toml_line(*text))
      return error(name + ':' + std::to_string(*line) + ": " + std::string{runtime::toml_too_deep});
    toml::table table;
    try {
      table = toml::parse(std::string_view{*text}, name);
    } catch (const toml::parse_error& broken) {
      error(name + ':' + std::to_string(broken.source().begin.line) + ": " +
            std::string{broken.description()});
      return;
    }
    of_rust_server_ = table.contains(rust_server_key);
    if (of_rust_server_)
      error(name +
            ": this is a configuration of the LANCE server written in Rust: write a new file "
            "(lance --gen-config FILE) with the keys that are named below");
    // Said in the order of the file, not of the alphabet.
    struct found {
      unsigned line;
      std::string section, name;
      const toml::node* value;
    };
    std::vector<found> all;
    for (const auto& [section, node] : table) {
      const auto line = node.source().begin.line;
      if (const auto* inner = node.as_table();
          inner != nullptr && (known_section(section.str()) || section.str() == "listener")) {
        for (const auto& [key, value] : *inner)
          all.push_back({value.source().begin.line, std::string{section.str()},
                         std::string{key.str()}, &value});
        continue;
      }
      all.push_back({line, std::string{section.str()}, {}, nullptr});
    }
    std::stable_sort(all.begin(), all.end(),
                     [](const auto& a, const auto& b) { return a.line < b.line; });
    for (const auto& one : all)
      if (one.value == nullptr)
        unknown_section(one.section, name, one.line);
      else if (one.section == "listener")
        listener_table(one.name, *one.value, {source::file, one.line, name});
      else if (one.section == "auth" && one.name == "issuer")
        read_issuers(*one.value, name, answer_);
      else
        file_key(one.section, one.name, *one.value, {source::file, one.line, name});
  }

  void environment(const std::vector<std::pair<std::string, std::string>>& variables) {
    std::string foreign;
    // Sorted, so that the order of new listeners does not depend on that of the environment.
    std::map<std::string, std::string> others{variables.begin(), variables.end()};
    std::erase_if(others, [&](const auto& each) {
      return listeners_.read_variable(each.first, each.second);
    });
    for (const auto& [name, text] : variables) {
      if (!name.starts_with("LANCE_") || !others.contains(name) || name == "LANCE_SERVER") // lnc's
        continue;
      const auto all = keys();
      const auto found = std::find_if(all.begin(), all.end(),
                                      [&](const key& key) { return key.environment() == name; });
      if (found == all.end()) {
        if (is_service_variable(name, text) || !misspelt(name))
          foreign += (foreign.empty() ? "" : ", ") + name;
      } else
        set(static_cast<std::size_t>(found - all.begin()), text, {source::environment, 0, name},
            true);
    }
    if (!foreign.empty())
      answer_.notices.push_back(foreign + ": ignored, these variables are not settings of LANCE");
  }

  void flags(const std::vector<std::pair<std::string, std::string>>& given) {
    for (const auto& [path, text] : given) {
      const auto index = find_key(path);
      if (!index)
        error("flag for " + path + ": there is no such key");
      else
        set(*index, text, {source::flag, 0, keys()[*index].flag_name()}, true);
    }
  }

  void host(const std::string& name) {
    const auto index = find_key("node.id");
    LANCE_CHECK(index.has_value());
    const auto number = number_by_host(answer_.values, name);
    // A generated file says 0, as it says all defaults; 0 is meant where a peer is called so.
    const bool meant =
        answer_.origins[*index].from != source::preset &&
        (answer_.origins[*index].from != source::file || answer_.values.node.id != 0 ||
         std::ranges::any_of(answer_.values.replication.peers,
                             [](const std::string& peer) { return peer.starts_with("0@"); }));
    if (meant || !number)
      return;
    answer_.values.node.id = *number;
    answer_.origins[*index] = {source::host, 0, "host " + name};
  }

  void error(std::string sentence) { answer_.errors.push_back(std::move(sentence)); }

  loaded finish() {
    listeners_.finish();
    judge(answer_);
    return std::move(answer_);
  }

 private:
  bool translate_kafka(const load_request& request) {
    loader own{request};
    own.answer_ = answer_;
    own.environment(request.environment);
    own.flags(request.flags);
    auto made = kafka::translate(request, own.answer_);
    for (const auto& [path, text, from] : made.keys) {
      const auto index = find_key(path);
      LANCE_CHECK(index.has_value());
      // An overridden value may be out of range. A store is set anyway, so that its override drops
      // the inline PEM.
      if (own.answer_.origins[*index].from < source::kafka || path.starts_with("tls."))
        set(*index, text, from, true);
    }
    if (made.peer_secrets != store_secrets{})
      answer_.values.tls.secrets = made.peer_secrets;
    for (auto& each : made.listeners)
      if (const auto table = "listener." + each.name; answer_.listener_origins.contains(table))
        error(answer_.placed(table) + " is also in Kafka's listeners: remove one of the two");
      else
        answer_.values.listeners.push_back(std::move(each));
    answer_.listener_origins.merge(made.listener_origins);
    std::ranges::copy(made.settings.notices, std::back_inserter(answer_.notices));
    std::ranges::copy(made.settings.errors, std::back_inserter(answer_.errors));
    return made.settings.errors.empty();
  }

  static bool known_section(std::string_view name) {
    const auto all = sections();
    return std::any_of(all.begin(), all.end(),
                       [&](const section& section) { return section.name == name; });
  }

  void unknown_section(const std::string& section, const std::string& name, unsigned line) {
    const auto place = name + ':' + std::to_string(line) + ": ";
    if (section == "listener")
      return error(place + "write [listener.NAME] above the keys of each listener");
    if (known_section(section))
      return error(place + section + " is a section: write [" + section + "] and its keys below");
    std::string near{of_rust_server_ ? key_of_rust_server(section) : ""};
    if (near.empty() && !of_rust_server_)
      near = nearest_key({}, section); // a key without its section?
    if (near.empty() && !of_rust_server_)
      near = runtime::nearest(section, section_names());
    error(place + '[' + section + "] is not a section or key" + meant(near));
  }

  void listener_table(const std::string& name, const toml::node& node, const origin& from) {
    if (!node.is_table())
      return unknown_section("listener", from.name, from.line);
    if (auto* const listener = listeners_.open(name, from))
      for (const auto& [key, value] : *node.as_table()) // No key of a listener takes a number.
        listeners_.set(*listener, key.str(), raw_of(value).value_or(0.0),
                       {source::file, value.source().begin.line, from.name});
  }

  void file_key(const std::string& section, const std::string& name, const toml::node& node,
                const origin& from) {
    const auto path = section + '.' + name;
    const auto index = find_key(path);
    if (!index)
      return error(from.place() + ": " + path + " is not a key" +
                   meant(of_rust_server_ ? std::string{key_of_rust_server(path)}
                                         : nearest_key(section, name)));
    if (const auto raw = raw_of(node))
      return set(*index, *raw, from, false);
    config scratch; // a date, a table or a mixed list: no key takes that
    error(from.place() + ": " + path + ' ' + assign(keys()[*index], scratch, wrong_shape(*index)));
  }

  // A value that the key cannot take, to hear from it what it does take.
  static raw_value wrong_shape(std::size_t index) {
    return keys()[index].is == kind::boolean ? raw_value{std::int64_t{2}} : raw_value{true};
  }

  // A slip is an error; what merely begins alike may be another program's.
  bool misspelt(const std::string& name) {
    std::vector<std::string> names;
    for (const auto& key : keys())
      names.push_back(key.environment());
    const auto near = runtime::nearest(name, names);
    if (near.empty() || runtime::edit_distance(name, near) > 2)
      return false;
    error(name + ": there is no such key" + meant(near));
    return true;
  }

  void set(std::size_t index, raw_value value, const origin& from, bool from_text) {
    const auto& key = keys()[index];
    const auto place = from.place() + ": " + key.path() + ' ';
    auto* text = std::get_if<std::string>(&value);
    if (text != nullptr && key.is == kind::path) {
      auto reading = read_path(*text, around_);
      if (!reading.refusal.empty())
        return error(place + reading.refusal);
      if (!reading.notice.empty())
        answer_.notices.push_back(place + reading.notice);
      *text = std::move(reading.path);
    }
    if (text != nullptr && key.path() == "replication.mode" &&
        runtime::plain_value(*text) == "L3") {
      *text = "L2";
      answer_.notices.push_back(place + "= \"L3\" is read as \"L2\"");
    }
    if (key.section == "tls" && !same(key, answer_.values, config{}))
      drop_inline_pem(answer_.values.tls.secrets, key.name);
    const auto complaint = assign(key, answer_.values, value, from_text);
    if (!complaint.empty())
      return error(place + complaint);
    if (text != nullptr && key.keeps_quotes &&
        runtime::plain_value(*text) != runtime::trimmed(*text))
      answer_.notices.push_back(place + "has quotes around it, which are read as part of the name");
    answer_.origins[index] = from;
  }

  surroundings around_;
  bool of_rust_server_ = false; ///< the file is that server's
  loaded answer_;
  listener_reader listeners_{answer_, around_};
};

} // namespace

std::string origin::place() const {
  switch (from) {
  case source::preset:
    return "default";
  case source::file:
    return name + ':' + std::to_string(line);
  case source::host:
  case source::kafka:
  case source::environment:
  case source::flag:
    break;
  }
  return name;
}

std::string loaded::placed(const std::string& path) const {
  if (const auto index = find_key(path))
    return origins[*index].place() + ": " + path;
  auto found = listener_origins.find(path);
  if (found == listener_origins.end())
    found = listener_origins.find(path.substr(0, path.rfind('.')));
  return found == listener_origins.end() ? path : found->second.place() + ": " + path;
}

loaded load(const load_request& request) {
  loader loader{request};
  if (!request.file.empty()) {
    if (const auto text = runtime::read_saved_file(request.file, file_bytes_max))
      loader.file(*text, request.file);
    else
      loader.error(request.file + ": cannot be read: " +
                   text.error().substr(request.file.size() + 2)); // behind the path
  }
  auto result = loader.complete(request);
  if (const auto& path = result.values.node.data_dir; kafka::is_log_directory(path))
    result.errors.push_back(result.placed("node.data_dir") + " = " + in_quotes(path) +
                            " holds Kafka's data, which LANCE cannot read and has not changed: use "
                            "an empty directory or volume, and copy the topics with lnc mirror");
  return result;
}

loaded load_text(std::string_view toml, const std::string& name, const load_request& rest) {
  loader loader{rest};
  loader.file(toml, name);
  return loader.complete(rest);
}

std::vector<std::pair<std::string, std::string>> process_environment() {
  std::vector<std::pair<std::string, std::string>> variables;
  for (char** at = ::environ; at != nullptr && *at != nullptr; ++at) {
    const std::string line{*at};
    const auto equals = line.find('=');
    if (equals != std::string::npos)
      variables.emplace_back(line.substr(0, equals), line.substr(equals + 1));
  }
  return variables;
}

std::string process_host() {
  std::string name(HOST_NAME_MAX + 1, '\0');
  if (::gethostname(name.data(), name.size()) != 0)
    return {};
  name.resize(std::min(name.find('\0'), name.size()));
  return name;
}

} // namespace lance::config
