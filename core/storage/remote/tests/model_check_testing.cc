#include "core/storage/remote/tests/model_check_testing.h"

#include <array>

#include "core/storage/remote/rules.h"

// Numbers go into bytes all the time, and fit.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"

namespace ottla::remote::model {
namespace {

using Kind = RemoteLogChange::Kind;

constexpr int kOffsetsMax = 3;
constexpr int kUploadsMax = 6;

// A record is known by the epoch and the cluster that wrote it. Zero is no record.
using Records = std::array<uint8_t, kOffsetsMax>;
uint8_t record_of(int epoch, int cluster) { return 2 * (epoch + 1) + cluster; }
LeaderEpoch epoch_of(uint8_t record) { return LeaderEpoch(record / 2 - 1); }

struct Range {
  uint8_t start, end;
};

// Upload 0 stands for the empty record of version 0.
struct Upload {
  uint8_t start, end;
  uint8_t take_over_count, version;
  // Orders the nonces of uploads with the same end and version.
  uint8_t nonce;
  // The root leads to these records, which lie in the objects of these uploads.
  Records records, objects;
  bool has_object : 1, needs_object : 1, has_root : 1, is_root_in_flight : 1;
  // The commit has been sent.
  bool is_sent : 1, is_take_over : 1, was_committed : 1;
  uint8_t cluster : 1;
  uint8_t epoch, previous;
  Range foreign;
};

struct Record {
  uint8_t root, start;
  RemoteLogState state;
  bool is_halted;
  Range foreign;
};

struct Broker {
  // The broker believes that it leads in this epoch, and that this is the record.
  bool leads;
  uint8_t epoch;
  Record image;
  uint8_t local_start, end;
  Records log;
  // The round is at this upload.
  uint8_t upload;
  enum Phase : uint8_t { idle, confirming, writing, committing, emptying } phase;
  // The roots that the sweep or the emptying has yet to look at, a bit for each.
  bool sweeps;
  uint8_t listed;
};

struct Cluster {
  bool has_record;
  Record record;
  uint8_t epoch, leader;
  Broker brokers[2];
};

enum class Violation : uint8_t {
  none,
  start_falls,
  history_changes,
  halted_deletes,
  former_owner_writes,
  attached_is_stuck,
  folder_is_left,
};

struct State {
  Upload uploads[kUploadsMax + 1];
  Cluster clusters[2];
  uint8_t upload_count, election_count;
  // These only serve the invariants. The owner has committed `history` to the bucket, and may have lost nothing of it
  // from `deleted` on.
  Records history;
  uint8_t deleted, owner;
  bool has_rolled_back, is_in_doubt;
  Violation violation;
};

struct Label {
  const char* what;
  int cluster = -1;
  int broker = -1;
  int number = -1;

  explicit operator std::string() const {
    return (cluster < 0 ? "" : std::string("cluster ") + char('A' + cluster) + ": ") +
           (broker < 0 ? "" : "broker " + std::to_string(broker) + " ") + what +
           (number < 0 ? "" : " " + std::to_string(number));
  }
};

// --- Between the model's values and the real ones

UploadId id_of(const State& s, int u) {
  const Upload& upload = s.uploads[u];
  return {Offset(upload.end), upload.take_over_count * kTakeOverVersionStep + upload.version,
          Uuid{{upload.nonce, static_cast<uint8_t>(u)}}};
}

RootSummary summary_of(const State& s, int u) {
  const Upload& upload = s.uploads[u];
  const LeaderEpoch last = upload.start < upload.end ? epoch_of(upload.records[upload.end - 1]) : kNoLeaderEpoch;
  return {.upload = id_of(s, u), .start = Offset(upload.start), .all = {Offset(upload.end), last}};
}

RemoteLog log_of(const State& s, const Record& record) {
  return {.topic = {},
          .index = {},
          .folder = {},
          .state = record.state,
          .start = Offset(record.start),
          .root = summary_of(s, record.root),
          .halt_reason = record.is_halted ? "halted" : "",
          .foreign = {Offset(record.foreign.start), Offset(record.foreign.end)}};
}

// The roots in the bucket, in the order of a listing.
struct Listing {
  explicit Listing(const State& s) {
    for (int u = 1; u <= s.upload_count; ++u) {
      if (!s.uploads[u].has_root) continue;
      size_t at = count++;
      for (; at > 0 && id_of(s, u) < ids[at - 1]; --at) ids[at] = ids[at - 1];
      ids[at] = id_of(s, u);
      bits |= 1 << u;
    }
  }
  [[nodiscard]] std::span<const UploadId> roots() const { return {ids.data(), count}; }

