// ListRemoteTopics, version 0. The request needs ALTER on the cluster, because the bucket may hold the topics of other
// clusters, which no ACL of this one names.
#include "core/protocol/wire/messages/1006_list_remote_topics.h"

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/runtime/job_queue.h"
#include "core/broker/runtime/purgatory.h"
#include "core/foundation/model/limits/tiering.h"
#include "core/storage/remote/read_jobs.h"

namespace ottla::api::list_remote_topics {
namespace {

using Request = wire::ListRemoteTopicsRequest;
using Response = wire::ListRemoteTopicsResponse;

class DelayedListing final : public DelayedOperation {
 public:
  DelayedListing(RequestContextPtr context, ImagePtr image, std::string url, remote::StopFlag stop)
      : context_(std::move(context)), image_(std::move(image)), url_(std::move(url)), stop_(std::move(stop)) {}
  ~DelayedListing() override { *stop_ = true; }

  bool wake(Wake, LogNumber) override {
    return refuse(ErrorCode::request_timed_out, url_ + " has not responded in time.");
  }

  bool job_ended(const Job& job) override {
    const auto& listing = finished<remote::ListTopics>(job);
    if (const auto& error = listing.error()) {
      return refuse(error->kind == BucketError::refused ? ErrorCode::invalid_config : ErrorCode::kafka_storage_error,
                    error->text);
    }
    const auto topics = context_->arena().array<Response::Topic>(listing.topics().size());
    for (size_t at = 0; at < topics.size(); ++at) describe(listing.topics()[at], topics[at]);
    image_->for_each_tombstone([&](const RemoteLogPtr& tombstone) {
      const RemoteFolder& folder = tombstone->folder;
      const auto topic = std::ranges::find(topics, folder.topic, &Response::Topic::topic_id);
      // The folder of a halted partition is never emptied.
      if (topic != topics.end() && !tombstone->is_halted() && folder.index.value() < std::ssize(topic->folder_ids))
        topic->is_deleted |= topic->folder_ids[static_cast<size_t>(folder.index.value())] == folder.id;
      return true;
    });
    context_->respond(Response{
        .url = std::string_view(url_), .topics = topics, .next_cursor = std::string_view(listing.next_cursor())});
    return true;
  }

  [[nodiscard]] bool is_read_only() const override { return true; }
  [[nodiscard]] bool abandoned() const override { return !context_->open(); }

 private:
  bool refuse(ErrorCode error, std::string_view why) {
    respond_with_top_level_error<Response>(*context_, Request(), error, why);
    return true;
  }

  void describe(const remote::ListTopics::Topic& found, Response::Topic& topic) {
    topic.topic_id = found.id;
    topic.problem = std::string_view(found.problem);
    if (found.root == nullptr) return;
    const remote::TopicDescription& description = found.root->topic;
    topic.name = std::string_view(description.name);
    topic.largest_timestamp = found.root->summary().all.largest_timestamp.ms();
    topic.folder_ids = found.folder_ids;
    const auto settings = context_->arena().array<wire::RemoteTopicSetting>(description.settings.size());
    for (size_t at = 0; at < settings.size(); ++at)
      settings[at] = {std::string_view(description.settings[at].first),
                      std::string_view(description.settings[at].second)};
    topic.settings = settings;
  }

  const RequestContextPtr context_;
  const ImagePtr image_;
  const std::string url_;
  const remote::StopFlag stop_;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const Request& request) {
  constexpr Duration kListingTimeMax = Duration::from_s(25);
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::alter)) {
    return respond_with_top_level_error<Response>(
        *context, request, ErrorCode::cluster_authorization_failed,
        "Cluster authorization failed. This needs permission to ALTER the cluster.");
  }
  Bucket* bucket = services.options.bucket;
  if (bucket == nullptr) {
    return respond_with_top_level_error<Response>(*context, request, ErrorCode::invalid_config,
                                                  "The node has no bucket. Start it with ottla.remote.url.");
  }
  const auto stop = std::make_shared<std::atomic<bool>>(false);
  auto job =
      std::make_unique<remote::ListTopics>(*bucket, std::string(request.cursor.view()), limits::kListedRemoteTopicsMax);
  job->set_stop_flag(stop);
  services.purgatory->await_job(
      services.jobs->start(std::move(job)),
      std::make_unique<DelayedListing>(std::move(context), services.image, bucket->url(""), stop),
      services.now + kListingTimeMax);
}

}  // namespace ottla::api::list_remote_topics
