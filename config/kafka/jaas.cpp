#include "config/kafka/jaas.hpp"

#include "config/kafka/broker_settings.hpp"
#include "runtime/jaas_config.hpp"
#include "runtime/saved_text.hpp"

namespace lance::config {

namespace {

tl::expected<std::vector<plain_user>, std::string>
users_of_modules(const std::vector<runtime::jaas_config>& modules) {
  constexpr std::string_view prefix = "user_";
  std::map<std::string, std::string> passwords; // The first module that has a user decides.
  for (const auto& each : modules) {
    if (!each.login_module.starts_with("org.apache.kafka.common.security."))
      return tl::unexpected<std::string>{"has a login module that LANCE cannot run: use "
                                         "org.apache.kafka.common.security.plain.PlainLoginModule"};
    if (!each.login_module.ends_with(".PlainLoginModule"))
      continue;
    for (const auto& [option, password] : each.options)
      if (option.starts_with(prefix))
        passwords.emplace(option.substr(prefix.size()), password);
  }
  std::vector<plain_user> users;
  for (const auto& [name, password] : passwords) {
    users.push_back({name, password});
    if (auto fault = fault_of(users.back()))
      return tl::unexpected{*std::move(fault)};
  }
  return users;
}

} // namespace

std::optional<std::string> fault_of(const plain_user& user) {
  const auto& [name, password] = user;
  if (name.empty() || password.empty() || (name + password).find('\0') != std::string::npos)
    return "has a user whose name or password is empty or has a zero character";
  if (name == "ANONYMOUS" || name == "*")
    return "has the user " + name + ", whose name is reserved in ACLs: rename it";
  return std::nullopt;
}

tl::expected<std::vector<plain_user>, std::string> read_jaas_users(const std::string& path,
                                                                   std::string_view listener) {
  const auto text = runtime::read_saved_file(path);
  if (!text)
    return tl::unexpected{text.error()};
  const auto sections = runtime::parse_jaas_file(*text);
  if (!sections)
    return tl::unexpected{path + ':' + std::to_string(sections.error()) +
                          R"(: write each section once, as KafkaServer { MODULE required )"
                          R"(user_NAME="PASSWORD"; }; with both semicolons)"};
  auto found = sections->find(kafka::lower_case(listener) + ".KafkaServer");
  if (found == sections->end())
    found = sections->find("KafkaServer");
  if (found == sections->end())
    return tl::unexpected{path + " has no section KafkaServer: add it"};
  // Java would expand the reference. Taken literally, it would be a password that is easy to guess.
  for (const auto& each : found->second)
    for (const auto& [option, value] : each.options)
      if (option.starts_with("user_") && value.find('}', value.find("${")) != std::string::npos)
        return tl::unexpected{path + " has a password with ${...}: write the password itself"};
  return users_of_modules(found->second).map_error([&](const std::string& why) {
    return path + ' ' + why;
  });
}

tl::expected<std::vector<plain_user>, std::string> parse_jaas_users(std::string_view entry) {
  const auto parsed = runtime::parse_jaas_config(entry);
  if (!parsed)
    return tl::unexpected<std::string>{
        R"(must be MODULE required user_NAME="PASSWORD"; with the semicolon, )"
        "and with a backslash as the last character of each continued line"};
  return users_of_modules({*parsed});
}

} // namespace lance::config