  std::array<UploadId, kUploadsMax> ids;
  size_t count = 0;
  uint8_t bits = 0;
};

// Returns the root that InspectFolder finds for a log that is not owned, or 0.
int newest_complete(const State& s) {
  int newest = 0;
  for (int u = 1; u <= s.upload_count; ++u) {
    const Upload& upload = s.uploads[u];
    const bool is_complete = upload.has_object || !upload.needs_object || upload.start == upload.end;
    if (upload.has_root && is_complete && id_of(s, newest) < id_of(s, u)) newest = u;
  }
  return newest;
}

// Returns the log start that InspectFolder finds with that root.
int newest_start(const State& s, int newest) {
  int start = s.uploads[newest].start;
  for (int u = 1; newest != 0 && u <= s.upload_count; ++u) {
    if (s.uploads[u].has_root && id_of(s, u).version >= id_of(s, newest).version)
      start = std::max<int>(start, s.uploads[u].start);
  }
  return start;
}

bool can_read(const State& s, int u, int offset) {
  const Upload& root = s.uploads[u];
  return root.has_root && root.records[offset] != 0 && s.uploads[root.objects[offset]].has_object;
}

bool may_write(const Record& record) { return record.state == RemoteLogState::owned && !record.is_halted; }
bool is_live(const Cluster& cluster) { return cluster.has_record && cluster.record.state < RemoteLogState::deleted; }

// --- What a broker does

void drop_below(Broker& broker, int offset) {
  broker.local_start = std::max<int>(broker.local_start, offset);
  broker.end = std::max(broker.end, broker.local_start);
  std::fill_n(broker.log.begin(), broker.local_start, 0);
}

void cut_at(Broker& broker, int offset) {
  broker.end = std::min<int>(broker.end, offset);
  broker.local_start = std::min(broker.local_start, broker.end);
  std::fill(broker.log.begin() + broker.end, broker.log.end(), 0);
}

void end_round(Broker& broker) { broker.upload = broker.phase = Broker::idle; }
void end_sweep(Broker& broker) { broker.listed = broker.sweeps = false; }

void stop(Broker& broker) {
  end_round(broker);
  end_sweep(broker);
  broker.epoch = broker.leads = false;
  broker.image = {};
}

// The leader gets the latest image. In a new epoch it applies rule 6.
void catch_up(State& s, int c) {
  Cluster& cluster = s.clusters[c];
  Broker& broker = cluster.brokers[cluster.leader];
  if (!broker.leads || broker.epoch != cluster.epoch) {
    stop(broker);
    const RemoteLog log = log_of(s, cluster.record);
    const int common = std::min<int>(broker.end, log.end().value());
    const LeaderEpoch epoch = common > 0 ? epoch_of(broker.log[common - 1]) : kNoLeaderEpoch;
    if (judge_leader_log(log, {Offset(broker.local_start), Offset(broker.end), epoch}) != LogVerdict::keep) {
      cut_at(broker, 0);
      drop_below(broker, log.upload_offset().value());
    }
  }
  broker.leads = true;
  broker.epoch = cluster.epoch;
  broker.image = cluster.record;
  if (!may_write(broker.image)) end_sweep(broker);
}

// --- What the controller does

void note_commit(State& s, int c, Kind kind) {
  Upload& root = s.uploads[s.clusters[c].record.root];
  if (c != s.owner || kind == Kind::adopt) return;
  root.was_committed = c == 0;
  s.is_in_doubt &= kind != Kind::take_over;
  for (int offset = std::max(root.start, s.deleted); offset < root.end; ++offset) {
    if (s.history[offset] != 0 && s.history[offset] != root.records[offset]) s.violation = Violation::history_changes;
    s.history[offset] = root.records[offset];
  }
}

// Returns whether the controller accepts the change. Its sender has decided on `changed` in `epoch`.
bool request(State& s, int c, Kind kind, const Record& changed, int previous, int epoch) {
  Cluster& cluster = s.clusters[c];
  const RemoteLogChange change{kind, log_of(s, changed), LeaderEpoch(epoch), id_of(s, previous).version};
  if (!cluster.has_record || change.is_for_tombstone() == is_live(cluster)) return false;
  const RemoteLog before = log_of(s, cluster.record);
  const auto after = apply_change(&before, LeaderEpoch(cluster.epoch), change);
  if (!after.ok()) return false;
  cluster.record = {
      after->root.upload.nonce.bytes[1],
      static_cast<uint8_t>(after->start.value()),
      after->state,
      after->is_halted(),
      {static_cast<uint8_t>(after->foreign.start.value()), static_cast<uint8_t>(after->foreign.end.value())}};
  if (after->start < before.start) s.violation = Violation::start_falls;
  if (after->root != before.root) note_commit(s, c, kind);
  if (needs_new_epoch(before, *after))
    cluster.epoch = std::max<int>(cluster.epoch, after->root.all.last_epoch.value()) + 1;
  if (kind == Kind::remove) {
    cluster.has_record = false;
    cluster.record = {};
  }
  return true;
}

// A broker continues only when its image has the outcome.
bool commit(State& s, int c, int b, Kind kind, const Record& changed) {
  const Broker& broker = s.clusters[c].brokers[b];
  const bool is_accepted = request(s, c, kind, changed, broker.image.root, broker.epoch);
  if (is_accepted && s.clusters[c].leader == b) catch_up(s, c);
  return is_accepted;
}

bool commit_upload(State& s, int u) {
  const Upload upload = s.uploads[u];
  return request(s, upload.cluster, upload.is_take_over ? Kind::take_over : Kind::upload,
                 {.root = static_cast<uint8_t>(u),
                  .start = upload.start,
                  .state = {},
                  .is_halted = false,
                  .foreign = upload.foreign},
                 upload.previous, upload.epoch);
}

// --- The steps

template <class Emit>
class Steps {
 public:
  Steps(const Options& options, const State& state, Emit& emit) : options_(options), s_(state), emit_(emit) {}

