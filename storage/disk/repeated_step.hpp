// A step that may ask for itself while it runs: then it runs once more, and not within itself. Some
// files complete a write before the call that started it returns, so their users need this.
#pragma once

#include <utility>

namespace lance::storage {

class repeated_step {
 public:
  template <class Step>
  void run(Step step) {
    again_ = true;
    if (std::exchange(running_, true))
      return;
    while (std::exchange(again_, false))
      step();
    running_ = false;
  }

 private:
  bool running_ = false;
  bool again_ = false;
};

} // namespace lance::storage
