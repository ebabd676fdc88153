#include "core/broker/tests/share/share_testing.h"

#include <gtest/gtest.h>

#include "core/protocol/wire/messages/21_delete_records.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/protocol/wire/messages/76_share_group_heartbeat.h"
#include "core/protocol/wire/messages/79_share_acknowledge.h"
#include "core/protocol/wire/messages/91_alter_share_group_offsets.h"

namespace ottla::share_test {
namespace {

std::string name_of(int16_t error) { return std::string(error_name(error_from_wire(error))); }

template <class Request>
void send_with_acks(ShareMember& member, Request request, const std::vector<Ack>& acks) {
  std::vector<typename Request::AcknowledgementBatch> batches;
  for (const Ack& ack : acks) batches.push_back({ack.first, ack.last, ack.types});
  std::vector<typename Request::Partition> partitions;
  for (const int32_t index : member.partitions) partitions.push_back({index, {}});
  if (!acks.empty()) partitions[0].acknowledgement_batches = batches;
  const typename Request::Topic topic{member.topic, partitions};
  request.topics = std::span(&topic, 1);
  request.share_session_epoch = member.request.share_session_epoch++;
  member.host.send(member.connection, request, member.version);
}

bool has_responded(ShareMember& member) {
  member.host.pass(Duration::from_ms(5));
  return member.host.has_response(member.connection);
}

}  // namespace

ShareHost::ShareHost(Settings node) : TransactionHost(std::move(node)) {
  configure({{"share.auto.offset.reset", "earliest"}});
  use_topic("a");
}

void ShareHost::configure(const Settings& of_group) {
  using Request = wire::IncrementalAlterConfigsRequest;
  std::vector<Request::Config> configs;
  for (const auto& [name, value] : of_group) configs.push_back({name.c_str(), 0, value.c_str()});
  const Request::Resource group{32, "g", configs};
  const auto& response = call_and_wait<wire::IncrementalAlterConfigsResponse>(Request{std::span(&group, 1)}, 1);
  EXPECT_EQ(response.responses[0].error_code, 0);
}

void ShareHost::use_topic(const std::string& name) {
  topic = name;
  const wire::String subscribed = topic.c_str();
  for (const int32_t epoch : {0, -1}) {
    const wire::ShareGroupHeartbeatRequest request{"g", "founder", epoch, {}, std::span(&subscribed, 1)};
    EXPECT_EQ(call_and_wait<wire::ShareGroupHeartbeatResponse>(request, 1).error_code, 0);
  }
}

void ShareHost::append(const TestBatch& batch, int32_t partition) {
  const SinglePartitionProduce produce(topic, partition, make_batch(batch));
  EXPECT_EQ(only(call_and_wait<wire::ProduceResponse>(produce.request, 9)).error_code, 0);
}

void ShareHost::delete_records(int64_t end) {
  using Request = wire::DeleteRecordsRequest;
  const Request::Partition partition{0, end};
  const Request::Topic requested{topic.c_str(), std::span(&partition, 1)};
  const auto& response = call_and_wait<wire::DeleteRecordsResponse>(Request{std::span(&requested, 1), 1000}, 2);
  EXPECT_EQ(response.topics[0].partitions[0].low_watermark, end);
}

void ShareHost::reset_to(int64_t offset) {
  using Request = wire::AlterShareGroupOffsetsRequest;
  const Request::Partition partition{0, offset};
  const Request::Topic requested{topic.c_str(), std::span(&partition, 1)};
  EXPECT_EQ(call_and_wait<wire::AlterShareGroupOffsetsResponse>(Request{"g", std::span(&requested, 1)}, 0).error_code,
            0);
}

const wire::DescribeShareGroupOffsetsResponse::Partition& ShareHost::progress() {
  using Request = wire::DescribeShareGroupOffsetsRequest;
  const int32_t partition = 0;
  const Request::Topic requested{topic.c_str(), std::span(&partition, 1)};
  const Request::Group group{"g", std::span(&requested, 1)};
  const auto& response = call_and_wait<wire::DescribeShareGroupOffsetsResponse>(Request{std::span(&group, 1)}, 1);
  return response.groups[0].topics[0].partitions[0];
}

int64_t ShareHost::metric(const std::string& name) {
  std::string page;
  broker().write_metrics(page);
  const std::string start = "\nottla_share_" + name + " ";
  return std::stoll(page.substr(page.find(start)).substr(start.size()));
}

ShareMember::ShareMember(ShareHost& broker, const char* id, const Principal& principal)
    : host(broker), connection(host.connect(ListenerId(0), principal)), topic(host.topic_id(host.topic)) {
  request.group_id = "g";
  request.member_id = id;
  request.max_wait_ms = 600'000;
  request.share_acquire_mode = 1;
}

std::string ShareMember::fetch(int32_t count, const std::vector<Ack>& acks) {
  start_fetch(count, acks, 0);
  return fetched();
}

void ShareMember::start_fetch(int32_t count, const std::vector<Ack>& acks, int32_t min_bytes) {
  request.max_records = count;
  request.min_bytes = min_bytes;
  send_with_acks(*this, request, acks);
  host.settle();
}

std::string ShareMember::fetched() {
  if (!has_responded(*this)) return "waits";
  const auto& response = host.receive<wire::ShareFetchResponse>(connection);
  if (response.error_code != 0) return "request:" + name_of(response.error_code);
  std::string text;
  const auto add = [&](const std::string& word) { text += (text.empty() ? "" : " ") + word; };
  for (const auto& of_topic : response.responses) {
    for (const auto& partition : of_topic.partitions) {
      const std::string at = partition.partition_index == 0 ? "" : std::to_string(partition.partition_index) + ":";
      if (partition.acknowledge_error_code != 0) add(at + "ack:" + name_of(partition.acknowledge_error_code));
      if (partition.error_code != 0) add(at + name_of(partition.error_code));
      for (const auto& range : partition.acquired_records) {
        add(at + std::to_string(range.first_offset) + "-" + std::to_string(range.last_offset) + "x" +
            std::to_string(range.delivery_count));
      }
      records = partition.records.view();
      EXPECT_EQ(records.empty(), partition.acquired_records.empty());
    }
  }
  return text;
}

std::string ShareMember::acknowledge(const std::vector<Ack>& acks) {
  send_with_acks(*this, wire::ShareAcknowledgeRequest{request.group_id, request.member_id, 0, request.is_renew_ack, {}},
                 acks);
  return acknowledged();
}

std::string ShareMember::acknowledged() {
  if (!has_responded(*this)) return "waits";
  const auto& response = host.receive<wire::ShareAcknowledgeResponse>(connection);
  if (response.error_code != 0) return "request:" + name_of(response.error_code);
  return name_of(response.responses[0].partitions[0].error_code);
}

std::vector<std::string> describe_records(BytesView batches) {
  const auto text = [](std::optional<BytesView> bytes) { return std::string(bytes ? bytes->text() : "null"); };
  std::vector<std::string> lines;
  DecompressionScratch scratch;
  while (!batches.empty()) {
    const BatchView batch = *BatchView::first_of(batches);
    EXPECT_TRUE(batch.crc_matches());
    RecordIterator iterator(batch, scratch);
    for (RecordView record; *iterator.next(record);) {
      lines.push_back(std::to_string(record.offset().value()) + " " + text(record.key()) + "=" + text(record.value()));
      for (const HeaderView header : record.headers())
        lines.back() += " " + text(header.key) + "=" + text(header.value);
    }
    batches = batches.from(batch.size());
  }
  return lines;
}

}  // namespace ottla::share_test
