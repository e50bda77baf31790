#include "runtime/http_client.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <list>
#include <mutex>
#include <thread>

#include <pthread.h>

#include "runtime/curl_library.hpp"

namespace lance::runtime {

namespace {

struct curl_transfer {
  http_call call;
  http_client::callback done;
  CURL* handle = nullptr;
  curl_slist* headers = nullptr;
  http_result answer{};
  bool too_large = false;
  std::array<char, CURL_ERROR_SIZE> error{};
};

std::size_t receive_body(char* bytes, std::size_t size, std::size_t count, void* to) {
  auto& transfer = *static_cast<curl_transfer*>(to);
  transfer.too_large = transfer.answer.body.size() + size * count > transfer.call.body_bytes_max;
  if (transfer.too_large)
    return 0;
  transfer.answer.body.append(bytes, size * count);
  return size * count;
}

class curl_client final : public http_client {
 public:
  curl_client(const curl_library& curl, CURLM* multi) : curl_(curl), multi_(multi) {
    // The thread inherits the mask, and so never receives a signal of the process or SIGPIPE.
    sigset_t all;
    sigset_t previous;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &previous);
    thread_ = std::thread{[this] { run(); }};
    ::pthread_sigmask(SIG_SETMASK, &previous, nullptr);
  }
  ~curl_client() override {
    stopped_ = true;
    curl_.multi_wakeup(multi_);
    thread_.join();
    for (auto& each : running_)
      release(each);
    curl_.multi_cleanup(multi_);
  }

  void get(http_call call, callback done) override {
    const std::lock_guard lock{mutex_};
    waiting_.push_back({std::move(call), std::move(done)});
    curl_.multi_wakeup(multi_);
  }

 private:
  using transfers = std::list<curl_transfer>;

  void run() {
    ::pthread_setname_np(::pthread_self(), "http-client");
    while (!stopped_) {
      while (begin_next()) {
      }
      int count = 0;
      curl_.multi_perform(multi_, &count);
      while (const auto* message = curl_.multi_info_read(multi_, &count))
        finish(std::ranges::find(running_, message->easy_handle, &curl_transfer::handle),
               message->data.result);
      curl_.multi_poll(multi_, nullptr, 0, 60'000, nullptr);
    }
  }

  bool begin_next() {
    std::unique_lock lock{mutex_};
    if (waiting_.empty())
      return false;
    running_.splice(running_.begin(), waiting_, waiting_.begin());
    lock.unlock();
    if (const auto code = configure(running_.front()); code != CURLE_OK)
      finish(running_.begin(), code);
    else if (curl_.multi_add_handle(multi_, running_.front().handle) != CURLM_OK)
      finish(running_.begin(), CURLE_FAILED_INIT);
    return true;
  }

  CURLcode configure(curl_transfer& transfer) const {
    const auto& call = transfer.call;
    if (!call.url.starts_with("http://") && !call.url.starts_with("https://"))
      return CURLE_UNSUPPORTED_PROTOCOL;
    transfer.handle = curl_.easy_init();
    if (transfer.handle == nullptr)
      return CURLE_FAILED_INIT;
    for (const auto& each : call.headers) {
      auto* longer = curl_.slist_append(transfer.headers, each.c_str());
      if (longer == nullptr)
        return CURLE_OUT_OF_MEMORY;
      transfer.headers = longer;
    }
    auto code = CURLE_OK;
    const auto set = [&](CURLoption option, auto value) {
      if (code == CURLE_OK)
        code = curl_.easy_setopt(transfer.handle, option, value);
    };
    set(CURLOPT_URL, call.url.c_str());
    set(CURLOPT_HTTPHEADER, transfer.headers);
    set(CURLOPT_USERAGENT, "lance");
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_TIMEOUT_MS, static_cast<long>(call.timeout.count()));
    set(CURLOPT_ERRORBUFFER, transfer.error.data());
    set(CURLOPT_WRITEFUNCTION, &receive_body);
    set(CURLOPT_WRITEDATA, static_cast<void*>(&transfer));
    if (!call.form.empty())
      set(CURLOPT_POSTFIELDS, call.form.c_str());
    if (!call.user.empty()) {
      set(CURLOPT_USERNAME, call.user.c_str());
      set(CURLOPT_PASSWORD, call.password.c_str());
    }
    if (!call.ca_file.empty()) {
      set(CURLOPT_CAINFO, call.ca_file.c_str());
      set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    }
    // Without this option, which libcurl has since 7.87, a request that times out waits for its
    // name lookup, and all other requests wait with it.
    (void)curl_.easy_setopt(transfer.handle, CURLOPT_QUICK_EXIT, 1L);
    return code;
  }

  void finish(transfers::iterator place, CURLcode code) {
    transfers finished;
    finished.splice(finished.begin(), running_, place);
    auto& transfer = finished.front();
    if (code == CURLE_OK)
      code = curl_.easy_getinfo(transfer.handle, CURLINFO_RESPONSE_CODE, &transfer.answer.status);
    release(transfer);
    if (code == CURLE_OK)
      transfer.done(std::move(transfer.answer));
    else
      transfer.done(tl::unexpected{failure_of(transfer, code)});
  }

  [[nodiscard]] http_failure failure_of(const curl_transfer& transfer, CURLcode code) const {
    if (transfer.too_large)
      return {errc::too_large, "the answer is longer than " +
                                   std::to_string(transfer.call.body_bytes_max) + " bytes"};
    const bool permanent = code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_URL_MALFORMAT ||
                           code == CURLE_PEER_FAILED_VERIFICATION ||
                           code == CURLE_SSL_CACERT_BADFILE;
    return {permanent ? errc::bad_config : errc::io_failed,
            transfer.error[0] != '\0' ? transfer.error.data() : curl_.easy_strerror(code)};
  }

  void release(const curl_transfer& transfer) const {
    if (transfer.handle != nullptr) {
      curl_.multi_remove_handle(multi_, transfer.handle);
      curl_.easy_cleanup(transfer.handle);
    }
    curl_.slist_free_all(transfer.headers);
  }

  const curl_library curl_;
  CURLM* const multi_;
  std::mutex mutex_; ///< The mutex guards `waiting_`.
  transfers waiting_;
  transfers running_;
  std::atomic<bool> stopped_{false};
  std::thread thread_;
};

} // namespace

tl::expected<std::unique_ptr<http_client>, std::string> http_client::start() {
  const auto& curl = loaded_curl();
  if (!curl)
    return tl::unexpected{curl.error()};
  auto* multi = curl->multi_init();
  if (multi == nullptr)
    return tl::unexpected{std::string{"libcurl cannot start: memory or descriptors are used up"}};
  return std::make_unique<curl_client>(*curl, multi);
}

} // namespace lance::runtime
