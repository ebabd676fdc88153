#include "core/replication/raft/control_batches.h"

#include <array>
#include <span>

#include "core/foundation/model/limits/quorum.h"
#include "core/protocol/record/control_records.h"
#include "core/protocol/record/record_iterator.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/records/control.h"

namespace ottla {

namespace {

constexpr int16_t kDynamicVotersVersion = 1;  // kraft.version

template <wire::WireMessage M>
void append_control(ControlRecordType type, const M& record, wire::Version version, Timestamp now,
                    BatchBuilder& builder) {
  const auto key = control_key(type);
  BytesBuffer value;
  const auto encoded = wire::encode(record, version, value);
  OTTLA_ASSERT(encoded.ok());
  builder.append({.timestamp = now, .key = BytesView(key), .value = value.view()});
}

using RemovedVoters = std::array<wire::VotersRecord::RemovedVoter, limits::kQuorumVotersMax>;
std::span<wire::VotersRecord::RemovedVoter> list(const VoterSet& voters, RemovedVoters& into) {
  size_t count = 0;
  for (const Voter& voter : voters)
    into[count++] = {.voter_id = voter.id.value(), .voter_directory_id = voter.directory};
  return std::span(into).first(count);
}

void append_voters_record(const QuorumMembers& members, Timestamp now, BatchBuilder& builder) {
  std::array<wire::VotersRecord::Voter, limits::kQuorumVotersMax> voters;
  RemovedVoters removed;
  RemovedVoters replaced;
  RemovedVoters awaited;
  size_t count = 0;
  for (const Voter& voter : members.voters) {
    wire::VotersRecord::Voter& entry = voters[count++];
    entry.voter_id = voter.id.value();
    entry.voter_directory_id = voter.directory;
    entry.k_raft_version_feature = {.min_supported_version = 0, .max_supported_version = kDynamicVotersVersion};
  }
  wire::VotersRecord record;
  record.voters = std::span(voters).first(count);
  record.ottla_removed_voters = list(members.removed, removed);
  record.ottla_replaced_voters = list(members.replaced, replaced);
  record.ottla_awaited_voters = list(members.awaited, awaited);
  append_control(ControlRecordType::kraft_voters, record, 0, now, builder);
}

void append_voters(const QuorumMembers& members, Timestamp now, BatchBuilder& builder) {
  wire::KRaftVersionRecord quorum_version;
  quorum_version.k_raft_version = kDynamicVotersVersion;
  append_control(ControlRecordType::kraft_version, quorum_version, 0, now, builder);
  append_voters_record(members, now, builder);
}

using ChangeVoters = std::array<wire::LeaderChangeMessage::Voter, limits::kQuorumVotersMax>;
std::span<wire::LeaderChangeMessage::Voter> list(const VoterSet& voters, ChangeVoters& into) {
  size_t count = 0;
  for (const Voter& voter : voters) into[count++].voter_id = voter.id.value();
  return std::span(into).first(count);
}

BatchOptions control_batch(Offset base, LeaderEpoch epoch) {
  return {.base_offset = base, .leader_epoch = epoch, .control = true};
}

}  // namespace

Bytes epoch_start_batch(const LeaderChangeInfo& start, LeaderEpoch epoch, Timestamp now, BatchBuilder& builder) {
  BytesBuffer out;
  builder.start(control_batch(Offset(0), epoch), out);
  ChangeVoters all;
  ChangeVoters granted;
  wire::LeaderChangeMessage change;
  change.version = 0;  // Kafka declares version 1, too, but reads every such record as version 0
  change.leader_id = start.leader.id.value();
  change.voters = list(start.voters, all);
  change.granting_voters = list(start.granted, granted);
  append_control(ControlRecordType::leader_change, change, change.version, now, builder);
  if (start.with_voters) append_voters({.voters = start.voters, .awaited = start.awaited}, now, builder);
  builder.finish();
  return out.freeze();
}

Bytes voters_batch(const QuorumMembers& members, LeaderEpoch epoch, Timestamp now, BatchBuilder& builder) {
  BytesBuffer out;
  builder.start(control_batch(Offset(0), epoch), out);
  append_voters_record(members, now, builder);
  builder.finish();
  return out.freeze();
}

int32_t append_snapshot_start(const QuorumMembers& members, Timestamp last_contained, LeaderEpoch epoch, Timestamp now,
                              BatchBuilder& builder, BytesBuffer& out) {
  builder.start(control_batch(Offset(0), epoch), out);
  wire::SnapshotHeaderRecord header;
  header.last_contained_log_timestamp = last_contained.ms();
  append_control(ControlRecordType::snapshot_header, header, 0, now, builder);
  append_voters(members, now, builder);
  const int32_t count = builder.record_count();
  builder.finish();
  return count;
}

void append_snapshot_end(Offset offset, LeaderEpoch epoch, Timestamp now, BatchBuilder& builder, BytesBuffer& out) {
  builder.start(control_batch(offset, epoch), out);
  append_control(ControlRecordType::snapshot_footer, wire::SnapshotFooterRecord{}, 0, now, builder);
  builder.finish();
}

FormatResult<QuorumMembers> read_voters(BytesView value) {
  wire::Arena arena;
  wire::VotersRecord content;
  if (!wire::decode(value, 0, arena, content).ok()) return Failure(FormatError::bad_text);
  const auto read = [](const auto& listed, VoterSet& into) {
    if (listed.size() > limits::kQuorumVotersMax) return false;
    for (const auto& voter : listed) into.put({.id = BrokerId(voter.voter_id), .directory = voter.voter_directory_id});
    return true;
  };
  QuorumMembers members;
  if (!read(content.voters, members.voters) || !read(content.ottla_removed_voters, members.removed) ||
      !read(content.ottla_replaced_voters, members.replaced) || !read(content.ottla_awaited_voters, members.awaited)) {
    return Failure(FormatError::too_large);
  }
  return members;
}

bool begins_epoch(const BatchView& batch, DecompressionScratch& scratch) {
  RecordIterator records(batch, scratch);
  RecordView record;
  const auto more = records.next(record);
  if (!more.ok() || !*more || !record.has_key()) return false;
  const auto type = read_control_key(*record.key());
  return type.ok() && *type == ControlRecordType::leader_change;
}

FormatResult<std::optional<QuorumMembers>> voters_in(const BatchView& batch, DecompressionScratch& scratch) {
  std::optional<QuorumMembers> members;
  RecordIterator records(batch, scratch);
  RecordView record;
  while (true) {
    const auto more = records.next(record);
    if (!more.ok()) return Failure(FormatError::bad_text);
    if (!*more) return members;
    const auto type = record.has_key() ? read_control_key(*record.key()) : ControlRecordType::unknown;
    if (!type.ok()) return Failure(FormatError::bad_text);
    if (*type != ControlRecordType::kraft_voters || !record.has_value()) continue;
    OTTLA_TRY(members, read_voters(*record.value()));
  }
}

}  // namespace ottla
