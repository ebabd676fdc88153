// Names the node in each of its log lines, where several nodes share a process: self=2. A new node has no id until its
// cluster has given it one. Until then its lines name its folder: folder=node-2.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/model/ids.h"

namespace ottla {

// Any thread may use it, if it may use the shared sink.
class NodeSink final : public LogSink {
 public:
  NodeSink(LogSink& shared, std::string folder, BrokerId id)
      : shared_(shared), folder_(std::move(folder)), id_(id.value()) {}

  void set_id(BrokerId id) { id_ = id.value(); }
  // "node 2", or the folder.
  [[nodiscard]] std::string name() const { return id_ < 0 ? folder_ : "node " + std::to_string(id_); }

  void write(LogLevel level, std::string_view message, std::span<const LogField> fields) override {
    std::vector<LogField> all{id_ < 0 ? LogField("folder", folder_) : LogField("self", id_.load())};
    all.insert(all.end(), fields.begin(), fields.end());
    shared_.write(level, message, all);
  }
  [[nodiscard]] bool is_enabled(LogLevel level) const override { return shared_.is_enabled(level); }
  bool set_level(LogLevel level) override { return shared_.set_level(level); }

 private:
  LogSink& shared_;
  const std::string folder_;
  std::atomic<int32_t> id_;
};

}  // namespace ottla
