// A library of the system that only some nodes need is loaded at run time. It is never unloaded,
// because threads of the library may still run.
#pragma once

#include <string>

#include <dlfcn.h>

namespace lance::runtime {

class shared_library {
 public:
  explicit shared_library(const char* name) : handle_(::dlopen(name, RTLD_NOW | RTLD_LOCAL)) {
    if (handle_ == nullptr)
      flaw_ = ::dlerror();
  }

  template <class Function>
  void find(Function& function, const char* name) {
    if (handle_ == nullptr)
      return;
    function = reinterpret_cast<Function>(::dlsym(handle_, name));
    if (function == nullptr)
      flaw_ = "its version is too old, and lacks " + std::string{name};
  }

  /// The text is empty if the library and all functions were found.
  [[nodiscard]] const std::string& flaw() const noexcept { return flaw_; }

 private:
  void* handle_;
  std::string flaw_;
};

} // namespace lance::runtime
