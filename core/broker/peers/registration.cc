#include "core/broker/peers/registration.h"

#include <utility>

namespace ottla {

void Registration::tick(Instant now) { now_ = now; }

void Registration::watch_controller(bool leads) {
  if (leads) {
    if (complains_) sink_.info("there is a controller again");
    complain_at_ = Instant::never();
    complains_ = false;
  } else if (epoch_ >= 0 && !leaving_) {
    complain_at_ = std::min(complain_at_, now_ + kAloneMax);
    if (complains_ || now_ < complain_at_) return;
    complains_ = true;
    sink_.warn(
        "there is no controller, so topics and leaders stay as they are; more than half of the voters must run and "
        "reach "
        "each other");
  }
}

// A new controller elects only brokers that it has heard, so it hears of this one at once.
void Registration::turn(const MetadataImage& image, BrokerId controller, ReplicaManager* replicas) {
  const bool controller_leads = controller != kNoBroker;
  const bool is_new = std::exchange(last_controller_, controller) != controller;
  watch_controller(controller_leads);
  if (!controller_leads || is_new || (unfenced_ && reported_end_ < awaited_end_)) next_ = Instant();
  if (waits_for_.has_value() || may_go_ || !trouble_.empty() || !controller_leads || now_ < next_) return;
  if (epoch_ < 0) {
    waits_for_ = controller_.send({.what = broker_});
    said_so_ = false;
  } else if (image.end() >= registered_end_) {
    waits_for_ =
        controller_.send({.what = BrokerHeartbeat{.id = broker_.id,
                                                  .epoch = epoch_,
                                                  .metadata_end = image.end(),
                                                  .wants_fence = false,
                                                  .wants_shutdown = leaving_,
                                                  .log_infos = replicas == nullptr ? std::vector<ReplicaLogInfo>()
                                                                                   : replicas->log_infos()}});
    said_so_ = leaving_;
    reported_end_ = image.end();
  }
}

void Registration::leave() {
  leaving_ = true;
  may_go_ = (epoch_ < 0 || !trouble_.empty()) && !waits_for_.has_value();
  next_ = Instant();
}

void Registration::take_leave(const ControllerResponse& response) {
  // The controller may have stopped before it answered. Then its successor is asked as soon as there is one.
  if (response.error == ErrorCode::request_timed_out) next_ = Instant();
  if (!trouble_.empty() || response.error == ErrorCode::broker_id_not_registered) {
    may_go_ = true;  // the cluster does not count on this broker
  } else if (said_so_) {
    const auto* taken = std::get_if<HeartbeatResult>(&response.what);
    // If the controller has no room for this record, it has none for new leaders either, and waiting is of no use.
    may_go_ = (taken != nullptr && taken->may_shut_down) || response.error == ErrorCode::kafka_storage_error;
  } else if (response.error == ErrorCode::none) {
    next_ = Instant();  // now the controller can be told
  }
}

void Registration::take_refusal(const ControllerResponse& response) {
  if (leaving_ && response.error == ErrorCode::request_timed_out) return;  // the controller stops, too
  sink_.warn(epoch_ < 0 ? "the controller refused the registration" : "the controller refused a heartbeat",
             {{"error", error_name(response.error)}, {"why", response.message}});
  switch (response.error) {
    case ErrorCode::stale_broker_epoch:
      unfenced_ = false;
      trouble_ =
          "another node has taken the place of this one, because both have the same node.id: " + response.message;
      break;
    case ErrorCode::duplicate_broker_registration:
      // The other one may be an earlier process of this node, which is silent now.
      if (gives_up_ == Instant::never()) gives_up_ = now_ + times_.patience;
      if (now_ >= gives_up_) trouble_ = "node.id must be another one: " + response.message;
      break;
    case ErrorCode::unsupported_version: trouble_ = response.message; break;
    case ErrorCode::broker_id_not_registered:  // somebody has removed it from the cluster, but it is still there
      epoch_ = -1;
      unfenced_ = false;
      break;
    default: break;
  }
}

bool Registration::answered(const ControllerReply& answer) {
  if (waits_for_ != answer.id) return false;
  waits_for_.reset();
  next_ = now_ + (leaving_ ? kPollDelay : kRetryDelay);
  const ControllerResponse& response = answer.response;
  if (response.error != ErrorCode::none) {
    take_refusal(response);
  } else if (const auto* registered = std::get_if<BrokerRegistered>(&response.what)) {
    epoch_ = registered->epoch;
    gives_up_ = Instant::never();
    registered_end_ = response.applied_end;
    next_ = now_;
  } else if (const auto* heartbeat = std::get_if<HeartbeatResult>(&response.what)) {
    if (!unfenced_ && !heartbeat->fenced) unfenced_end_ = response.applied_end;
    unfenced_ = !heartbeat->fenced;
    next_ = now_ + (is_in() && !leaving_ ? times_.heartbeat_interval : kPollDelay);
  }
  if (leaving_) take_leave(response);
  return true;
}

}  // namespace ottla