  void all() {
    for (int u = 1; u <= s_.upload_count; ++u) late_requests(u);
    for (c_ = 0; c_ < 2; ++c_) {
      if (c_ != s_.owner && stops_former_owner() && s_.clusters[s_.owner].record.state != RemoteLogState::owned &&
          is_live(s_.clusters[s_.owner]))
        continue;
      for (b_ = 0; b_ < 2; ++b_) {
        if (me().leads) leader();
        if (options_.tombstone && c_ == 0) collector();
      }
      b_ = -1;
      if (is_live(cluster())) controller();
    }
  }

 private:
  [[nodiscard]] const Cluster& cluster() const { return s_.clusters[c_]; }
  [[nodiscard]] const Broker& me() const { return cluster().brokers[b_]; }
  Broker& me(State& s) const { return s.clusters[c_].brokers[b_]; }
  [[nodiscard]] bool stops_former_owner() const {
    return options_.take_over == TakeOver::of_stopped_owner || options_.take_over == TakeOver::and_back;
  }

  template <class Change>
  void step(const char* what, int number, Change change) {
    State next = s_;
    change(next);
    if (std::memcmp(&next, &s_, sizeof next) != 0) emit_(Label{what, c_, b_, number}, next);
  }

  void late_requests(int u) {
    if (s_.uploads[u].is_root_in_flight) {
      step("a failed PUT arrives with the root of upload", u, [&](State& s) {
        s.uploads[u].is_root_in_flight = false;
        s.uploads[u].has_root = true;
      });
    }
    const bool is_awaited = std::ranges::contains(s_.clusters[s_.uploads[u].cluster].brokers, u, &Broker::upload);
    if (s_.uploads[u].is_sent && !is_awaited)
      step("the controller gets a repeated commit of upload", u, [&](State& s) { commit_upload(s, u); });
  }

