#include "actors/remote/s3_responses.hpp"

#include <algorithm>
#include <charconv>
#include <ctime>
#include <functional>
#include <utility>

#include <expat.h>

#include "runtime/saved_text.hpp"
#include "runtime/shared_library.hpp"

namespace lance::actors::remote {

namespace {

struct expat_library {
  decltype(&XML_ParserCreate) create = nullptr;
  decltype(&XML_SetUserData) set_user_data = nullptr;
  decltype(&XML_SetElementHandler) set_element_handler = nullptr;
  decltype(&XML_SetCharacterDataHandler) set_text_handler = nullptr;
  decltype(&XML_SetStartDoctypeDeclHandler) set_doctype_handler = nullptr;
  decltype(&XML_Parse) parse = nullptr;
  decltype(&XML_StopParser) stop = nullptr;
  decltype(&XML_ParserFree) release = nullptr;
  std::string flaw{};
};

const expat_library& loaded_expat() {
  static const auto loaded = [] {
    runtime::shared_library library{"libexpat.so.1"};
    expat_library expat;
    library.find(expat.create, "XML_ParserCreate");
    library.find(expat.set_user_data, "XML_SetUserData");
    library.find(expat.set_element_handler, "XML_SetElementHandler");
    library.find(expat.set_text_handler, "XML_SetCharacterDataHandler");
    library.find(expat.set_doctype_handler, "XML_SetStartDoctypeDeclHandler");
    library.find(expat.parse, "XML_Parse");
    library.find(expat.stop, "XML_StopParser");
    library.find(expat.release, "XML_ParserFree");
    expat.flaw = library.flaw();
    return expat;
  }();
  return loaded;
}

/// The walk calls a visitor at the end of each element, with a path such as `/Error/Code` and with
/// the text after the element's last child.
class xml_walk {
 public:
  using visitor = std::function<void(std::string_view path, std::string& text)>;

  /// Returns whether the whole document is well-formed and within the bounds.
  static bool run(std::string_view xml, const visitor& visit) {
    const auto& expat = loaded_expat();
    if (!expat.flaw.empty() || xml.size() > s3_xml_bytes_max)
      return false;
    xml = runtime::trimmed(xml); // A slow server keeps its connection alive with blanks.
    xml_walk walk{expat.create(nullptr), visit};
    if (walk.parser_ == nullptr)
      return false;
    expat.set_user_data(walk.parser_, &walk);
    expat.set_element_handler(walk.parser_, &begin_element, &end_element);
    expat.set_text_handler(walk.parser_, &add_text);
    // Without a document type there are no entities that could expand.
    expat.set_doctype_handler(walk.parser_, [](void* self, const char*, const char*, const char*,
                                               int) { static_cast<xml_walk*>(self)->refuse(); });
    const auto status = expat.parse(walk.parser_, xml.data(), static_cast<int>(xml.size()), 1);
    expat.release(walk.parser_);
    return status == XML_STATUS_OK && !walk.refused_;
  }

 private:
  static constexpr std::size_t path_bytes_max = 256;
  static constexpr std::size_t text_bytes_max = 64 * KiB;

  xml_walk(XML_Parser parser, const visitor& visit) : parser_(parser), visit_(visit) {}

  // Expat may call further handlers after this.
  void refuse() {
    if (!std::exchange(refused_, true))
      loaded_expat().stop(parser_, XML_FALSE);
  }
  static void begin_element(void* self, const char* name, const char**) {
    auto& walk = *static_cast<xml_walk*>(self);
    walk.path_.append("/").append(name);
    walk.text_.clear();
    if (walk.path_.size() > path_bytes_max)
      walk.refuse();
  }
  static void add_text(void* self, const char* text, int size) {
    auto& walk = *static_cast<xml_walk*>(self);
    walk.text_.append(text, static_cast<std::size_t>(size));
    if (walk.text_.size() > text_bytes_max)
      walk.refuse();
  }
  static void end_element(void* self, const char*) {
    auto& walk = *static_cast<xml_walk*>(self);
    if (walk.refused_)
      return;
    walk.visit_(walk.path_, walk.text_);
    walk.path_.resize(walk.path_.rfind('/'));
    walk.text_.clear();
  }

  XML_Parser parser_;
  const visitor& visit_;
  std::string path_;
  std::string text_;
  bool refused_ = false;
};

std::string decoded_listing_key(std::string_view text) {
  std::string key;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto digits = text.substr(at + 1, 2);
    const auto* const end = digits.data() + digits.size();
    unsigned char code = 0;
    if (text[at] == '%' && digits.size() == 2 &&
        std::from_chars(digits.data(), end, code, 16).ptr == end) {
      key += static_cast<char>(code);
      at += 2;
    } else {
      key += text[at] == '+' ? ' ' : text[at];
    }
  }
  return key;
}

/// A listing before validation.
struct raw_listing {
  cluster::remote::store_response page;
  std::string truncated;
  bool encoded = false;
  bool sizes_complete = true;
  std::size_t entries = 0;
  cluster::remote::listed_object object;
  std::optional<std::uint64_t> size;

