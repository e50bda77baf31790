#include "actors/remote/s3_failures.hpp"

#include <array>
#include <cstdlib>
#include <utility>

#include "actors/remote/s3_responses.hpp"

namespace lance::actors::remote {

namespace {

/// S3 allows 15 minutes, and some other servers allow less.
constexpr std::int64_t clock_skew_s_max = 5 * 60;

constexpr const char* wrong_keys_remedy =
    "give the node valid credentials: remote.credentials names their source";
constexpr const char* wrong_clock_remedy =
    "synchronize the clocks of this machine and of the store: timedatectl set-ntp true";
constexpr const char* rights_remedy =
    "allow these credentials s3:GetObject, s3:PutObject and s3:DeleteObject below the prefix of "
    "remote.url, and s3:ListBucket on the bucket";

constexpr std::array<std::pair<std::string_view, const char*>, 11> remedies_by_code{{
    {"NoSuchBucket", "create the bucket, or correct remote.url"},
    {"InvalidBucketName", "correct the bucket in remote.url, or set remote.path_style = true"},
    {"InvalidAccessKeyId", wrong_keys_remedy},
    {"XAdminUserNotFound", wrong_keys_remedy},
    {"ExpiredToken", wrong_keys_remedy},
    {"InvalidToken", wrong_keys_remedy},
    {"SignatureDoesNotMatch", "correct the secret key; a proxy must not change the Host header"},
    {"AuthorizationHeaderMalformed", "set remote.region to the region of the bucket"},
    {"RequestTimeTooSkewed", wrong_clock_remedy},
    {"AccessDenied", rights_remedy},
    {"InvalidObjectState", "restore the object from its archive class, and remove the lifecycle "
                           "rule that has moved it there"},
}};

cluster::remote::store_fault fault_of_status(const cluster::remote::store_request& request,
                                             int status, const std::string& code) {
  using enum cluster::remote::store_verb;
  using enum cluster::remote::store_fault;
  const bool no_key = status == 404 && code == "NoSuchKey";
  if (request.verb == put && (status == 412 || (no_key && !request.condition.etag.empty())))
    return precondition;
  if (status == 501 && (request.condition.absent || !request.condition.etag.empty()))
    return precondition; // Backblaze B2 has no conditional writes.
  if (request.verb == head ? status == 404 : no_key && request.verb != put && request.verb != list)
    return missing;
  if (status == 416 || status < 300)
    return invalid_response;
  const bool passing = (status >= 500 && status != 501) || status == 408 || status == 429 ||
                       code == "RequestTimeout" || code == "ConditionalRequestConflict" ||
                       code == "OperationAborted";
  return passing ? unreachable : refused;
}

// Returns an empty text if encryption cannot be the cause. Stores share no error code for it: Ceph
// answers an unknown KMS key with InvalidAccessKeyId, and a bucket policy only says AccessDenied.
std::string remedy_of_encryption(bool is_put, int status, const s3_error& said,
                                 const config::remote_section& remote) {
  const bool encrypts = is_put && !remote.server_side_encryption.empty();
  const auto mentions = [text = said.code + ' ' + said.message](const char* word) {
    return text.find(word) != std::string::npos;
  };
  if (encrypts && (status == 501 || (status == 400 && mentions("ncryption"))))
    return "configure encryption in the store, or correct remote.server_side_encryption and "
           "remote.kms_key_id";
  if (mentions("KMS") || mentions(" kms"))
    return "check that the KMS key (remote.kms_key_id, or that of the bucket or object) is "
           "enabled, and allow these credentials kms:GenerateDataKey and kms:Decrypt on it";
  if (is_put && said.code == "AccessDenied")
    return std::string{"allow these credentials s3:PutObject below the prefix of remote.url; "} +
           (encrypts
                ? "remote.server_side_encryption and remote.kms_key_id must also match the "
                  "bucket's policy"
                : "if the bucket's policy demands encryption, set remote.server_side_encryption");
  return {};
}

std::string remedy_of_refusal(bool is_put, int status, const s3_error& said,
                              const config::remote_section& remote) {
  const bool other_region = !said.region.empty() && said.region != remote.region;
  auto set_region =
      "set remote.region = \"" + cluster::remote::shown_store_text(said.region, 64) + '"';
  if (status < 400)
    return "the node follows no redirect: " + (other_region ? set_region + ", and " : "") +
           "set remote.endpoint to the server of the bucket" +
           (said.endpoint.empty()
                ? ""
                : ", which the store calls " + cluster::remote::shown_store_text(said.endpoint));
  if (other_region && status == 400)
    return set_region;
  if (status == 413 || said.code == "EntityTooLarge")
    return "let the store and any proxy accept requests larger than io.segment_bytes";
  if (auto remedy = remedy_of_encryption(is_put, status, said, remote); !remedy.empty())
    return remedy;
  for (const auto& [code, remedy] : remedies_by_code)
    if (code == said.code)
      return remedy;
  if (status == 401 || status == 403)
    return std::string{"check the credentials, and "} + rights_remedy;
  return "check remote.endpoint, remote.url, remote.path_style and the credentials";
}

} // namespace

cluster::remote::store_failure failure_of_transport(const runtime::http_failure& failure,
                                                    const std::string& origin) {
  if (failure.code == errc::too_large)
    return {cluster::remote::store_fault::invalid_response, failure.sentence};
  return {cluster::remote::store_fault::unreachable, origin + ": " + failure.sentence,
          failure.code == errc::bad_config
              ? "set remote.ca to the CA certificate of the store, and use a name of the store's "
                "certificate in remote.endpoint"
              : "check that the store runs at remote.endpoint, and that this machine may connect "
                "to it"};
}

cluster::remote::store_failure failure_of_response(const cluster::remote::store_request& request,
                                                   const runtime::http_response& response,
                                                   const config::remote_section& remote,
                                                   const s3_keys& keys, std::int64_t now_s) {
  auto said = parse_s3_error(as_text(response.body));
  if (said.region.empty())
    said.region = response.header("x-amz-bucket-region");
  for (auto* text : {&said.code, &said.message, &said.region, &said.endpoint})
    *text = with_secret_hidden(with_secret_hidden(*text, keys.token), keys.secret);
  cluster::remote::store_failure failure{fault_of_status(request, response.status, said.code),
                                         "the store answers " + std::to_string(response.status),
                                         {},
                                         said.code};
  if (!said.code.empty())
    failure.sentence += ' ' + cluster::remote::shown_store_text(said.code, 64);
  if (!said.message.empty())
    failure.sentence += ": " + cluster::remote::shown_store_text(said.message);
  if (failure.fault == cluster::remote::store_fault::unreachable)
    failure.remedy = "look at the state and the load of the store";
  if (failure.fault != cluster::remote::store_fault::refused)
    return failure;
  failure.remedy = remedy_of_refusal(request.verb == cluster::remote::store_verb::put,
                                     response.status, said, remote);
  // The Date header reveals clock skew even for a HEAD, which has no error body.
  const auto ahead_s = now_s - seconds_of_http_date(response.header("date")).value_or(now_s);
  if (std::abs(ahead_s) > clock_skew_s_max) {
    failure.sentence += " (the clock of this node is " + std::to_string(std::abs(ahead_s)) +
                        (ahead_s > 0 ? " s ahead of" : " s behind") + " that of the store)";
    if (said.code.empty())
      failure.remedy = wrong_clock_remedy;
  }
  return failure;
}

} // namespace lance::actors::remote
