#include "actors/net/issuer_question.hpp"

#include <algorithm>

#include "actors/auth/trusted_issuers.hpp"
#include "wire/control_json.hpp"
#include "wire/issuer_list.hpp"

namespace lance::actors {

bool answer_issuer_question(connection& from, byte_view hello, const access_book& book) {
  if (as_text(hello).find(wire::issuers_feature) == std::string_view::npos)
    return false; // The usual Hello is not parsed once more.
  const auto asked = wire::decode_hello(hello);
  if (!asked || std::ranges::find(asked->features, wire::issuers_feature) == asked->features.end())
    return false;
  wire::issuer_list list;
  if (book.enabled && book.issuers != nullptr)
    for (const auto& each : book.issuers->statuses()) {
      const auto& settings = *each.settings;
      if (settings.client_id.empty())
        continue;
      const bool shared = settings.device_client_id.empty();
      list.issuers.push_back({.url = settings.url,
                              .client_id = shared ? settings.client_id : settings.device_client_id,
                              .scopes = settings.scopes});
      if (const auto& secret =
              shared ? settings.public_client_secret : settings.public_device_client_secret;
          !secret.empty())
        list.issuers.back().client_secret = secret;
      for (const auto& [name, value] : settings.parameters)
        list.issuers.back().parameters.push_back({name, value});
    }
  from.answer(wire::command::topic_response, as_bytes(wire::encode(list)));
  return true;
}

} // namespace lance::actors
