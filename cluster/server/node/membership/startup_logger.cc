#include "cluster/server/node/membership/startup_logger.h"

#include "core/foundation/model/handles/node.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {

StartupLogger::StartupLogger(Loop& loop, const Node& node, const SettingValues& settings, LogSink& sink)
    : loop_(loop), node_(node), settings_(settings), sink_(sink), log_at_(monotonic_now() + kFirstWait) {
  loop_.add_handler(*this);
}

StartupLogger::~StartupLogger() { loop_.remove_handler(*this); }

std::string StartupLogger::voters() const {
  std::string ids;
  for (const BrokerId voter : node_.broker().voters()) ids += (ids.empty() ? "" : ", ") + std::to_string(voter.value());
  return ids;
}

void StartupLogger::turn(Instant now) {
  if (is_finished_ || now < log_at_) return;
  log_at_ = now + kLogInterval;
  const BrokerId leader = node_.broker().quorum().leader;
  if (leader == kNoBroker && node_.broker().voters().empty()) {
    sink_.info("waiting for a node that knows the leader of the metadata quorum");
  } else if (leader == kNoBroker) {
    sink_.info("waiting for a majority of the metadata quorum's voters", {{"voters", voters()}});
  } else {
    sink_.info("waiting to register with the controller", {{"controller", leader.value()}});
  }
}

void StartupLogger::end() {
  is_finished_ = true;
  std::string_view what = "rejoined its cluster";
  if (node_.origin() == NodeOrigin::bootstrapped) what = "bootstrapped a cluster";
  if (node_.origin() == NodeOrigin::joined) what = "joined a cluster";
  sink_.info(what, {{"cluster", node_.broker().cluster_id()},
                    {"node", settings_.get(settings::kNodeId)},
                    {"voters", voters()},
                    {"data", directories_text(settings_)}});
}

std::string directories_text(const SettingValues& settings) {
  std::string text;
  SettingList list = settings.get(settings::kLogDirs);
  while (const auto name = list.next()) text += (text.empty() ? "" : ", ") + std::string(*name);
  return text;
}

}  // namespace ottla