  void leader() {
    const RemoteLog log = log_of(s_, me().image);
    const bool is_current = is_live(cluster()) && cluster().leader == b_;
    if (is_current) step("gets the latest image", -1, [&](State& s) { catch_up(s, c_); });
    if (is_current && !log.is_read_only() && me().end < options_.offsets) {
      step("appends offset", me().end, [&](State& s) { me(s).log[me(s).end++] = record_of(me().epoch, c_); });
    }
    for (int start = 1; options_.deletions && !log.is_read_only() && start <= me().end; ++start) {
      step("raises the log start to", start, [&](State& s) {
        Record changed = me().image;
        changed.start = start;
        if (commit(s, c_, b_, Kind::raise_start, changed)) s.deleted = std::max<int>(s.deleted, start);
      });
    }
    const int local_start = std::min<int>(local_start_max(&log, Offset(me().local_start)).value(), me().end);
    step("raises its local start to", local_start, [&](State& s) {
      if (!may_write(me().image) && local_start > std::max(me().local_start, me().image.start))
        s.violation = Violation::halted_deletes;
      drop_below(me(s), local_start);
    });
    if (me().sweeps) sweep(log);
    switch (me().phase) {
      case Broker::idle: return log.state == RemoteLogState::owned ? inspect_owned(log) : inspect_other(log);
      case Broker::confirming: return confirm();
      case Broker::writing: return write_root();
      default: return commit_root();
    }
  }

  void set_halted(bool is_halted) {
    step(is_halted ? "halts" : "clears the halt", -1, [&](State& s) {
      Record changed = me().image;
      changed.is_halted = is_halted;
      commit(s, c_, b_, Kind::set_halt_reason, changed);
    });
  }

  void inspect_owned(const RemoteLog& log) {
    const Listing listing(s_);
    const bool is_foreign = find_foreign_change(log, listing.roots(), Offset(me().local_start)).has_value();
    if (is_foreign || log.is_halted()) return set_halted(is_foreign);
    if (c_ != s_.owner && s_.clusters[s_.owner].record.state == RemoteLogState::owned)
      return step("does not halt", -1, [](State& s) { s.violation = Violation::former_owner_writes; });
    const int from = log.upload_offset().value();
    if (me().local_start > from) {
      return step("takes a gap for a deletion up to", me().local_start, [&](State& s) {
        Record changed = me().image;
        changed.start = me().local_start;
        commit(s, c_, b_, Kind::raise_start, changed);
      });
    }
    if (log.version() > 0 && log.root.start == log.start)
      step("has nothing to upload", -1, [&](State& s) { begin_sweep(me(s), listing.bits); });
    // An upload without records writes a new log start, or new settings.
    for (int end = from; end <= me().end; ++end) begin_upload(me().image.root, from, end, log.version() + 1, listing);
  }

  void inspect_other(const RemoteLog& log) {
    const int newest = newest_complete(s_);
    if (newest == 0 && log.version() > 0) return set_halted(true);
    const int start = std::max<int>(me().image.start, newest_start(s_, newest));
    if (log.state != RemoteLogState::attached) {
      const Listing listing(s_);
      const int from = std::max<int>(start, s_.uploads[newest].end);
      return begin_upload(newest, from, std::max<int>(from, me().local_start), take_over_version(log, listing.roots()),
                          listing);
    }
    if (newest == 0) return;
    step("looks at the newest root, which is that of upload", newest, [&](State& s) {
      Record changed = me().image;
      changed.is_halted = false;
      const bool adopts = should_adopt(log, id_of(s, newest));
      if (adopts) changed.root = newest;
      changed.start = start;
      const Kind kind = adopts || start != me().image.start ? Kind::adopt : Kind::set_halt_reason;
      if (commit(s, c_, b_, kind, changed) && s.deleted < options_.offsets &&
          !s.uploads[s.clusters[c_].record.root].has_root)
        s.violation = Violation::attached_is_stuck;
    });
  }

  // Compares the last record that a halted leader shares with the root of its take-over, as RemoteRound does.
  [[nodiscard]] Range find_foreign(int newest, int start) const {
    const Upload& root = s_.uploads[newest];
    const Record& record = me().image;
    if (record.state != RemoteLogState::resuming || newest == 0 || root.end <= std::max<int>(me().local_start, start))
      return record.foreign;
    const uint8_t common_end = std::min(me().end, root.end);
    if (common_end <= std::max<int>(me().local_start, start))
      return {std::min(common_end, std::max(record.start, s_.uploads[record.root].end)), root.end};
    const uint8_t last = root.records[common_end - 1];
    if (last != 0 && last != me().log[common_end - 1]) return {me().local_start, root.end};
    return common_end == root.end ? record.foreign : Range{common_end, root.end};
  }

