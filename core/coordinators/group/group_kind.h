// All groups of one kind at one coordinator, as the rest of the coordinator sees them. A group id belongs to at most
// one kind at a time. The requests of a kind's own protocol are not part of this interface.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinators/group/group_reply.h"
#include "core/foundation/base/time.h"

namespace ottla {

// One entry of a ListGroups response.
struct ListedGroup {
  std::string id;
  std::string protocol_type;
  std::string_view state;
  std::string_view type;
};

// Tells which of a group's committed offsets are in use, and so must not expire or be deleted.
struct OffsetUsage {
  // The offsets of a topic are kept while the group subscribes to that topic.
  std::function<bool(std::string_view topic)> is_subscribed_to = [](std::string_view) { return false; };
  bool may_expire = true;
  // The last member left at this time. The value is none() if the group has members or never had any.
  Timestamp empty_since = Timestamp::none();
};

// An error code with a message, for responses that have both.
struct GroupError {
  ErrorCode error = ErrorCode::none;
  std::string message = {};

  static GroupError invalid(std::string why) { return {ErrorCode::invalid_request, std::move(why)}; }
  // The message has Kafka's wording, because tests of applications look for it.
  static GroupError not_found(std::string_view group) {
    return {ErrorCode::group_id_not_found, "Group " + std::string(group) + " not found."};
  }
  explicit operator bool() const { return error != ErrorCode::none; }
};

template <wire::WireMessage Response>
void respond_with_error(const GroupError& failure, CoordinatorWriter& writer, GroupReplyPtr reply) {
  Response response;
  response.error_code = static_cast<int16_t>(failure.error);
  // CoordinatorWriter returns group_max_size_reached without a message when memory runs out, so one is added here.
  if (failure.error == ErrorCode::group_max_size_reached)
    response.error_message = wire::String(
        "The coordinators have used up their share of ottla.memory.budget.bytes, or the group has too many "
        "subscriptions.");
  if (!failure.message.empty()) response.error_message = wire::String(std::string_view(failure.message));
  respond_with(response, writer, std::move(reply));
}

class GroupKind {
 public:
  virtual ~GroupKind() = default;

  // Returns Kafka's name for the group type: "classic", "consumer", "share" or "streams".
  [[nodiscard]] virtual std::string_view type() const = 0;
  [[nodiscard]] virtual bool has(std::string_view group) const = 0;
  // Appends every group of this kind to `groups`.
  virtual void list(std::vector<ListedGroup>& groups) const = 0;

  // --- One group, which must be of this kind
  // Returns whether the group has no members.
  [[nodiscard]] virtual bool is_empty(std::string_view group) const = 0;
  // Returns whether the coordinator may remove the group by itself once the group has no offsets.
  [[nodiscard]] virtual bool may_expire(std::string_view group) const { return is_empty(group); }
  // Removes an empty group with all its records, except committed offsets. Returns the error of the write.
  virtual ErrorCode remove(std::string_view group) = 0;
  // Starts a rebalance of a group that has members, although nothing has changed.
  virtual ErrorCode force_rebalance(std::string_view /*group*/) { return ErrorCode::invalid_request; }

  // --- The committed offsets of a group of this kind
  [[nodiscard]] virtual ErrorCode check_commit(const Committer& committer) const = 0;
  virtual void on_offset_commit(const Committer&) {}
  // Checks whether a client may fetch the group's offsets. A client that is not a member sends no member id and a
  // negative epoch.
  [[nodiscard]] virtual ErrorCode check_offset_fetch(std::string_view /*group*/, std::string_view /*member*/,
                                                     int32_t /*epoch*/) const {
    return ErrorCode::none;
  }
  [[nodiscard]] virtual ErrorCode check_offset_delete(std::string_view /*group*/) const { return ErrorCode::none; }
  // The result may keep a view of `group`, and is valid until the group changes.
  [[nodiscard]] virtual OffsetUsage offset_usage(std::string_view /*group*/) const { return {}; }

  // --- Soft state
  // Rebuilds the soft state from the hard state after a load or a rollback.
  virtual void on_loaded(Instant now, Timestamp wall) = 0;
  // Refuses the requests that wait in the soft state. It is called before the soft state is rebuilt, and when the
  // coordinator is unloaded.
  virtual void fail_pending_requests(ErrorCode /*reason*/) {}
  virtual void tick(Instant now, Timestamp wall) = 0;
  [[nodiscard]] virtual Instant next_deadline() const = 0;

  virtual void check_invariants(const InvariantCheck& check) const = 0;
};

}  // namespace ottla
