#include "config/issuer_tables.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <string_view>
#include <utility>

#include "runtime/http_url.hpp"
#include "runtime/nearest.hpp"

namespace lance::config {

namespace {

/// Each issuer has a thread that fetches its keys.
constexpr std::size_t issuers_max = 16;
constexpr std::size_t issuer_prefix_bytes_max = 32;
constexpr std::int64_t issuer_refresh_max_s = 86'400;

struct issuer_text_key {
  std::string_view name;
  std::string issuer_section::*member;
};

constexpr std::array issuer_text_keys{
    issuer_text_key{"url", &issuer_section::url},
    issuer_text_key{"prefix", &issuer_section::prefix},
    issuer_text_key{"audience_claim", &issuer_section::audience_claim},
    issuer_text_key{"bound_tokens", &issuer_section::bound_tokens},
    issuer_text_key{"groups_claim", &issuer_section::groups_claim},
    issuer_text_key{"groups_separator", &issuer_section::groups_separator},
    issuer_text_key{"missing_groups", &issuer_section::missing_groups},
    issuer_text_key{"jwks_url", &issuer_section::jwks_url},
    issuer_text_key{"jwks_file", &issuer_section::jwks_file},
    issuer_text_key{"jwks_token_file", &issuer_section::jwks_token_file},
    issuer_text_key{"ca", &issuer_section::ca},
    issuer_text_key{"client_id", &issuer_section::client_id},
    issuer_text_key{"public_client_secret", &issuer_section::public_client_secret},
    issuer_text_key{"device_client_id", &issuer_section::device_client_id},
    issuer_text_key{"public_device_client_secret", &issuer_section::public_device_client_secret},
    issuer_text_key{"title", &issuer_section::title},
    issuer_text_key{"scopes", &issuer_section::scopes},
};

/// Such a key takes one text or a list of texts.
struct issuer_list_key {
  std::string_view name;
  std::vector<std::string> issuer_section::*member;
};

constexpr std::array issuer_list_keys{
    issuer_list_key{"audience", &issuer_section::audience},
    issuer_list_key{"user_claim", &issuer_section::user_claim},
    issuer_list_key{"token_types", &issuer_section::token_types},
    issuer_list_key{"users_without_groups", &issuer_section::users_without_groups},
};

bool is_issuer_prefix(std::string_view prefix) {
  if (prefix.size() < 2 || prefix.size() > issuer_prefix_bytes_max || !prefix.ends_with(':'))
    return false;
  prefix.remove_suffix(1);
  return prefix != "token" && prefix != "cert" && prefix != "group" &&
         prefix.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-") ==
             std::string_view::npos;
}

class issuer_reader {
 public:
  issuer_reader(const toml::table& table, const std::string& file, loaded& to)
      : table_(table), file_(file), to_(to) {}

  issuer_section read() {
    for (const auto& [name, value] : table_)
      read_key(name.str(), value);
    check_presence();
    check_addresses();
    check_names();
    check_groups();
    check_clients();
    if (issuer_.bound_tokens != "accept" && issuer_.bound_tokens != "refuse")
      reject("bound_tokens", R"(must be "accept" or "refuse")");
    return std::move(issuer_);
  }

 private:
  [[nodiscard]] std::string about(std::string_view key, std::string_view text) const {
    const toml::node* node = table_.get(key);
    const auto line = (node != nullptr ? node->source() : table_.source()).begin.line;
    return file_ + ':' + std::to_string(line) + ": auth.issuer." + std::string{key} + ' ' +
           std::string{text};
  }
  void reject(std::string_view key, std::string_view why) { to_.errors.push_back(about(key, why)); }

  void read_key(std::string_view name, const toml::node& value) {
    if (name == "require")
      return read_require(value);
    if (const auto list = std::ranges::find(issuer_list_keys, name, &issuer_list_key::name);
        list != issuer_list_keys.end())
      return read_list(*list, value);
    if (name == "client_secret")
      return reject(name, "is not a key, because browsers and lnc get the secret without a login: "
                          "if the client has no rights of its own, write public_client_secret");
    if (name == "parameters")
      return read_parameters(value);
    if (name == "refresh_s") {
      const auto seconds = value.value_exact<std::int64_t>().value_or(0);
      if (seconds < 1 || seconds > issuer_refresh_max_s)
        return reject(name, "must be a number of seconds from 1 to 86400");
      issuer_.refresh_s = static_cast<std::uint64_t>(seconds);
      return;
    }
    const auto key = std::ranges::find(issuer_text_keys, name, &issuer_text_key::name);
    if (key == issuer_text_keys.end())
      return reject_unknown(name);
    if (const auto* text = value.as_string())
      issuer_.*(key->member) = text->get();
    else
      reject(name, "must be a text in quotes");
  }