  // The object is there at once, since no root leads to it before its PUT has succeeded.
  void begin_upload(int base, int from, int end, int64_t version, const Listing& listing) {
    if (s_.upload_count == options_.uploads) return;
    const int u = s_.upload_count + 1;
    const bool is_take_over = me().image.state != RemoteLogState::owned;
    Upload upload{};
    upload.start = base == 0 ? from : std::max(s_.uploads[base].start, me().image.start);
    if (is_take_over) {
      upload.start = std::max<int>(upload.start, newest_start(s_, base));
      upload.foreign = find_foreign(base, upload.start);
    }
    upload.end = end;
    upload.take_over_count = version / kTakeOverVersionStep;
    upload.version = version % kTakeOverVersionStep;
    upload.records = s_.uploads[base].records;
    upload.objects = s_.uploads[base].objects;
    for (int offset = from; offset < end; ++offset) {
      upload.records[offset] = me().log[offset];
      upload.objects[offset] = u;
    }
    upload.has_object = upload.needs_object = from < end;
    upload.is_take_over = is_take_over;
    upload.cluster = c_;
    upload.epoch = me().epoch;
    upload.previous = me().image.root;
    // Only a choice of the newest root looks at the order of nonces.
    bool has_twin = false;
    for (int other = 1; other < u && (options_.attach || options_.rollback); ++other)
      has_twin |= s_.uploads[other].end == end && id_of(s_, other).version == version;
    for (int order = 0; order <= int{has_twin}; ++order) {
      upload.nonce = order == 0 ? kUploadsMax + u : kUploadsMax - u;
      step(is_take_over ? "prepares a take-over up to" : "begins an upload up to", end, [&](State& s) {
        s.uploads[++s.upload_count] = upload;
        me(s).upload = u;
        me(s).phase = is_take_over ? Broker::confirming : Broker::writing;
        if (!is_take_over) me(s).listed |= listing.bits;
      });
    }
  }

  void confirm() {
    step("asks whether it still leads, for upload", me().upload, [&](State& s) {
      me(s).phase = Broker::writing;
      if (!commit(s, c_, b_, Kind::set_halt_reason, me().image)) end_round(me(s));
    });
  }

  void write_root() {
    const auto root_in = [&](State& s) -> Upload& {
      Upload& root = s.uploads[me().upload];
      root.start = std::max(root.start, std::min(me().image.start, root.end));
      std::fill_n(root.records.begin(), root.start, 0);
      std::fill_n(root.objects.begin(), root.start, 0);
      return root;
    };
    step("puts the root of upload", me().upload, [&](State& s) {
      Upload& root = root_in(s);
      root.has_root = root.is_sent = true;
      me(s).phase = Broker::committing;
    });
    step("fails to put the root of upload", me().upload, [&](State& s) {
      root_in(s).is_root_in_flight = true;
      end_round(me(s));
    });
  }

  void commit_root() {
    step("commits upload", me().upload, [&](State& s) {
      end_round(me(s));
      if (!commit_upload(s, me().upload) || cluster().leader != b_) return;
      catch_up(s, c_);
      if (!s.uploads[me().upload].is_take_over) begin_sweep(me(s), 0);
    });
  }

  static void begin_sweep(Broker& broker, uint8_t roots) {
    broker.sweeps = true;
    broker.listed |= roots;
  }

  // Returns false if none of the listed roots is left to delete. The highest one goes first.
  template <class IsDoomed>
  bool delete_root(IsDoomed is_doomed) {
    int doomed = 0;
    for (int u = 1; u <= s_.upload_count; ++u) {
      if ((me().listed >> u & 1) != 0 && is_doomed(u) && id_of(s_, doomed) < id_of(s_, u)) doomed = u;
    }
    if (doomed == 0) return false;
    step("deletes the root of upload", doomed, [&](State& s) {
      s.uploads[doomed].has_root = false;
      me(s).listed &= ~(1 << doomed);
    });
    return true;
  }

  void delete_object(int u) {
    step("deletes the object of upload", u, [&](State& s) { s.uploads[u].has_object = false; });
  }

