#include "client/schemas/registry.hpp"

#include "client/schemas/bounds.hpp"
#include "runtime/saved_text.hpp"

namespace lance::client::schemas {

namespace {

constexpr std::size_t cached_schemas_max = 4096;
constexpr std::size_t cached_bytes_max = 32 * MiB;
constexpr std::size_t downloads_max = 8;
/// Binary keys and values can look like any number of schema ids.
constexpr std::size_t wrong_guesses_max = 20;
constexpr std::chrono::seconds download_time_max{60};
constexpr std::chrono::seconds registry_retry{1};
constexpr std::chrono::seconds schema_retry{30};

outcome<std::string> read_registry_password(const std::string& path) {
  if (path.empty())
    return std::string{};
  constexpr std::size_t password_bytes_max = 4095;
  const auto text = runtime::read_saved_file(path);
  if (!text)
    return refuse(errc::bad_config, "the password file cannot be read: " + text.error());
  const auto line =
      runtime::trimmed(std::string_view{*text}.substr(0, text->find_first_of("\r\n")));
  if (line.empty() || line.size() > password_bytes_max)
    return refuse(errc::bad_config,
                  "the first line of " + path + " must be a password of 1 to 4,095 bytes");
  return std::string{line};
}

tl::unexpected<failure> registry_is_slow(std::string sentence) {
  return tl::unexpected{failure{errc::timed_out, true, {}, {}, std::move(sentence)}};
}

} // namespace

registry::registry(registry_options options)
    : options_(std::move(options)), http_(runtime::http_client::start()) {}

registry::registry(registry_options options, std::unique_ptr<runtime::http_client> http)
    : options_(std::move(options)), http_(std::move(http)) {}

found_schema registry::find(const schema_name& name, deadline until, id_guess guess) {
  if (!http_)
    return refuse(errc::bad_config, http_.error());
  std::unique_lock lock{mutex_};
  auto known = by_name_.find(name);
  const bool guessed = guess != id_guess::none;
  const bool may_request = !guessed || may_guess(name.subject);
  if (known == by_name_.end()) {
    if (!may_request)
      return refuse(errc::bad_format, "the registry was not asked, because it has just rejected "
                                      "the ids of many other records");
    if (loading_ >= downloads_max)
      return registry_is_slow("the registry has not answered for other schemas yet");
    entries_.push_front(
        std::make_shared<entry>(entry{.name = name, .retry_at = deadline::at_ns(0)}));
    known = by_name_.emplace(name, entries_.begin()).first;
  }
  entries_.splice(entries_.begin(), entries_, known->second);
  const auto target = entries_.front();
  if (may_request && !target->loading && loading_ < downloads_max && target->retry_at.passed()) {
    target->loading = true;
    target->guessed = guessed;
    ++loading_;
    // The callers have the previous failure at once while the download is repeated.
    target->waited_until = target->found ? deadline::at_ns(0) : deadline::after(options_.patience);
    lock.unlock();
    begin(target);
    lock.lock();
  }
  until = deadline::earlier(until, target->waited_until);
  while (target->loading && !until.passed())
    finished_.wait_for(lock, until.left());
  if (!target->found)
    return registry_is_slow("the registry has not answered yet");
  const auto& found = *target->found;
  // A registry with permissions may forbid an id that does not exist.
  if (guess == id_guess::in_key && !found && found.error().code == errc::not_authorized)
    return refuse(errc::bad_format, found.error().sentence);
  return found;
}

bool registry::may_guess(const std::string& subject) {
  if (guess_period_end_.passed()) {
    guess_period_end_ = deadline::after(options_.guess_period);
    wrong_guesses_.clear();
  }
  const auto found = wrong_guesses_.find(subject);
  return found == wrong_guesses_.end() || found->second < wrong_guesses_max;
}

void registry::begin(const std::shared_ptr<entry>& target) {
  auto password = read_registry_password(options_.password_file);
  if (!password)
    return finish(*target, tl::unexpected{password.error()});
  auto download = schema_download::begin(options_.url, target->name);
  if (!download)
    return finish(*target, tl::unexpected{download.error()});
  request(
      std::make_shared<attempt>(attempt{**http_, target, *std::move(download), *std::move(password),
                                        deadline::after(download_time_max)}));
}

void registry::request(const std::shared_ptr<attempt>& current) {
  if (current->until.passed())
    return finish(*current->target,
                  registry_is_slow("the registry needs more than a minute for the schema"));
  current->http.get(
      {.url = current->download.url(),
       .headers = {current->target->name.is_apicurio()
                       ? "Accept: */*"
                       : "Accept: application/vnd.schemaregistry.v1+json, application/json"},
       .user = options_.user,
       .password = current->password,
       .ca_file = options_.ca_file,
       .body_bytes_max = schema_download::answer_bytes_max},
      [this, current](const tl::expected<runtime::http_result, runtime::http_failure>& answer) {
        if (!answer) {
          const auto& [code, sentence] = answer.error();
          return finish(*current->target,
                        refuse(code == errc::too_large ? errc::bad_format : code,
                               "the request to the registry failed: " + excerpt(sentence)));
        }
        if (auto found = current->download.take(answer->status, answer->body))
          return finish(*current->target, *std::move(found));
        request(current);
      });
}

void registry::finish(entry& target, found_schema found) {
  const std::lock_guard lock{mutex_};
  if (found) {
    target.bytes = found->parsed->memory_bytes();
    target.retry_at = deadline::never();
    bytes_ += target.bytes;
  } else {
    const auto code = found.error().code;
    target.retry_at = deadline::after(code == errc::bad_format ? schema_retry : registry_retry);
    if (target.guessed && (code == errc::bad_format || code == errc::not_authorized))
      ++wrong_guesses_[target.name.subject];
  }
  target.found = std::move(found);
  evict();
  target.loading = false;
  --loading_;
  finished_.notify_all();
}

void registry::evict() {
  for (auto at = entries_.end(); at != entries_.begin() && (entries_.size() > cached_schemas_max ||
                                                            bytes_ > cached_bytes_max);) {
    const auto& oldest = **--at;
    if (oldest.loading)
      continue;
    bytes_ -= oldest.bytes;
    by_name_.erase(oldest.name);
    at = entries_.erase(at);
  }
}

} // namespace lance::client::schemas