  void take(std::string_view path, std::string& text) {
    constexpr std::string_view root = "/ListBucketResult/";
    if (!path.starts_with(root) || entries > cluster::remote::page_entries_max)
      return;
    path.remove_prefix(root.size());
    if (path == "Contents/Key") {
      object.key = std::move(text);
    } else if (path == "Contents/Size") {
      size = decimal_in(text);
    } else if (path == "Contents/LastModified") {
      const auto seconds = std::max<std::int64_t>(seconds_of_iso_time(text).value_or(0), 0);
      object.modified_ms = static_cast<std::uint64_t>(seconds) * 1000;
    } else if (path == "Contents") {
      sizes_complete = sizes_complete && size.has_value();
      object.size = std::exchange(size, std::nullopt).value_or(0);
      page.objects.push_back(std::exchange(object, {}));
      ++entries;
    } else if (path == "CommonPrefixes/Prefix") {
      page.folders.push_back(std::move(text));
      ++entries;
    } else if (path == "IsTruncated") {
      truncated = std::move(text);
    } else if (path == "NextContinuationToken") {
      page.next_page = std::move(text);
    } else if (path == "EncodingType") {
      encoded = text == "url";
    }
  }
};

} // namespace

std::string why_no_expat() {
  const auto& flaw = loaded_expat().flaw;
  return flaw.empty() ? flaw
                      : "expat cannot be loaded (" + flaw +
                            "): install it, on Debian with apt install libexpat1";
}

tl::expected<cluster::remote::store_response, std::string>
parse_listing(std::string_view xml, std::string_view bucket_prefix,
              const cluster::remote::list_query& query) {
  const auto wrong = [](const char* what) { return tl::unexpected{std::string{what}}; };
  raw_listing raw;
  if (!xml_walk::run(xml, [&](std::string_view path, std::string& text) { raw.take(path, text); }))
    return wrong("is not well-formed XML");
  if (raw.entries > cluster::remote::page_entries_max)
    return wrong("has more than 1,000 entries");
  // A listing that is wrongly taken for complete would hide objects from a restore.
  if ((raw.truncated != "true" && raw.truncated != "false") || !raw.sizes_complete)
    return wrong("is not a complete ListBucketResult");
  auto& page = raw.page;
  if (raw.truncated == "false")
    page.next_page.clear();
  else if (page.next_page.empty() || page.next_page == query.page)
    return wrong("is truncated, and names no next page");
  const auto prefix = std::string{bucket_prefix} + query.prefix;
  const auto make_relative = [&](std::string& key) {
    if (raw.encoded)
      key = decoded_listing_key(key);
    const bool inside = key.starts_with(prefix);
    key.erase(0, bucket_prefix.size());
    return inside;
  };
  for (auto& each : page.objects)
    if (!make_relative(each.key) || (!query.after.empty() && each.key <= query.after))
      return wrong("has a key that was not asked for");
  for (auto& each : page.folders)
    if (!make_relative(each) || !query.folders)
      return wrong("has a folder that was not asked for");
  // Consoles of stores make empty objects that stand for folders.
  std::erase_if(page.objects, [](const cluster::remote::listed_object& each) {
    return each.size == 0 && (each.key.empty() || each.key.ends_with('/'));
  });
  // Servers differ in whether they repeat the folder in which `after` lies.
  std::erase_if(page.folders, [&](const std::string& each) { return each <= query.after; });
  std::ranges::sort(page.objects, {}, &cluster::remote::listed_object::key);
  std::ranges::sort(page.folders);
  return std::move(page);
}

s3_error parse_s3_error(std::string_view xml) {
  s3_error found;
  const bool whole = xml_walk::run(xml, [&](std::string_view path, std::string& text) {
    if (path.ends_with("/Error/Code"))
      found.code = std::move(text);
    else if (path.ends_with("/Error/Message"))
      found.message = std::move(text);
    else if (path == "/Error/Region")
      found.region = std::move(text);
    else if (path == "/Error/Endpoint")
      found.endpoint = std::move(text);
  });
  return whole ? found : s3_error{};
}

issued_keys parse_assumed_role(std::string_view xml) {
  issued_keys found;
  const bool whole = xml_walk::run(xml, [&](std::string_view path, std::string& text) {
    if (path.ends_with("/Credentials/AccessKeyId"))
      found.keys.id = runtime::trimmed(text);
    else if (path.ends_with("/Credentials/SecretAccessKey"))
      found.keys.secret = runtime::trimmed(text);
    else if (path.ends_with("/Credentials/SessionToken"))
      found.keys.token = runtime::trimmed(text);
    else if (path.ends_with("/Credentials/Expiration"))
      found.expiration = runtime::trimmed(text);
  });
  return whole ? found : issued_keys{};
}

std::optional<std::int64_t> seconds_of_iso_time(std::string_view text) {
  const std::string terminated{text};
  std::tm parts{};
  const char* rest = ::strptime(terminated.c_str(), "%Y-%m-%dT%H:%M:%S", &parts);
  if (rest == nullptr)
    return std::nullopt;
  while (*rest == '.' || (*rest >= '0' && *rest <= '9'))
    ++rest;
  std::tm zone{};
  rest = ::strptime(rest, "%z", &zone);
  if (rest == nullptr || *rest != '\0')
    return std::nullopt;
  return ::timegm(&parts) - zone.tm_gmtoff;
}

std::optional<std::int64_t> seconds_of_http_date(std::string_view text) {
  std::tm parts{};
  if (::strptime(std::string{text}.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &parts) == nullptr)
    return std::nullopt;
  return ::timegm(&parts);
}

std::optional<std::uint64_t> decimal_in(std::string_view text) noexcept {
  std::uint64_t number = 0;
  const auto [end, flaw] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (flaw != std::errc{} || end != text.data() + text.size())
    return std::nullopt;
  return number;
}

std::string with_secret_hidden(std::string text, std::string_view secret) {
  constexpr std::string_view mark = "(secret)";
  for (auto at = text.find(secret); !secret.empty() && at != text.npos;
       at = text.find(secret, at + mark.size()))
    text.replace(at, secret.size(), mark);
  return text;
}

} // namespace lance::actors::remote