  // A sweep may take any time, and by a later record it deletes all that it would by an earlier one.
  void sweep(const RemoteLog& log) {
    if (delete_root([&](int u) { return u != me().image.root && may_sweep(log, id_of(s_, u)); })) return;
    const bool scrubs = c_ == s_.owner || options_.take_over != TakeOver::of_running_owner;
    for (int u = 1; u <= s_.upload_count; ++u) {
      const bool is_unused = scrubs && !std::ranges::contains(s_.uploads[me().image.root].objects, u);
      if (s_.uploads[u].has_object && (is_unused || is_expired(log, id_of(s_, u))) && may_sweep(log, id_of(s_, u)))
        delete_object(u);
    }
  }

  // --- Tombstones

  // The delay before the emptying outlasts the leaders and their requests.
  void collector() {
    const Record& record = cluster().record;
    const Cluster& other = s_.clusters[1];
    const bool is_being_claimed = other.has_record && other.record.state == RemoteLogState::claiming;
    if (b_ == 0 && record.state == RemoteLogState::deleted && !is_being_claimed) {
      step("begins the emptying", -1, [&](State& s) {
        restart_cluster(s, c_);
        request(s, c_, Kind::begin_emptying, record, 0, 0);
        if (s.owner == c_) s.deleted = options_.offsets;
      });
    }
    if (me().phase == Broker::emptying) return empty_folder();
    if (record.state != RemoteLogState::emptying) return;
    step("lists the roots of the tombstone", -1, [&](State& s) {
      const Listing listing(s);
      if (record.is_halted || find_foreign_change(log_of(s, record), listing.roots(), Offset(0))) return remove(s);
      me(s).image = record;
      me(s).phase = Broker::emptying;
      me(s).listed = listing.bits;
    });
  }

  void empty_folder() {
    step("restarts", -1, [&](State& s) { stop(me(s)); });
    if (delete_root([&](int u) { return u != me().image.root; })) return;
    for (int u = 1; u <= s_.upload_count; ++u) {
      if (s_.uploads[u].has_object) return delete_object(u);
    }
    if (const int root = me().image.root; s_.uploads[root].has_root)
      return step("deletes the committed root", -1, [&](State& s) { s.uploads[root].has_root = false; });
    step("removes the tombstone", -1, [&](State& s) { remove(s); });
  }

  void remove(State& s) const {
    request(s, c_, Kind::remove, cluster().record, 0, 0);
    stop(me(s));
    const auto is_left = [](const Upload& upload) { return upload.has_root || upload.has_object; };
    if (s.owner == c_ && !s.has_rolled_back && std::ranges::any_of(s.uploads, is_left))
      s.violation = Violation::folder_is_left;
  }

  // --- Elections, operators and disasters

  static void restart_cluster(State& s, int c) {
    for (Broker& broker : s.clusters[c].brokers) stop(broker);
    for (Upload& upload : s.uploads) {
      if (upload.cluster == c) upload.is_sent = upload.is_root_in_flight = false;
    }
  }

  // The follower has copied the leader's log up to `end`, or nothing more. While the two agree, it need not have heard
  // of the leader's local start.
  void elect(const char* what, std::optional<int> end) {
    step(what, end.value_or(-1), [&](State& s) {
      Cluster& changed = s.clusters[c_];
      const Broker& old = changed.brokers[changed.leader];
      Broker& next = changed.brokers[changed.leader ^= 1];
      if (end.has_value()) {
        const bool has_restarted = next.end < old.local_start || next.local_start < changed.record.foreign.end;
        if (options_.unclean_elections || has_restarted) drop_below(next, old.local_start);
        next.end = std::max<int>(*end, next.local_start);
        for (int offset = std::max(old.local_start, next.local_start); offset < kOffsetsMax; ++offset)
          next.log[offset] = offset < *end ? old.log[offset] : 0;
      }
      ++changed.epoch;
      ++s.election_count;
      catch_up(s, c_);
    });
  }

