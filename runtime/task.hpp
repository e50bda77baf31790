// A coroutine as a part of another one: what a request needs is written in the order in which it
// happens, although it waits for bytes and for other actors in between. It begins when it is
// awaited, and the owner of the outermost task resumes the one that waits.
//
// One thread. Destroying a task ends it wherever it is.
#pragma once

#include <coroutine>
#include <exception>
#include <optional>
#include <utility>

#include "runtime/block_cache.hpp"

namespace lance::runtime {

struct task_promise_base {
  // Each request makes several frames.
  static void* operator new(std::size_t bytes) { return take_block(bytes); }
  static void operator delete(void* frame, std::size_t bytes) noexcept {
    return_block(frame, bytes);
  }

  struct back_to_caller {
    [[nodiscard]] bool await_ready() const noexcept { return false; }
    template <class Promise>
    std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> ended) const noexcept {
      return ended.promise().caller;
    }
    void await_resume() const noexcept {}
  };
  [[nodiscard]] std::suspend_always initial_suspend() const noexcept { return {}; }
  [[nodiscard]] back_to_caller final_suspend() const noexcept { return {}; }
  [[noreturn]] void unhandled_exception() const noexcept { std::terminate(); }

  std::coroutine_handle<> caller = std::noop_coroutine();
};

template <class T>
struct task_promise : task_promise_base {
  void return_value(T what) { value.emplace(std::move(what)); }
  [[nodiscard]] T take() { return *std::move(value); }
  std::optional<T> value;
};
template <>
struct task_promise<void> : task_promise_base {
  void return_void() const noexcept {}
  void take() const noexcept {}
};

template <class T = void>
class [[nodiscard]] task {
 public:
  struct promise_type : task_promise<T> {
    task get_return_object() noexcept {
      return task{std::coroutine_handle<promise_type>::from_promise(*this)};
    }
  };

  task() = default;
  task(task&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  task& operator=(task&& other) noexcept {
    std::swap(frame_, other.frame_);
    return *this;
  }
  ~task() {
    if (frame_)
      frame_.destroy();
  }

  /// Of the outermost one.
  void begin() { frame_.resume(); }
  [[nodiscard]] bool ended() const noexcept { return frame_.done(); }

  [[nodiscard]] bool await_ready() const noexcept { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> caller) noexcept {
    frame_.promise().caller = caller;
    return frame_;
  }
  T await_resume() { return frame_.promise().take(); }

 private:
  explicit task(std::coroutine_handle<promise_type> frame) noexcept : frame_(frame) {}

  std::coroutine_handle<promise_type> frame_;
};

} // namespace lance::runtime
