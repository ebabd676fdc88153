#include "core/coordinators/transaction/tests/transaction_testing.h"

#include "core/coordinators/transaction/transaction_records.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/records/metadata_settings.h"

namespace ottla::transaction_testing {

class TestReply final : public TransactionReply {
 public:
  explicit TestReply(TestRequestPtr request) : request_(std::move(request)) {}
  void prepare(const TransactionResult& result) override { request_->result_ = result; }
  void send() override { ++request_->response_count_; }
  void refuse(ErrorCode error) override {
    ++request_->response_count_;
    request_->result_ = {error};
  }

 private:
  TestRequestPtr request_;
};

ErrorCode TestRequest::error() const {
  EXPECT_EQ(response_count_, 1);
  return result_.error;
}

ProducerIdAndEpoch TestRequest::producer() const {
  EXPECT_EQ(error(), ErrorCode::none);
  return result_.producer;
}

// --- Markers

void TestMarkers::write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) {
  EXPECT_FALSE(markers.partitions.empty());
  requests_.push_back(markers);
  if (hold) {
    waiting_.push_back({markers, std::move(reply)});
  } else {
    take(markers, *reply);
  }
}

void TestMarkers::take(const TransactionMarkers& markers, MarkerReply& reply) {
  for (const TopicPartition& partition : markers.partitions) {
    if (const auto injected = injected_errors.find(partition); injected != injected_errors.end()) {
      reply.on_result(partition, injected->second);
      continue;
    }
    const Key key{{markers.producer.producer.value(), markers.producer.epoch.value()}, partition};
    const auto [at, fresh] = written_.emplace(key, markers.commit);
    if (markers.transaction_version >= kTransactionsV2) {
      EXPECT_EQ(at->second, markers.commit) << "two ends of one transaction in " << partition.text();
    }
    at->second = markers.commit;  // before v2 many transactions share an epoch
    reply.on_result(partition, ErrorCode::none);
  }
}

void TestMarkers::take_waiting() {
  for (Waiting& waiting : std::exchange(waiting_, {})) take(waiting.markers, *waiting.reply);
}

void TestMarkers::drop_waiting() { waiting_.clear(); }

std::optional<bool> TestMarkers::end_of(const ProducerIdAndEpoch& producer, const TopicPartition& partition) const {
  const auto found = written_.find({{producer.producer.value(), producer.epoch.value()}, partition});
  if (found == written_.end()) return std::nullopt;
  return found->second;
}

// --- The fixture

TransactionFixture::TransactionFixture(int16_t level)
    : CoordinatorFixture(Duration::from_ms(500)), client_version(level) {
  context.image = metadata_testing::cluster_of(2, 4);
  context.markers = &markers;
  context.producer_ids = this;
  context.sink = &sink;
  set_level(level);
  start("__transaction_state-0");
}

void TransactionFixture::set_level(int16_t level) {
  wire::FeatureLevelRecord record;
  record.name = kTransactionVersion;
  record.feature_level = level;
  RecordList records;
  records.add(record);
  context.image = metadata_testing::applied(context.image, records);
}

std::unique_ptr<CoordinatorShard> TransactionFixture::make(Timeline& timeline, CoordinatorWriter& writer) {
  return std::make_unique<TransactionCoordinator>(context, timeline, writer);
}

std::optional<ProducerId> TransactionFixture::take() {
  if (ids_left == 0) return std::nullopt;
  --ids_left;
  return ProducerId(next_producer_++);
}

void TransactionFixture::run_until_idle() {
  commit();
  for (int turn = 0; runtime->next_deadline() <= now; ++turn) {
    ASSERT_LT(turn, 1000) << "something is always due";
    runtime->tick(now, wall);
    commit();
  }
}

namespace {

struct Line {
  std::string key;
  std::optional<std::string> value;
  Offset offset;
};

std::string state_of(const std::vector<Line>& lines) {
  Timeline timeline;
  TransactionState state(timeline);
  wire::Arena arena;
  for (const Line& line : lines) {
    timeline.advance(line.offset);
    std::optional<BytesView> value;
    if (line.value) value = BytesView::of(*line.value);
    EXPECT_TRUE(state.replay({line.offset, Timestamp(), BytesView::of(line.key), value, {}}, arena));
  }
  return state.dump();
}

// Keeps the last record of each key, tombstones included, in the order of offsets.
std::vector<Line> compacted(const std::vector<Line>& lines) {
  std::map<std::string, size_t> last;
  for (size_t i = 0; i < lines.size(); ++i) last[lines[i].key] = i;
  std::vector<Line> kept;
  for (size_t i = 0; i < lines.size(); ++i) {
    if (last[lines[i].key] == i) kept.push_back(lines[i]);
  }
  return kept;
}

}  // namespace