  void controller() {
    const Broker& leader = cluster().brokers[cluster().leader];
    if (s_.election_count < options_.elections) {
      elect("the follower is elected, with a log up to", leader.end);
      if (options_.unclean_elections) elect("the follower is elected uncleanly", std::nullopt);
      for (int end = leader.local_start + 1; options_.unclean_elections && end < leader.end; ++end)
        elect("the follower is elected uncleanly, with a log up to", end);
    }
    if (c_ == 1) return claim();
    for (int u = 0; options_.rollback && !s_.has_rolled_back && u <= s_.upload_count; ++u) {
      if (u == 0 || s_.uploads[u].was_committed) roll_back(u);
    }
    if (s_.has_rolled_back && cluster().record.is_halted) {
      step("an operator asks for a take-over", -1,
           [](State& s) { s.clusters[0].record.state = RemoteLogState::resuming; });
    }
    if (options_.take_over == TakeOver::and_back && s_.owner == 1 && cluster().record.is_halted &&
        s_.clusters[1].record.state == RemoteLogState::owned) {
      step("an operator takes the folder back", -1, [](State& s) {
        s.clusters[0].record.state = RemoteLogState::resuming;
        s.owner = 0;
        s.is_in_doubt = true;
        restart_cluster(s, 1);
        catch_up(s, 1);
      });
    }
    if (options_.tombstone)
      step("the topic is deleted", -1, [](State& s) { s.clusters[0].record.state = RemoteLogState::deleted; });
  }

  void roll_back(int u) {
    for (int start = s_.uploads[u].start; start <= cluster().record.start; ++start) {
      if (u == cluster().record.root && start == cluster().record.start) continue;
      step("the metadata is rolled back to upload", u, [&](State& s) {
        Cluster& changed = s.clusters[0];
        restart_cluster(s, 0);
        changed.record = {static_cast<uint8_t>(u), static_cast<uint8_t>(start), RemoteLogState::owned, false, {}};
        for (Broker& broker : changed.brokers) {
          if (options_.restored_disks) cut_at(broker, std::max<int>(start, s.uploads[u].end));
        }
        ++changed.epoch;
        s.has_rolled_back = s.is_in_doubt = true;
        catch_up(s, 0);
      });
    }
  }

  void claim() {
    const Cluster& former = s_.clusters[0];
    if (options_.take_over == TakeOver::never || cluster().record.state != RemoteLogState::attached ||
        !former.has_record || former.record.state == RemoteLogState::emptying)
      return;
    step("an operator asks for a take-over", -1, [&](State& s) {
      s.clusters[1].record.state = RemoteLogState::claiming;
      s.owner = 1;
      if (!stops_former_owner()) return;
      restart_cluster(s, 0);
      if (is_live(former)) catch_up(s, 0);
    });
  }

