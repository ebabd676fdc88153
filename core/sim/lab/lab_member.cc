#include "core/sim/lab/lab_member.h"

namespace ottla::sim {

GroupConsumerOptions LabMember::next_options() {
  GroupConsumerOptions options{
      .member = {.group = membership_.group, .id = {}, .topics = {membership_.topic}},
      .fetcher = {.read_committed = true},
  };
  options.member.id = name_ + "-" + std::to_string(++processes_);
  options.member.classic = membership_.classic;
  options.member.session_timeout = world_.session();
  options.member.heartbeat_interval = world_.session() / 10;
  options.member.rebalance_timeout = membership_.poll;
  options.commit_interval = membership_.commit;
  options.poll_interval_max = membership_.poll;
  return options;
}

std::deque<LabMember::ProcessedRecord> LabMember::next_records(GroupConsumer& consumer) {
  for (GroupConsumer::PollResult taken; consumer.poll(taken);) {
    std::deque<ProcessedRecord> records;
    std::vector<int64_t> offsets;
    const auto read = for_each_record(taken.fetched, scratch_, [&](const BatchView&, const RecordView& record) {
      offsets.push_back(record.offset().value());
      records.push_back({.partition = taken.fetched.partition,
                         .offset = record.offset(),
                         .value = std::string(record.value().value_or(BytesView()).text())});
    });
    OTTLA_ASSERT(read.ok());  // nothing is damaged in a lab
    if (consumer.deliver(offsets) && !records.empty()) return records;
  }
  return {};
}

Table LabMember::handled() const {
  using Kind = Table::Kind;
  Table table({{"ms", Kind::decimal}, {"record", Kind::text}, {"partition", Kind::integer}, {"offset", Kind::integer}});
  for (const ProcessedRecord& record : processed_)
    table.add(ms_of(record.at), record.value, record.partition.partition, record.offset);
  return table;
}

}  // namespace ottla::sim
