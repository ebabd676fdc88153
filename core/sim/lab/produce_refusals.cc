#include "core/sim/lab/produce_refusals.h"

#include <utility>

#include "core/broker/api/served.h"
#include "core/broker/connection/request_interceptor.h"
#include "core/protocol/wire/messages/00_produce.h"

namespace ottla::sim {

namespace {

class ProduceRefuser final : public RequestInterceptor {
 public:
  ProduceRefuser(Services& services, size_t& count) : services_(services), count_(count) {}

  void begin(const SupportedApi& api, RequestContextPtr context) override {
    if (count_ == 0 || api.key != wire::message_of<wire::ProduceRequest>().key)
      return api.handle(services_, std::move(context));
    --count_;
    const auto* request = static_cast<const wire::ProduceRequest*>(decode_body(*context, services_));
    if (request != nullptr) refuse(*context, *request);
  }
  void on_errors(RequestContext&, std::span<const int16_t>, std::span<const Bytes>) override {}
  bool turn(bool) override { return false; }
  [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }

 private:
  static void refuse(RequestContext& context, const wire::ProduceRequest& request) {
    // As in Kafka, a producer that expects no response learns of an error by losing its connection.
    if (request.acks == 0) return context.close_connection("a refused request with acks=0");
    const auto topics = context.arena().array<wire::ProduceResponse::Topic>(request.topic_data.size());
    for (size_t i = 0; i < topics.size(); ++i) {
      const wire::ProduceRequest::Topic& topic = request.topic_data[i];
      const auto partitions = context.arena().array<wire::ProduceResponse::Partition>(topic.partition_data.size());
      for (size_t at = 0; at < partitions.size(); ++at) {
        partitions[at].index = topic.partition_data[at].index;
        partitions[at].error_code = static_cast<int16_t>(ErrorCode::not_enough_replicas);
        partitions[at].base_offset = -1;
        partitions[at].error_message = std::string_view("The simulation made the node refuse this request.");
      }
      topics[i].name = topic.name;
      topics[i].topic_id = topic.topic_id;
      topics[i].partition_responses = partitions;
    }
    wire::ProduceResponse response;
    response.responses = topics;
    context.respond(response);
  }

  Services& services_;
  size_t& count_;
};

}  // namespace

std::shared_ptr<RequestInterceptor> make_produce_refuser(Services& services, size_t& count) {
  return std::make_shared<ProduceRefuser>(services, count);
}

}  // namespace ottla::sim
