#include "cluster/security/credentials.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>

#include "cluster/entries/words.hpp"
#include "runtime/saved_text.hpp"
#include "wire/identity.hpp"

namespace lance::cluster {

namespace {

constexpr std::string_view tokens_first_line = "# lance tokens 1";
constexpr std::string_view tokens_of_any_version = "# lance tokens ";
constexpr std::string_view scram_mark = "#scram:";

bool to_number(std::string_view text, std::uint64_t& number) noexcept {
  const auto [end, fault] = std::from_chars(text.data(), text.data() + text.size(), number);
  return fault == std::errc{} && end == text.data() + text.size();
}

// The keys in the file, by the hash of their token.
result<std::map<runtime::secret_hash, runtime::scram_keys>> read_keys(std::string_view text,
                                                                      std::size_t& line) {
  std::map<runtime::secret_hash, runtime::scram_keys> all;
  const auto read = each_whole_line(text, line, [&](std::string_view rest) -> result<> {
    const auto mark = next_word(rest);
    if (!mark.starts_with(scram_mark))
      return {};
    const auto keys = runtime::scram_keys_from(mark.substr(scram_mark.size()));
    const auto hash = runtime::hash_from_hex(next_word(rest));
    if (!keys || !hash || !ends_here(rest))
      return fail(errc::bad_format);
    all.emplace(*hash, *keys);
    return {};
  });
  if (!read)
    return tl::unexpected{read.error()};
  return all;
}

} // namespace

bool valid_token_name(std::string_view name) noexcept {
  return !name.empty() && name.size() <= token_name_bytes_max &&
         std::all_of(name.begin(), name.end(), [](char c) {
           return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
                  c == '-' || c == '_' || c == '.';
         });
}

bool valid_user_name(std::string_view name) noexcept {
  return name.size() <= user_name_bytes_max && wire::is_readable_name(name) &&
         name.find_first_of(":=") == std::string_view::npos;
}

std::optional<runtime::scram_password> token_row::password(runtime::scram_hash with) const {
  if (scram)
    return password_of(*scram, with);
  const auto found = std::ranges::find(passwords, with, &runtime::scram_password::hash);
  return found == passwords.end() ? std::nullopt : std::optional{*found};
}

result<credentials> credentials::parse(std::string_view text, std::size_t& line) {
  credentials made;
  line = 1;
  if (!runtime::why_no_text(text).empty())
    return fail(errc::bad_format);
  const auto read =
      each_line(text, tokens_of_any_version, line, [&](auto name, auto rest) -> result<> {
        token_row row;
        row.name = name;
        const auto hash = runtime::hash_from_hex(next_word(rest));
        if (!hash || !to_number(next_word(rest), row.created_s) ||
            !to_number(next_word(rest), row.expires_s))
          return fail(errc::bad_format);
        if (!ends_here(rest))
          return fail(errc::bad_format);
        row.hash = *hash;
        const auto added = made.add(std::move(row));
        return added || added.error().code == errc::throttled ? added : fail(errc::bad_format);
      });
  if (!read)
    return tl::unexpected{read.error()};
  const auto keys = read_keys(text, line);
  if (!keys)
    return tl::unexpected{keys.error()};
  for (auto& row : made.rows_)
    if (const auto found = keys->find(row.hash); found != keys->end())
      row.scram = found->second;
  return made;
}

std::string credentials::text() const {
  std::string made{tokens_first_line};
  made += '\n';
  for (const auto& row : rows_) {
    const auto hash = runtime::to_hex(row.hash);
    made += row.name + ' ' + hash + ' ' + std::to_string(row.created_s) + ' ' +
            std::to_string(row.expires_s) + '\n';
    if (row.scram)
      made += std::string{scram_mark} + to_text(*row.scram) + ' ' + hash + '\n';
  }
  return made;
}

result<> credentials::add(token_row row) {
  if (row.passwords.empty() ? !valid_token_name(row.name) : !valid_user_name(row.name))
    return fail(errc::invalid_name);
  if (places_.contains(row.name))
    return fail(errc::topic_exists);
  if (rows_.size() >= tokens_max)
    return fail(errc::throttled);
  places_.emplace(row.name, rows_.size());
  rows_.push_back(std::move(row));
  return {};
}

bool has_keys_of(const runtime::secret_hash& token, std::string_view line) {
  std::size_t number = 0;
  const auto keys = read_keys(line, number);
  return keys && keys->contains(token);
}

const token_row* credentials::find(std::string_view name) const noexcept {
  const auto found = places_.find(name);
  return found == places_.end() ? nullptr : &rows_[found->second];
}

std::string why_no_tokens(std::string_view text, errc refusal) {
  if (const auto why = runtime::why_no_text(text); !why.empty())
    return std::string{why};
  switch (refusal) {
  case errc::unsupported:
    return "it was written by a newer version: use that version";
  case errc::throttled:
    return "the maximum is 10,000 tokens";
  default:
    return "this is not a token (name, hash, created, expires), or its name exists twice: change "
           "this file only with lnc token create and lnc token revoke";
  }
}

bool credentials::remove(std::string_view name) {
  const auto found = places_.find(name);
  if (found == places_.end())
    return false;
  const auto removed = found->second;
  places_.erase(found);
  rows_.erase(rows_.begin() + static_cast<std::ptrdiff_t>(removed));
  for (auto& each : places_)
    if (each.second > removed)
      --each.second;
  return true;
}

token_verdict credentials::judge(byte_view token, std::uint64_t now_s, std::string& name) const {
  const auto hash = runtime::hash_secret(token);
  const token_row* found = nullptr;
  for (const auto& row : rows_)
    if (runtime::same_secret(hash, row.hash) && row.passwords.empty())
      found = &row;
  if (found == nullptr)
    return token_verdict::unknown;
  name = found->name;
  return found->expired(now_s) ? token_verdict::expired : token_verdict::known;
}

} // namespace lance::cluster