void TransactionFixture::expect_replay_matches_at_every_batch() {
  std::vector<Line> lines;
  DecompressionScratch scratch;
  const auto replay = [&](const BatchView& batch) {
    RecordIterator records(batch, scratch);
    RecordView record;
    while (!batch.attributes().control() && records.next(record).value()) {
      std::optional<std::string> value;
      if (record.value()) value = std::string(record.value()->text());
      lines.push_back({std::string(record.key()->text()), value, record.offset()});
    }
  };
  compare_every_prefix(replay, [&](const std::string& live) {
    EXPECT_EQ(state_of(lines), live);
    EXPECT_EQ(state_of(compacted(lines)), live);
  });
}

// --- Producers

TestRequestPtr TransactionFixture::send_init(const std::string& id, const std::optional<ProducerIdAndEpoch>& known,
                                             Duration timeout) {
  auto request = std::make_shared<TestRequest>();
  coordinator().init_producer_id(id, timeout, known, std::make_unique<TestReply>(request));
  return request;
}

TestRequestPtr TransactionFixture::send_add(const std::string& id, const ProducerIdAndEpoch& producer,
                                            std::vector<TopicPartition> partitions) {
  auto request = std::make_shared<TestRequest>();
  coordinator().add_partitions(id, producer, partitions, client_version, std::make_unique<TestReply>(request));
  return request;
}

TestRequestPtr TransactionFixture::send_end(const std::string& id, const ProducerIdAndEpoch& producer, bool commits) {
  auto request = std::make_shared<TestRequest>();
  coordinator().end(id, producer, commits, client_version, std::make_unique<TestReply>(request));
  return request;
}

TestRequestPtr TransactionFixture::init(const std::string& id, const std::optional<ProducerIdAndEpoch>& known,
                                        Duration timeout) {
  auto request = send_init(id, known, timeout);
  run_until_idle();
  return request;
}

TestRequestPtr TransactionFixture::add(const std::string& id, const ProducerIdAndEpoch& producer,
                                       std::vector<TopicPartition> partitions) {
  auto request = send_add(id, producer, std::move(partitions));
  run_until_idle();
  return request;
}

TestRequestPtr TransactionFixture::end(const std::string& id, const ProducerIdAndEpoch& producer, bool commits) {
  auto request = send_end(id, producer, commits);
  run_until_idle();
  return request;
}

ProducerIdAndEpoch TransactionFixture::begin(const std::string& id, const std::vector<TopicPartition>& partitions,
                                             Duration timeout) {
  const ProducerIdAndEpoch producer = init(id, std::nullopt, timeout)->producer();
  EXPECT_EQ(add(id, producer, partitions)->error(), ErrorCode::none);
  return producer;
}

std::string TransactionFixture::status(const std::string& id) {
  wire::Arena arena;
  wire::DescribeTransactionsResponse::TransactionState described;
  coordinator().describe(id, arena, described);
  if (described.error_code != 0) return std::string(error_name(error_from_wire(described.error_code)));
  return std::string(described.transaction_state.view());
}

std::vector<TopicPartition> TransactionFixture::described_partitions(const std::string& id) {
  wire::Arena arena;
  wire::DescribeTransactionsResponse::TransactionState described;
  coordinator().describe(id, arena, described);
  std::vector<TopicPartition> partitions;
  for (const auto& topic : described.topics) {
    for (const int32_t index : topic.partitions) {
      partitions.push_back({std::string(topic.topic.view()), PartitionIndex(index)});
    }
  }
  return partitions;
}

TransactionPtr TransactionFixture::find(const std::string& id) {
  const TransactionPtr* found = coordinator().hard_state().transactions.find(id);
  return found == nullptr ? nullptr : *found;
}

void TransactionFixture::inject(const std::string& id, const Transaction& transaction) {
  CoordinatorRecords records;
  add_transaction(records, id, transaction, 1);
  EXPECT_EQ(runtime->writer().write(records), ErrorCode::none);
  fail_over();
}

}  // namespace ottla::transaction_testing
