// ReviveRecords, version 0. The request waits for the share-partition's state, changes it, and responds when the new
// state is committed. It needs READ on the group and on the topic, like a reset of the group's offsets.
#include "core/protocol/wire/messages/1004_revive_records.h"

#include <memory>
#include <vector>

#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/shares/share_module.h"
#include "core/foundation/model/limits/shares.h"

namespace ottla::api::revive_records {
namespace {

void refuse_revival(RequestContext& context, ErrorCode error, std::string_view message = {}) {
  wire::ReviveRecordsResponse response;
  response.error_code = static_cast<int16_t>(error);
  if (!message.empty()) response.error_message = message;
  context.respond(response);
}

// The operation is owned by the share-partition that it waits for.
class ReviveOperation final : public ShareWaiter, public std::enable_shared_from_this<ReviveOperation> {
 public:
  ReviveOperation(RequestContextPtr context, const wire::ReviveRecordsRequest& request)
      : context_(std::move(context)), offsets_(request.offsets.begin(), request.offsets.end()) {}

  void on_available(SharePartitionLeader& partition) override {
    const auto revival = partition.revive(offsets_);
    if (!revival.ok()) {
      refuse_revival(*context_, revival.error().error, revival.error().message);
      return partition.unpin();
    }
    revival_ = *revival;
    partition.await_save(revival_.save, shared_from_this());
  }

  void on_save_ended(SharePartitionLeader& partition, bool is_committed) override {
    partition.unpin();
    if (!is_committed) return refuse_revival(*context_, ErrorCode::not_leader_or_follower);
    wire::ReviveRecordsResponse response;
    response.handled_count = revival_.handled_count;
    response.revived_count = revival_.revived_count;
    response.obstacle = revival_.obstacle;
    context_->respond(response);
  }

 private:
  RequestContextPtr context_;
  const std::vector<Offset> offsets_;
  SharePartition::Revival revival_;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ReviveRecordsRequest& request) {
  const std::string_view group = request.group_id.view();
  if (group.empty() || group.size() > limits::kShareGroupIdSizeMax)
    return refuse_revival(*context, ErrorCode::invalid_request, "The group id must be 1 to 255 bytes long.");
  const RequestAuthorizer authorizer(services, *context);
  if (!authorizer.group(AclOperation::read, group))
    return refuse_revival(*context, ErrorCode::group_authorization_failed);
  const TopicLookup topic = authorizer.find_topic(AclOperation::read, request.topic_id);
  if (!topic.allowed) return refuse_revival(*context, ErrorCode::topic_authorization_failed);
  if (topic.image == nullptr) return refuse_revival(*context, ErrorCode::unknown_topic_id);
  if (request.offsets.size() > limits::kRevivedOffsetsMax)
    return refuse_revival(*context, ErrorCode::invalid_request, "A request can name at most 500 offsets.");
  const PartitionIndex index(request.partition);
  if (const ErrorCode error = services.partitions->lookup.access_leader(topic.image, index).error;
      error != ErrorCode::none)
    return refuse_revival(*context, error);
  SharePartitionLeader& partition = services.shares->partition(std::string(group), {request.topic_id, index});
  partition.pin();
  partition.await_state(std::make_shared<ReviveOperation>(std::move(context), request));
}

}  // namespace ottla::api::revive_records
