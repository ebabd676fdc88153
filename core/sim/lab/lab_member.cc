#include "core/sim/lab/lab_member.h"

#include "core/sim/lab/stored_log.h"

namespace ottla::sim {

namespace {

constexpr size_t kPollRecordsDefault = 500;  // as in Java's client and in Python's poll()

}  // namespace

void LabMember::Membership::configure(Step& step, const ClientSettings& settings) {
  if (step.has_error()) return;
  if (settings.is_set("group.id")) group = settings.default_group();
  if (group.empty()) step.reject("group.id must not be empty", ErrorCode::bad_setting);
  if (group == "producer") step.reject("the members of this group would have the names of producers; choose another");
  client = settings.client();
  consumer = settings.group_consumer();
  poll_records_max = settings.is_set("max.poll.records") ? settings.poll_records_max() : kPollRecordsDefault;
}

Duration LabMember::session() const {
  const MemberOptions& member = membership_.consumer.member;
  return member.classic ? member.session_timeout : world_.session();
}

GroupConsumerOptions LabMember::next_options() {
  GroupConsumerOptions options = membership_.consumer;
  options.member.group = membership_.group;
  options.member.topics = {membership_.topic};
  options.member.id = name_ + "-" + std::to_string(++processes_);
  options.wall_clock = [&world = world_] { return world.wall_time(); };
  return options;
}

// A poll returns the same fetch until all of it is delivered. Decoding it each time would take quadratic time.
void LabMember::decode(const CompletedFetch& fetched) {
  const bool is_same = !unpolled_.empty() && decoded_.view().data() == fetched.records.view().data();
  if (is_same && unpolled_.front().offset == fetched.position) return;
  decoded_ = fetched.records;
  unpolled_.clear();
  const auto read = for_each_record(fetched, scratch_, [&](const BatchView&, const RecordView& record) {
    unpolled_.push_back({.partition = fetched.partition,
                         .offset = record.offset(),
                         .key = key_of(record),
                         .value = unpadded(record.value().value_or(BytesView())),
                         .source = fetched.source});
  });
  OTTLA_ASSERT(read.ok());  // nothing is damaged in a lab
}

LabResult<std::deque<LabMember::ProcessedRecord>> LabMember::next_records(GroupConsumer& consumer) {
  std::deque<ProcessedRecord> records;
  for (GroupConsumer::PollResult taken; records.empty() && consumer.poll(taken);) {
    const CompletedFetch& fetched = taken.fetched;
    if (fetched.error != ErrorCode::none) {
      return Failure(LabError{fetched.error, "cannot read " + fetched.partition.text() + " at offset " +
                                                 std::to_string(fetched.position.value()) + ": " +
                                                 std::string(error_info(fetched.error).description)});
    }
    const PartitionImage* image = world_.image()->find_partition(fetched.partition.topic, fetched.partition.partition);
    std::vector<int64_t> offsets;
    decode(fetched);
    while (!unpolled_.empty() && records.size() < membership_.poll_records_max) {
      ProcessedRecord& record = records.emplace_back(std::move(unpolled_.front()));
      unpolled_.pop_front();
      record.is_from_follower = image != nullptr && image->leader != fetched.source;
      offsets.push_back(record.offset.value());
    }
    if (unpolled_.empty()) decoded_ = Bytes();
    const bool is_delivered =
        unpolled_.empty() ? consumer.deliver(offsets) : consumer.deliver_below(unpolled_.front().offset, offsets);
    if (!is_delivered) records.clear();
  }
  consumer.set_waiting(records.empty());
  // The consumer repeats by itself what has failed with a retriable error.
  ConsumerError error = consumer.take_error();
  if (error.code == ErrorCode::none || is_retriable(error.code)) return records;
  return Failure(LabError{error.code, std::move(error.text)});
}

Table LabMember::handled() const {
  using Kind = Table::Kind;
  Table table({{"ms", Kind::decimal},
               {"record", Kind::text},
               {"key", Kind::text},
               {"partition", Kind::integer},
               {"offset", Kind::integer},
               {"node", Kind::integer}});
  for (const ProcessedRecord& record : processed_)
    table.add(ms_of(record.at), record.value, record.key, record.partition.partition, record.offset, record.source);
  return table;
}

}  // namespace ottla::sim
