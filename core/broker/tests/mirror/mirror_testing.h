// A broker with the mirror topic "m", which has one partition.
#pragma once

#include "core/broker/tests/broker_testing.h"
#include "core/protocol/wire/messages/1000_mirror_append.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"

namespace ottla {

struct MirrorHost : BrokerHost {
  static constexpr std::string_view kToken = "cluster/topic/1";

  explicit MirrorHost(Settings topic = {}, Settings node = {}) : BrokerHost(std::move(node)) {
    topic["ottla.mirror.source"] = kToken;
    create_topic("m", 1, topic);
    client = connect();
  }

  // Like call(), but it lets time pass if the broker waits for that.
  template <wire::WireMessage R, wire::WireMessage M>
  const R& ask(const M& request, wire::Version version) {
    send(client, request, version);
    settle();
    for (int step = 0; step < 1000 && !has_response(client); ++step) pass(Duration::from_ms(10));
    return receive<R>(client);
  }

  const wire::MirrorAppendResponse::Partition& append(const wire::MirrorAppendRequest::Partition& partition,
                                                      std::string_view token = kToken, bool is_query = false) {
    const wire::MirrorAppendRequest::Topic topic{"m", token, std::span(&partition, 1)};
    return ask<wire::MirrorAppendResponse>(wire::MirrorAppendRequest{is_query, 0, std::span(&topic, 1)}, 0)
        .topics[0]
        .partitions[0];
  }

  // Sets or deletes a setting of the topic, as a copier with this token does.
  ErrorCode set(std::string_view name, wire::Nullable<wire::String> value, std::string_view token = "") {
    using Request = wire::IncrementalAlterConfigsRequest;
    const Request::Config config{name, static_cast<int8_t>(value ? 0 : 1), value};
    const Request::Resource resource{2, "m", std::span(&config, 1), token};
    return error_from_wire(
        ask<wire::IncrementalAlterConfigsResponse>(Request{std::span(&resource, 1)}, 1).responses[0].error_code);
  }
  ErrorCode promote() { return set("ottla.mirror.source", wire::null); }

  ConnectionId client{0};
};

}  // namespace ottla
