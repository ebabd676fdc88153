#include "core/broker/control/registration.h"

#include <algorithm>
#include <utility>

namespace ottla {

void Registration::set_directories(std::vector<Uuid> directories, std::vector<Uuid> full, std::vector<Uuid> stalled) {
  // A node that is only a controller registers no directories.
  if (broker_.directories.empty()) return;
  broker_.directories = std::move(directories);
  broker_.full = std::move(full);
  broker_.stalled = std::move(stalled);
  has_just_registered_ = false;
  if (is_registered()) next_ = Instant();
}

bool Registration::has_stale_directories(const MetadataImage& image) const {
  const BrokerImage* known = image.find_broker(broker_.id);
  if (known == nullptr || known->epoch != epoch_ || image.end() < registered_end_) return false;
  if (is_shutting_down() || image.feature(kOttlaVersion) < ottla_version::kRepair) return false;
  return known->directories.size() > broker_.directories.size() ||
         !std::ranges::is_permutation(known->full, broker_.full) ||
         !std::ranges::is_permutation(known->stalled, broker_.stalled);
}

void Registration::watch_controller(bool leads) {
  if (leads) {
    if (has_warned_) sink_.info("there is a controller again");
    warn_at_ = Instant::never();
    has_warned_ = false;
  } else if (is_registered() && !is_shutting_down()) {
    warn_at_ = std::min(warn_at_, now_ + kNoControllerMax);
    if (has_warned_ || now_ < warn_at_) return;
    has_warned_ = true;
    sink_.warn(
        "there is no controller, so topics and leaders stay as they are; more than half of the voters must be running "
        "and able to reach each other");
  }
}

// A new controller elects only brokers whose heartbeat it has received, so it is sent a heartbeat at once.
void Registration::turn(const MetadataImage& image, BrokerId controller, ReplicaManager* replicas) {
  const bool controller_leads = controller != kNoBroker;
  const bool is_new = std::exchange(last_controller_, controller) != controller;
  watch_controller(controller_leads);
  if (unconfirmed_end_.has_value() && image.end() >= *unconfirmed_end_) {
    unconfirmed_end_.reset();
    confirmed_at_ = now_;
  }
  is_usage_sent_ &= !is_new;
  if (!controller_leads || is_new || (state_ == State::unfenced && reported_end_ < awaited_end_)) next_ = Instant();
  if (is_hurried_ && !in_flight_.has_value() && image.end() >= registered_end_) {
    is_hurried_ = false;
    next_ = Instant();
  }
  if (in_flight_.has_value() || may_stop() || !error_.empty() || !controller_leads || now_ < next_) return;
  if (!is_registered() || (!has_just_registered_ && !is_new && has_stale_directories(image))) {
    RegisterBroker request = broker_;
    // The first registration does not say which directories are full or stalled, because it is not known yet whether
    // the cluster's feature level supports that.
    if (!is_registered()) request.full = request.stalled = {};
    in_flight_ = controller_.send({.what = std::move(request)});
    has_just_registered_ = is_registered();
    if (is_shutting_down()) shutdown_ = Shutdown::wanted;
  } else if (image.end() >= registered_end_) {
    in_flight_ = controller_.send(
        {.what = BrokerHeartbeat{
             .id = broker_.id,
             .epoch = epoch_,
             .metadata_end = image.end(),
             .wants_fence = false,
             .wants_shutdown = is_shutting_down(),
             .log_infos = replicas == nullptr ? std::vector<ReplicaLogInfo>() : replicas->log_infos(),
             .usage = std::exchange(is_usage_sent_, true) ? std::nullopt : usage_,
             .positions = replicas == nullptr ? std::vector<DirectoryPosition>() : replicas->logs().journal_positions(),
             .wall = wall_}});
    sent_at_ = now_;
    has_just_registered_ = false;
    if (is_shutting_down()) shutdown_ = Shutdown::requested;
    reported_end_ = image.end();
  }
}

void Registration::begin_controlled_shutdown() {
  const bool is_outside_cluster = (!is_registered() || !error_.empty()) && !in_flight_.has_value();
  shutdown_ = is_outside_cluster ? Shutdown::allowed : Shutdown::wanted;
  next_ = Instant();
}

void Registration::on_shutdown_response(const ControllerResponse& response) {
  // The controller may have stopped before it answered. Then the heartbeat goes to its successor as soon as there is
  // one.
  if (response.error == ErrorCode::request_timed_out) next_ = Instant();
  if (!error_.empty() || response.error == ErrorCode::broker_id_not_registered) {
    // The broker has been replaced or removed, so the cluster does not depend on it.
    shutdown_ = Shutdown::allowed;
  } else if (shutdown_ == Shutdown::requested) {
    const auto* taken = std::get_if<HeartbeatResult>(&response.what);
    // If the controller has no disk space to record the shutdown, it cannot record new leaders either, so waiting is
    // pointless.
    if ((taken != nullptr && taken->may_shut_down) || response.error == ErrorCode::kafka_storage_error)
      shutdown_ = Shutdown::allowed;
  } else if (response.error == ErrorCode::none) {
    // The earlier request has completed, so the heartbeat that asks for the shutdown can be sent now.
    next_ = Instant();
  }
}

void Registration::on_error(const ControllerResponse& response) {
  // A timeout during a shutdown is expected, because the controller may be stopping too.
  if (is_shutting_down() && response.error == ErrorCode::request_timed_out) return;
  sink_.warn(!is_registered() ? "the controller refused the registration" : "the controller refused a heartbeat",
             {{"error", error_name(response.error)}, {"why", response.message}});
  switch (response.error) {
    case ErrorCode::stale_broker_epoch:
      if (is_registered()) state_ = State::fenced;
      error_ = "another node has taken the place of this one, because both have the same node.id: " + response.message;
      break;
    case ErrorCode::duplicate_broker_registration:
      // The node that holds the id may be an earlier process of this node, whose session has not expired yet.
      if (give_up_at_ == Instant::never()) give_up_at_ = now_ + times_.registration_timeout;
      if (now_ >= give_up_at_) error_ = "choose a different node.id: " + response.message;
      break;
    case ErrorCode::unsupported_version: error_ = response.message; break;
    // Somebody has unregistered this broker while it is still running, so it registers again.
    case ErrorCode::broker_id_not_registered:
      epoch_ = -1;
      state_ = State::unregistered;
      break;
    default: break;
  }
}

bool Registration::on_response(const ControllerReply& reply) {
  if (in_flight_ != reply.id) return false;
  in_flight_.reset();
  next_ = now_ + (is_shutting_down() ? kPollDelay : kRetryDelay);
  const ControllerResponse& response = reply.response;
  if (response.error != ErrorCode::none) {
    on_error(response);
  } else if (const auto* registered = std::get_if<BrokerRegistered>(&response.what)) {
    epoch_ = registered->epoch;
    if (!is_registered()) state_ = State::fenced;
    give_up_at_ = Instant::never();
    registered_end_ = response.applied_end;
    next_ = now_;
  } else if (const auto* heartbeat = std::get_if<HeartbeatResult>(&response.what)) {
    if (state_ != State::unfenced && !heartbeat->fenced) unfenced_end_ = response.applied_end;
    state_ = heartbeat->fenced ? State::fenced : State::unfenced;
    if (!unconfirmed_end_.has_value()) unconfirmed_end_ = response.applied_end;
    on_clock_(heartbeat->clock, sent_at_);
    next_ = now_ + (has_joined() && !is_shutting_down() ? times_.heartbeat_interval : kPollDelay);
  }
  if (is_shutting_down()) on_shutdown_response(response);
  return true;
}

}  // namespace ottla