  void reject_unknown(std::string_view name) {
    std::vector<std::string> names{"require", "parameters", "refresh_s"};
    for (const auto& each : issuer_text_keys)
      names.emplace_back(each.name);
    for (const auto& each : issuer_list_keys)
      names.emplace_back(each.name);
    const auto near = runtime::nearest(name, names);
    reject(name, near.empty() ? "is not a key; write the keys of [auth] above [[auth.issuer]]"
                              : "is not a key; did you mean " + near + '?');
  }

  void read_require(const toml::node& value) {
    constexpr std::string_view rule =
        R"(must give each claim a pattern or a list of patterns: { sub = "shop-*", "org.id" = ["a", "b"] })";
    if (!value.is_table())
      return reject("require", rule);
    for (const auto& [claim, given] : *value.as_table()) {
      auto& patterns = issuer_.require[std::string{claim.str()}];
      const auto* list = given.as_array();
      if (const auto* text = given.as_string())
        patterns.push_back(text->get());
      else if (list != nullptr && list->is_homogeneous(toml::node_type::string))
        for (const auto& each : *list)
          patterns.push_back(each.as_string()->get());
      if (patterns.empty())
        return reject("require", rule);
    }
  }

  void read_list(const issuer_list_key& key, const toml::node& value) {
    auto& texts = issuer_.*(key.member);
    texts.clear();
    if (const auto* list = value.as_array())
      for (const auto& each : *list)
        texts.push_back(each.value_exact<std::string>().value_or(""));
    else
      texts.push_back(value.value_exact<std::string>().value_or(""));
    if (std::ranges::contains(texts, std::string{}))
      reject(key.name, R"(must be a text that is not empty, or a list of such texts: ["a", "b"])");
  }

  void check_clients() {
    if (issuer_.client_id.empty() &&
        !(issuer_.public_client_secret.empty() && issuer_.device_client_id.empty()))
      reject("client_id", "is missing, and single sign-on needs it");
    if (issuer_.device_client_id.empty() && !issuer_.public_device_client_secret.empty())
      reject("device_client_id", "is missing: set it, or remove public_device_client_secret");
  }

  void check_groups() {
    const auto& missing = issuer_.missing_groups;
    if (!missing.empty() && missing != "deny" && missing != "empty")
      reject("missing_groups",
             R"(must be "deny", or "empty" if the issuer omits only empty lists)");
    if (issuer_.groups_claim.empty() && !(missing.empty() && issuer_.groups_separator.empty() &&
                                          issuer_.users_without_groups.empty()))
      reject("groups_claim",
             "is missing, so the other keys about groups have no effect: set it, or remove them");
    for (const auto& each : issuer_.users_without_groups)
      if (each.starts_with("User:") ||
          (!issuer_.prefix.empty() && each.starts_with(issuer_.prefix)))
        reject("users_without_groups",
               "takes names as the token has them, without User: or the prefix");
  }

  void read_parameters(const toml::node& value) {
    constexpr std::string_view rule = R"(must be a table of texts: { audience = "lance" })";
    if (!value.is_table())
      return reject("parameters", rule);
    for (const auto& [name, given] : *value.as_table()) {
      if (!given.is_string())
        return reject("parameters", rule);
      issuer_.parameters[std::string{name.str()}] = given.as_string()->get();
    }
  }

  void check_presence() {
    if (issuer_.audience.empty())
      reject("audience", "is missing: name the audience for which the issuer makes this cluster's "
                         "tokens, such as \"lance\"");
    if (!table_.contains("prefix"))
      reject("prefix", "is missing: write a word and a colon, such as \"sso:\"; with \"\" the "
                       "issuer's users are the local users of the same names");
    if (!table_.contains("require"))
      reject("require", "is missing: write patterns that claims must match, such as "
                        "{ sub = \"shop-*\" }; {} admits every token for the audience");
    if (issuer_.user_claim.empty())
      reject("user_claim", "must name a claim");
    if (issuer_.audience_claim.empty())
      reject("audience_claim", "must name a claim");
  }