  const Options& options_;
  const State& s_;
  Emit& emit_;
  int c_ = -1;
  int b_ = -1;
};

// Forgets what no later step can look at, so that states which differ only in that count as one.
State forget(const Options& options, State s) {
  uint8_t roots = 0;
  for (int u = 1; u <= s.upload_count; ++u) roots |= s.uploads[u].has_root << u;
  uint8_t awaited = 0;
  uint8_t named = 0;
  for (Cluster& cluster : s.clusters) {
    named |= 1 << cluster.record.root;
    for (Broker& broker : cluster.brokers) {
      broker.listed &= roots;
      awaited |= 1 << broker.upload;
      named |= 1 << broker.image.root | 1 << s.uploads[broker.upload].previous;
    }
  }
  for (int u = s.upload_count; u > 0; --u) {
    Upload& upload = s.uploads[u];
    upload.was_committed &= options.rollback && !s.has_rolled_back;
    if ((awaited >> u & 1) != 0) continue;
    upload.is_sent &= upload.epoch == s.clusters[upload.cluster].epoch;
    named |= upload.is_sent << upload.previous;
    if (upload.is_sent) continue;
    upload.epoch = upload.previous = upload.is_take_over = false;
    upload.foreign = {};
    if (upload.has_root || upload.is_root_in_flight || upload.was_committed || (named >> u & 1) != 0) continue;
    upload.records = upload.objects = {};
    upload.start = upload.needs_object = false;
    if (!upload.has_object) upload = {};
  }
  return s;
}

// --- The invariants

const char* broken_cluster(const State& s, int c) {
  const Cluster& cluster = s.clusters[c];
  const Record& record = cluster.record;
  const Upload& root = s.uploads[record.root];
  const bool is_sure_owner = c == s.owner && !s.is_in_doubt && record.state != RemoteLogState::claiming;
  const bool is_emptied = !s.clusters[0].has_record || s.clusters[0].record.state == RemoteLogState::emptying;
  if (record.start > s.deleted) return "the log start passes records that nobody has deleted";
  if (record.is_halted && (is_sure_owner || (record.state == RemoteLogState::attached && !is_emptied)))
    return "a partition halts without a reason";
  if (!is_sure_owner || record.state == RemoteLogState::emptying) return nullptr;
  if (record.root != 0 && !root.has_root) return "the committed root is missing";
  // A take-over may build on a root from before a deletion.
  for (int offset = root.take_over_count > 0 ? s.deleted : root.start; offset < root.end; ++offset) {
    if (!can_read(s, record.root, offset)) return "an object of the committed root is missing";
  }
  for (const Broker& broker : cluster.brokers) {
    if (broker.local_start > std::max({root.end, record.start, s.deleted}))
      return "the local start passes the upload offset";
  }
  const Broker& leader = cluster.brokers[cluster.leader];
  if (!is_live(cluster) || leader.epoch != cluster.epoch) return nullptr;
  if (leader.end < std::max(root.end, record.start)) return "the leader writes below the upload offset";
  for (int offset = std::max(leader.local_start, s.deleted); offset < root.end; ++offset) {
    if (leader.log[offset] != root.records[offset]) return "the leader's log contradicts the bucket";
  }
  return nullptr;
}

const char* broken(const Options& options, const State& s) {
  switch (s.violation) {
    case Violation::none: break;
    case Violation::start_falls: return "the log start falls";
    case Violation::history_changes: return "a commit replaces records of the bucket";
    case Violation::halted_deletes: return "a halted or attached partition deletes local records";
    case Violation::former_owner_writes: return "the former owner does not halt";
    case Violation::attached_is_stuck: return "an attached partition keeps a root that is gone";
    case Violation::folder_is_left: return "the folder of a deleted topic is not emptied";
  }
  for (int c = 0; c < 2; ++c) {
    if (const char* invariant = s.clusters[c].has_record ? broken_cluster(s, c) : nullptr) return invariant;
  }
  const Cluster& first = s.clusters[0];
  const bool has_one_history =
      !options.unclean_elections && !options.restored_disks && options.take_over != TakeOver::and_back;
  if (has_one_history && first.brokers[first.leader].end < options.offsets)
    return "the leader drops records that contradict nothing";
  const Cluster& owner = s.clusters[s.owner];
  for (int offset = s.deleted; offset < kOffsetsMax; ++offset) {
    if (s.history[offset] == 0) continue;
    const auto leads_to_it = [&](int u) {
      return can_read(s, u, offset) && s.uploads[u].records[offset] == s.history[offset];
    };
    const bool is_on_disks = owner.brokers[owner.leader].log[offset] == s.history[offset] &&
                             offset >= owner.brokers[owner.leader ^ 1].local_start;
    if (!is_on_disks && !leads_to_it(owner.record.root) && !leads_to_it(newest_complete(s)))
      return "history that only the bucket had is destroyed";
  }
  return nullptr;
}

}  // namespace

explore_testing::SearchResult check(const Options& options) {
  constexpr uint64_t kStatesMax = 12'000'000;
  OTTLA_ASSERT(options.offsets <= kOffsetsMax && options.uploads <= kUploadsMax);
  State start;
  std::memset(static_cast<void*>(&start), 0, sizeof start);
  start.clusters[0].has_record = true;
  // The replicas have all records from the beginning, unless the model is about logs that differ.
  const size_t full_count = options.take_over == TakeOver::and_back ? 0 : options.unclean_elections ? 1 : 2;
  for (Broker& broker : std::span(start.clusters[0].brokers, full_count)) {
    broker.end = options.offsets;
    std::fill_n(broker.log.begin(), options.offsets, record_of(0, 0));
  }
  catch_up(start, 0);
  if (options.attach) {
    start.clusters[1].has_record = true;
    start.clusters[1].record.state = RemoteLogState::attached;
    catch_up(start, 1);
  }
  const auto steps = [&](const State& state, auto emit) { Steps(options, state, emit).all(); };
  return explore_testing::explore(
      start, steps, [&](const State& state) { return broken(options, state); }, kStatesMax,
      [&](const State& state) { return forget(options, state); });
}

}  // namespace ottla::remote::model

#pragma GCC diagnostic pop
