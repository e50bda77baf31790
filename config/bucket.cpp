#include "config/bucket.hpp"

#include <algorithm>
#include <array>
#include <cctype>

#include "runtime/http_url.hpp"

namespace lance::config {

namespace {

constexpr std::size_t bucket_name_bytes_max = 255;
/// A key of S3 has at most 1,024 bytes, and the keys below the prefix have less than 200.
constexpr std::size_t bucket_prefix_bytes_max = 512;

bool is_word_with(std::string_view text, std::string_view marks) {
  return !text.empty() && std::ranges::all_of(text, [marks](char each) {
    return std::isalnum(static_cast<unsigned char>(each)) != 0 ||
           marks.find(each) != std::string_view::npos;
  });
}

/// A row says which kinds of credentials read a key, and which cannot work without it.
struct credentials_key {
  std::string_view name;
  std::string remote_section::*member;
  std::string_view read_by;
  std::string_view needed_by;
};
constexpr std::array<credentials_key, 6> credentials_keys{{
    {"credentials_file", &remote_section::credentials_file, "file", "file"},
    {"profile", &remote_section::profile, "file", "file"},
    {"credentials_url", &remote_section::credentials_url, "container or instance",
     "container or instance"},
    {"sts_endpoint", &remote_section::sts_endpoint, "web_identity", "web_identity"},
    {"token_file", &remote_section::token_file, "web_identity or container", "web_identity"},
    {"role_arn", &remote_section::role_arn, "web_identity", ""},
}};
constexpr std::array<std::string_view, 5> credentials_words{"file", "environment", "web_identity",
                                                            "container", "instance"};

class remote_judge {
 public:
  explicit remote_judge(const remote_section& remote) : remote_(remote) {}

  std::vector<remote_flaw> run() && {
    const auto place = parse_bucket_url(remote_.url);
    if (!remote_.enabled()) {
      without_server("is set without remote.url: name the bucket, or remove this setting");
      if (remote_.copy_all)
        add("copy_all", "is set without remote.url: name the bucket, or remove this setting");
    } else if (!place) {
      add("url", "must be s3://BUCKET, s3://BUCKET/PREFIX or file:///PATH, where bucket and prefix "
                 "have letters, digits and - . _ =; the server belongs in remote.endpoint");
    } else if (!place->folder.empty()) {
      without_server("has no effect with a folder in remote.url: remove this setting");
    } else {
      server(place->bucket);
      credentials();
      encryption();
    }
    return std::move(flaws_);
  }

 private:
  void add(std::string_view key, std::string sentence) {
    flaws_.push_back({key, std::move(sentence)});
  }
  [[nodiscard]] bool is_set(const credentials_key& key) const {
    const auto& value = remote_.*key.member;
    return !value.empty() && value != remote_section{}.*key.member;
  }

  void without_server(const std::string& sentence) {
    if (!remote_.endpoint.empty())
      add("endpoint", sentence);
    if (!remote_.server_side_encryption.empty())
      add("server_side_encryption", sentence);
    if (!remote_.kms_key_id.empty())
      add("kms_key_id", sentence);
    for (const auto& key : credentials_keys)
      if (is_set(key))
        add(key.name, sentence);
  }

  /// Returns whether the address is well-formed.
  bool address(std::string_view key, const std::string& url, bool needs_tls) {
    if (!runtime::is_base_url(url)) {
      add(key, "must begin with https:// or http://, and have no user, password or query");
      return false;
    }
    if (needs_tls && url.starts_with("http://") && !remote_.allow_plaintext)
      add(key, "has no encryption: use https://, or set remote.allow_plaintext = true");
    return true;
  }

