#include "cluster/server/embedded/callback_sink.h"

#include "cluster/server/node/log_line.h"

namespace ottla {

void CallbackSink::write(LogLevel level, std::string_view message, std::span<const LogField> fields) {
  if (!is_enabled(level)) return;
  const std::string line = log_line(LogFormat::logfmt, level, message, fields);
  const std::lock_guard lock(mutex_);
  calling_ = std::this_thread::get_id();
  callback_(level, line);
  calling_ = std::thread::id();
}

}  // namespace ottla
