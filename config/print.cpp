#include "config/print.hpp"

#include "config/keys.hpp"
#include "config/listener_tables.hpp"
#include "config/values.hpp"

namespace lance::config {

namespace {

// Calls `section` and `key` in the order of the file.
template <class Section, class Key>
void walk(Section&& on_section, Key&& on_key) {
  for (const auto& section : sections()) {
    on_section(section);
    for (std::size_t i = 0; i < keys().size(); ++i)
      if (keys()[i].section == section.name)
        on_key(keys()[i], i);
  }
}

} // namespace

std::string gen_config() {
  const config presets;
  std::string text = "# Every key of LANCE with its default. A value here is overridden by the "
                     "environment\n# (LANCE_<SECTION>_<KEY>), and that by flags. Sizes take units "
                     "(\"10 GB\", \"64MiB\"), and so do durations (\"250ms\", \"1h30m\", "
                     "\"7d\").\n";
  walk(
      [&](const section& section) {
        text += "\n# " + std::string{section.comment} + "\n[" + std::string{section.name} + "]\n";
      },
      [&](const key& key, std::size_t) {
        const auto unit = readable(key, presets);
        text += explained(key);
        if (!key.depends.empty()) { // a value here would be the operator's word
          text += "# " + std::string{key.depends} + "\n# " + std::string{key.name} + " = \"" +
                  std::string{words_of(key).back()} + "\"\n";
          return;
        }
        text += std::string{key.name} + " = " + to_toml(key, presets) +
                (unit.empty() ? "" : " # " + unit) + '\n';
      });
  return text + example_listener_toml();
}

std::string print_config(const loaded& loaded) {
  std::string text;
  walk(
      [&](const section& section) {
        text += (text.empty() ? "[" : "\n[") + std::string{section.name} + "]\n";
        if (section.name == "tls")
          text += unprinted_secrets(loaded.values.tls.secrets);
      },
      [&](const key& key, std::size_t index) {
        const auto unit = readable(key, loaded.values);
        text += std::string{key.name} + " = " + to_toml(key, loaded.values) + "  # " +
                (unit.empty() ? "" : unit + ", ") + loaded.origins[index].place() + '\n';
      });
  for (const auto& each : loaded.values.auth.issuers)
    text += '\n' + issuer_toml(each);
  return text + listeners_toml(loaded);
}

} // namespace lance::config