  void server(const std::string& bucket) {
    if (!is_word_with(remote_.region, "-_."))
      add("region", "must be a name such as us-east-1");
    if (remote_.endpoint.empty())
      return add("url", "needs remote.endpoint, the address of the S3 server, such as "
                        "https://s3.example.com:9000");
    if (!address("endpoint", remote_.endpoint, true))
      return;
    if (path_of_url(remote_.endpoint).size() > 1)
      add("endpoint", "must have no path: bucket and prefix belong in remote.url");
    if (remote_.path_style)
      return;
    const auto host = host_of_url(remote_.endpoint);
    if (host.starts_with('[') || host.find_first_not_of("0123456789.") == std::string_view::npos)
      add("path_style", "= false needs a DNS name in remote.endpoint: set it to true");
    else if (bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") != bucket.npos)
      add("path_style", "= false needs a bucket whose name is a DNS name: set it to true");
  }

  void encryption() {
    const auto& algorithm = remote_.server_side_encryption;
    if (!algorithm.empty() && algorithm != "AES256" && algorithm != "aws:kms")
      return add("server_side_encryption", "must be AES256, aws:kms or empty");
    if (remote_.kms_key_id.empty())
      return;
    if (algorithm != "aws:kms")
      add("kms_key_id", "needs remote.server_side_encryption = \"aws:kms\"");
    else if (!is_word_with(remote_.kms_key_id, "-_.:/"))
      add("kms_key_id",
          "must be the id, alias or ARN of a key, with letters, digits and - _ . : /");
  }

  void credentials() {
    const std::string kind{credentials_words[static_cast<std::size_t>(remote_.credentials)]};
    for (const auto& key : credentials_keys)
      if (key.needed_by.find(kind) != std::string_view::npos && (remote_.*key.member).empty())
        add("credentials", "= \"" + kind + "\" needs remote." + std::string{key.name} +
                               ": set it, or choose another of file, environment, web_identity, "
                               "container and instance");
      else if (key.read_by.find(kind) == std::string_view::npos && is_set(key))
        add(key.name, "has no effect with remote.credentials = \"" + kind +
                          "\": remove it, or choose " + std::string{key.read_by});
    if (!remote_.sts_endpoint.empty())
      address("sts_endpoint", remote_.sts_endpoint, true);
    // The metadata services of clouds speak only plain HTTP, within the machine.
    if (!remote_.credentials_url.empty() &&
        address("credentials_url", remote_.credentials_url, false) &&
        remote_.credentials == credentials_kind::instance &&
        path_of_url(remote_.credentials_url).size() > 1)
      add("credentials_url", "must have no path with remote.credentials = \"instance\"");
  }

  const remote_section& remote_;
  std::vector<remote_flaw> flaws_;
};

} // namespace

std::optional<bucket_place> parse_bucket_url(std::string_view url) {
  if (url.starts_with(folder_scheme)) {
    url.remove_prefix(folder_scheme.size());
    while (url.ends_with('/'))
      url.remove_suffix(1);
    if (!url.starts_with('/') || url.find('\0') != std::string_view::npos)
      return std::nullopt;
    return bucket_place{.folder = std::string{url}};
  }
  constexpr std::string_view scheme = "s3://";
  if (!url.starts_with(scheme))
    return std::nullopt;
  std::string path{url.substr(scheme.size())};
  if (!path.ends_with('/'))
    path += '/';
  // Clients and proxies remove empty names and dots from a path, which changes its signature.
  for (const auto* flaw : {"//", "/./", "/../"})
    if (('/' + path).find(flaw) != std::string::npos)
      return std::nullopt;
  const auto slash = path.find('/');
  if (!is_word_with(path, "-._=/") || slash > bucket_name_bytes_max ||
      path.size() - slash > bucket_prefix_bytes_max)
    return std::nullopt;
  return bucket_place{.bucket = path.substr(0, slash), .prefix = path.substr(slash + 1)};
}

std::string_view host_of_url(std::string_view url) noexcept {
  const auto rest = url.substr(url.find("//") + 2);
  return rest.substr(0, rest.starts_with('[') ? rest.find(']') + 1 : rest.find_first_of(":/"));
}

std::string_view path_of_url(std::string_view url) noexcept {
  return url.substr(std::min(url.find('/', url.find("//") + 2), url.size()));
}

std::vector<remote_flaw> flaws_of(const remote_section& remote) {
  return remote_judge{remote}.run();
}

} // namespace lance::config