  void check_addresses() {
    const auto& url = issuer_.url;
    const auto& jwks_url = issuer_.jwks_url;
    const bool has_key_source = !jwks_url.empty() || !issuer_.jwks_file.empty();
    // The claim iss may be any text. The node calls it only for discovery.
    const bool discovers = !has_key_source || !issuer_.client_id.empty();
    if (url.empty() || (discovers && !runtime::is_base_url(url)))
      reject("url", "must be the claim iss of the tokens, such as "
                    "\"https://sso.example.com/realms/shop\"");
    if (!jwks_url.empty() && !runtime::is_base_url(jwks_url.substr(0, jwks_url.find('?'))))
      reject("jwks_url", "must begin with https:// or http://, and have no user or password");
    if (!jwks_url.empty() && !issuer_.jwks_file.empty())
      reject("jwks_file", "and jwks_url are both set: remove one of them");
    if ((has_key_source ? jwks_url : url).starts_with("http://"))
      to_.notices.push_back(about(has_key_source ? "jwks_url" : "url",
                                  "has no TLS, so any machine on the way can forge logins"));
  }

  void check_names() {
    if (!issuer_.prefix.empty() && !is_issuer_prefix(issuer_.prefix))
      reject("prefix", "must be a word of up to 31 small letters, digits, _ or -, and a colon, "
                       "such as \"sso:\", but not token:, cert: or group:");
    for (const auto& other : to_.values.auth.issuers) {
      if (other.url == issuer_.url)
        reject("url", "is that of another issuer: write one table for each issuer");
      if (other.prefix == issuer_.prefix)
        reject("prefix", "is that of another issuer, whose users would share their rights: give "
                         "each issuer its own");
    }
  }

  const toml::table& table_;
  const std::string& file_;
  loaded& to_;
  issuer_section issuer_;
};

} // namespace

void read_issuers(const toml::node& tables, const std::string& file, loaded& to) {
  const auto* list = tables.as_array();
  if (list == nullptr || list->size() > issuers_max ||
      !(list->empty() || list->is_array_of_tables())) {
    to.errors.push_back(file + ':' + std::to_string(tables.source().begin.line) +
                        ": auth.issuer is a list of up to 16 tables: write [[auth.issuer]] above "
                        "the keys of each issuer");
    return;
  }
  for (const auto& each : *list) {
    auto issuer = issuer_reader{*each.as_table(), file, to}.read();
    to.values.auth.issuers.push_back(std::move(issuer));
  }
}

std::string issuer_toml(const issuer_section& issuer) {
  const auto in_quotes = [](const std::string& text) {
    const toml::value<std::string> value{text};
    std::ostringstream out;
    out << toml::toml_formatter{value, toml::format_flags::allow_unicode_strings};
    return out.str();
  };
  const auto add = [](std::string& list, const std::string& item) {
    list += (list.empty() ? "" : ", ") + item;
  };
  std::string text = "[[auth.issuer]]\n";
  for (const auto& key : issuer_text_keys)
    text += std::string{key.name} + " = " + in_quotes(issuer.*(key.member)) + '\n';
  std::string claims;
  for (const auto& [claim, patterns] : issuer.require) {
    std::string list;
    for (const auto& each : patterns)
      add(list, in_quotes(each));
    add(claims, in_quotes(claim) + " = [" + list + ']');
  }
  for (const auto& key : issuer_list_keys) {
    const auto& texts = issuer.*(key.member);
    std::string list;
    for (const auto& each : texts)
      add(list, in_quotes(each));
    text += std::string{key.name} + " = " + (texts.size() == 1 ? list : '[' + list + ']') + '\n';
  }
  std::string parameters;
  for (const auto& [name, value] : issuer.parameters)
    add(parameters, in_quotes(name) + " = " + in_quotes(value));
  return text + "refresh_s = " + std::to_string(issuer.refresh_s) + "\nrequire = {" + claims +
         "}\nparameters = {" + parameters + "}\n";
}

} // namespace lance::config
