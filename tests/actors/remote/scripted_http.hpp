// The server on 127.0.0.1 answers each request with the next text of its script, and then closes
// the connection. After the script it accepts requests and never answers.
#pragma once

#include <condition_variable>
#include <cstdlib>
#include <deque>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <arpa/inet.h>
#include <sys/socket.h>

#include "runtime/check.hpp"
#include "runtime/descriptor.hpp"

namespace lance::actors::testing {

class scripted_http {
 public:
  scripted_http() {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    LANCE_CHECK(::bind(listener_.get(), any, size) == 0 && ::listen(listener_.get(), 64) == 0 &&
                ::getsockname(listener_.get(), any, &size) == 0);
    url = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
    thread_ = std::thread{[this] { serve(); }};
  }
  ~scripted_http() {
    ::shutdown(listener_.get(), SHUT_RDWR);
    thread_.join();
  }

  /// Each header ends with CRLF. The length is added unless the headers have one.
  void add(int status, const std::string& body, std::string headers = {}) {
    if (headers.find("Content-Length") == std::string::npos)
      headers += "Content-Length: " + std::to_string(body.size()) + "\r\n";
    const std::lock_guard lock{mutex_};
    script_.push_back("HTTP/1.1 " + std::to_string(status) + " X\r\nConnection: close\r\n" +
                      headers + "\r\n" + body);
  }
  /// Waits for the request with this number, from 0, and returns its head and body.
  std::string request(std::size_t number) {
    std::unique_lock lock{mutex_};
    arrived_.wait(lock, [&] { return requests_.size() > number; });
    return requests_[number];
  }
  std::size_t count() {
    const std::lock_guard lock{mutex_};
    return requests_.size();
  }

  std::string url;

 private:
  static std::string read_request(int from) {
    std::string text;
    for (char each = 0; !text.ends_with("\r\n\r\n") && ::recv(from, &each, 1, 0) == 1;)
      text += each;
    const auto at = text.find("Content-Length: ");
    std::string body(at == text.npos ? 0 : std::strtoul(text.c_str() + at + 16, nullptr, 10), ' ');
    if (!body.empty())
      ::recv(from, body.data(), body.size(), MSG_WAITALL);
    return text + body;
  }

  void serve() {
    std::vector<runtime::descriptor> unanswered;
    while (runtime::descriptor client{::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC)}) {
      auto text = read_request(client.get());
      const std::lock_guard lock{mutex_};
      requests_.push_back(std::move(text));
      arrived_.notify_all();
      if (script_.empty()) {
        unanswered.push_back(std::move(client));
        continue;
      }
      ::send(client.get(), script_.front().data(), script_.front().size(), MSG_NOSIGNAL);
      script_.pop_front();
    }
  }

  runtime::descriptor listener_{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::deque<std::string> script_;
  std::vector<std::string> requests_;
  std::thread thread_;
};

} // namespace lance::actors::testing
