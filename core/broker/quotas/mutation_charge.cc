#include "core/broker/quotas/mutation_charge.h"

#include <algorithm>

#include "core/broker/quotas/client_throttle.h"
#include "core/wire/messages/19_create_topics.h"
#include "core/wire/messages/20_delete_topics.h"
#include "core/wire/messages/37_create_partitions.h"

namespace ottla {
namespace {

bool knows_throttling_error(const RequestContext& context) {
  switch (context.header().api_key) {
    case wire::CreateTopicsRequest::kApi.key: return context.version() >= 6;
    case wire::DeleteTopicsRequest::kApi.key: return context.version() >= 5;
    case wire::CreatePartitionsRequest::kApi.key: return context.version() >= 3;
    default: return false;
  }
}

size_t mutated_partition_count(wire::Nullable<wire::String> name, const MetadataImage& before,
                               const MetadataImage& after) {
  const auto count_in = [&](const MetadataImage& image) -> size_t {
    const TopicImage* topic = image.find_topic(name.or_empty().view());
    return topic == nullptr ? 0 : topic->partitions.size();
  };
  const auto [fewer, more] = std::minmax({count_in(before), count_in(after)});
  return more - fewer;
}

}  // namespace

bool MutationCharge::is_refused(const RequestContext& context) {
  ClientThrottle* throttle = context.throttle();
  return throttle != nullptr && knows_throttling_error(context) && throttle->wait_for_mutations();
}

void MutationCharge::settle(RequestContext& context, int16_t api_key, wire::Version version, BytesView body,
                            const MetadataImage& image) const {
  ClientThrottle* throttle = context.throttle();
  if (throttle == nullptr || before_ == nullptr) return;
  size_t count = 0;
  const auto count_in = [&]<class Response, class Topics>(Topics Response::*topics) {
    Response response;
    if (api_key != Response::kApi.key || !wire::decode(body, version, context.arena(), response).ok()) return;
    for (const auto& topic : response.*topics) {
      if (topic.error_code == 0) count += mutated_partition_count(topic.name, *before_, image);
    }
  };
  count_in(&wire::CreateTopicsResponse::topics);
  count_in(&wire::DeleteTopicsResponse::responses);
  count_in(&wire::CreatePartitionsResponse::results);
  if (count == 0) return;
  throttle->charge_mutations(count);
  if (!knows_throttling_error(context)) throttle->wait_for_mutations();
}

}  // namespace ottla
