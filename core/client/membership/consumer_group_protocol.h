// The consumer group protocol (KIP-848). The coordinator computes the assignment, and members get theirs in heartbeat
// responses.
#pragma once

#include "core/client/membership/membership.h"
#include "core/protocol/wire/messages/68_consumer_group_heartbeat.h"
#include "core/protocol/wire/messages/69_consumer_group_describe.h"

namespace ottla {

class ConsumerGroupProtocol final : public GroupProtocol {
 public:
  ConsumerGroupProtocol(CoordinatorClient& coordinator, Membership& membership)
      : coordinator_(coordinator), membership_(membership) {
    join(false);
  }

  void tick() override;
  [[nodiscard]] Instant next_deadline() const override;
  void on_owned_changed() override;
  void on_subscription_changed() override;
  void leave() override;
  [[nodiscard]] bool has_left() const override { return has_left_; }
  [[nodiscard]] bool is_unsupported() const override { return is_unsupported_; }

 private:
  void join(bool was_lost);
  void send_heartbeat();
  void fill_request(wire::ConsumerGroupHeartbeatRequest& request, wire::Arena& arena, bool is_full) const;
  void on_response(ErrorCode error, const wire::ConsumerGroupHeartbeatResponse& response);
  void retry_after(Duration backoff);
  void on_instance_taken();
  void on_unreleased_instance();
  void release_instance(std::string holder);
  // `done` gets null if the request has failed.
  void describe_group(std::function<void(ErrorCode, const wire::ConsumerGroupDescribeResponse::Group*)> done);
  void check_empty_assignment();
  [[nodiscard]] bool is_assignment_final(const wire::ConsumerGroupDescribeResponse::Group& group) const;

  CoordinatorClient& coordinator_;
  Membership& membership_;
  bool needs_full_request_ = true;  // the next heartbeat has all fields, because an earlier one may have been lost
  bool owned_changed_ = false;      // since the last heartbeat
  bool in_flight_ = false;
  bool describe_in_flight_ = false;  // see check_empty_assignment()
  bool leaving_ = false;
  bool has_left_ = false;
  bool is_unsupported_ = false;
  int release_attempts_ = 0;  // since the last join; retriable failures do not count
  Instant next_heartbeat_;
};

}  // namespace ottla
