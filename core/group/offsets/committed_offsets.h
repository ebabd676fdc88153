// The offsets that groups have committed: how far each group has read.
//
// This class knows nothing of members. The coordinator asks the groups whether a client may commit, and which topics
// are read, and hands their answers in. It has no soft state either: everything that it tells is what the log says.
//
//   offset_commit.cc     OffsetCommit, TxnOffsetCommit
//   offset_fetch.cc      OffsetFetch
//   offset_deletion.cc   offsets that go: on request, with age, with their topic, with their group
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/group/group_context.h"
#include "core/group/group_reply.h"
#include "core/group/state/group_state.h"
#include "core/wire/messages/08_offset_commit.h"
#include "core/wire/messages/09_offset_fetch.h"
#include "core/wire/messages/28_txn_offset_commit.h"
#include "core/wire/messages/47_offset_delete.h"

namespace ottla {

// What the members of a group do with its offsets.
struct OffsetUse {
  std::function<bool(std::string_view topic)> reads;  // some member reads the topic: its offsets stay
  bool may_expire = true;
  Timestamp empty_since = Timestamp::none();  // when the last member left, if the group had members
};

class CommittedOffsets {
 public:
  CommittedOffsets(const GroupContext& context, Journal& journal, const GroupState& hard)
      : context_(context), journal_(journal), hard_(hard) {}

  // `refused` is what the group says about the client. An error there is the answer for every partition.
  void commit(const wire::OffsetCommitRequest& request, ErrorCode refused, Timestamp wall, GroupReplyPtr reply);
  void commit(const wire::TxnOffsetCommitRequest& request, ErrorCode refused, Timestamp wall, GroupReplyPtr reply);

  // Tells what is committed in the log and cannot be lost, as far as this node knows: a node that was replaced as
  // leader without hearing of it would tell old offsets. `out` keeps views of the hard state (valid until the next
  // turn) and of `arena`.
  void fetch(const wire::OffsetFetchRequest::Group& request, bool require_stable, wire::Arena& arena,
             wire::OffsetFetchResponse::Group& out) const;

  // `refused`: as in commit().
  void remove(const wire::OffsetDeleteRequest& request, ErrorCode refused, const OffsetUse& use, GroupReplyPtr reply);
  // These three write in parts. False: a part could not be written, and the rest is still there.
  bool remove_group(std::string_view group) { return remove_all(hard_.offset_keys(group)); }
  bool remove_topics(const std::set<std::string, std::less<>>& topics);
  bool expire(std::string_view group, const OffsetUse& use, Timestamp wall);

  // Offsets in open transactions count too.
  [[nodiscard]] bool has(std::string_view group) const { return hard_.has_offsets(group); }

 private:
  template <class Request, class Response>
  void commit(const Request& request, ErrorCode refused, const ProducerIdAndEpoch& transaction,
              std::optional<Timestamp> expires_at, Timestamp wall, GroupReplyPtr reply);
  void fetch_partition(const OffsetKeyView& key, bool require_stable, wire::OffsetFetchResponse::Partition& out) const;
  void fetch_all(std::string_view group, bool require_stable, wire::Arena& arena,
                 wire::OffsetFetchResponse::Group& out) const;
  bool remove_all(const std::vector<OffsetKey>& gone);

  const GroupContext& context_;
  Journal& journal_;
  const GroupState& hard_;
};

}  // namespace ottla
