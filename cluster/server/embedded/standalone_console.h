// A console without a cluster of its own, on a thread of its own. It logs nothing.
#pragma once

#include <memory>
#include <string>

#include "cluster/server/console/options.h"
#include "cluster/server/embedded/embedded_cluster.h"

namespace ottla {

class StandaloneConsole {
 public:
  static Result<std::unique_ptr<StandaloneConsole>, ClusterError> open(console::Options options);
  ~StandaloneConsole();

  // As console::Console::url().
  [[nodiscard]] std::string url(const std::string& page) const;

 private:
  struct Components;
  StandaloneConsole();
  const std::unique_ptr<Components> components_;
};

}  // namespace ottla
