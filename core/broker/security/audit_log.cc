#include "core/broker/security/audit_log.h"

#include <algorithm>

#include "core/broker/partitions/internal_producer.h"
#include "core/broker/runtime/internal_topics.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/broker/runtime/purgatory.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/limits/audit.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/record/batch_builder.h"

namespace ottla {
namespace {

constexpr std::string_view kAuditEventNames[] = {"change", "console", "login", "denial", "offsets"};
constexpr std::string_view kAuditOutcomeNames[] = {"success", "partial", "unknown", "failure", "denied"};
// The typical size of an entry with a short response, not counting the request.
constexpr size_t kEntrySizeUsual = 400;
constexpr Duration kAuditRetryDelay = Duration::from_ms(200);
constexpr Duration kAuditWarningInterval = Duration::from_s(60);
constexpr Duration kAuditBurst = Duration::from_s(limits::kAuditBurstSize / limits::kAuditBytesPerSecond);
constexpr Duration kAuditCommonBurst = Duration::from_s(limits::kAuditAllBurstSize / limits::kAuditAllBytesPerSecond);

// Formats a time like "2027-01-01T16:20:00.123Z".
std::string utc_text(Timestamp time) {
  constexpr int64_t kDayMs = 86'400'000;
  const int64_t ms = time.ms() % kDayMs;
  int64_t year = 1970;
  int64_t month = 1;
  int64_t day = time.ms() / kDayMs;
  const auto days_in_month = [&] {
    if (month == 2) return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28;
    return month == 4 || month == 6 || month == 9 || month == 11 ? 30 : 31;
  };
  while (day >= days_in_month()) {
    day -= days_in_month();
    year += month / 12;
    month = month % 12 + 1;
  }
  const auto padded = [](int64_t number, int64_t above = 100) { return std::to_string(above + number).substr(1); };
  return std::to_string(year) + '-' + padded(month) + '-' + padded(day + 1) + 'T' + padded(ms / 3'600'000) + ':' +
         padded(ms / 60'000 % 60) + ':' + padded(ms / 1000 % 60) + '.' + padded(ms % 1000, 1000) + 'Z';
}

}  // namespace

// An event is recorded if any source of the setting enables it, not only the source that takes precedence. So no
// request can turn off what a node's configuration file asks for.
void AuditLog::reconfigure() {
  const auto bit_if = [&](std::string_view setting, std::string_view word, AuditEvent event) {
    const auto has_word = [&](const SettingSynonym& each) {
      return lower_case(each.value.value_or("")).find(word) != std::string::npos;
    };
    const auto values = broker_.settings->synonyms(*find_setting(SettingScope::node, setting));
    return unsigned{std::ranges::any_of(values, has_word)} << static_cast<int>(event);
  };
  events_ = bit_if(settings::kAuditEnable.name, "true", AuditEvent::change);
  if (events_ == 0) return;
  events_ |= 1U << static_cast<int>(AuditEvent::console) |
             bit_if(settings::kAuditInclude.name, "logins", AuditEvent::login) |
             bit_if(settings::kAuditInclude.name, "denials", AuditEvent::denial) |
             bit_if(settings::kAuditInclude.name, "offsets", AuditEvent::offsets);
}

// --- Rates

// An administrator is anyone who may change users and ACLs, and can therefore stop a flood of changes.
AuditLog::Pool& AuditLog::pool_of_changes(const Principal& principal, std::string_view client) {
  const Authorizer* authorizer = broker_.authorizer.get();
  if (authorizer == nullptr) return user_changes_;
  const Authorizer::Decision decision =
      authorizer->authorize({principal, client}, AclOperation::alter, ResourceType::cluster, kClusterResourceName);
  return decision.allowed ? admin_changes_ : user_changes_;
}

// Once kAuditRatesMax rate limits exist, all further users share a single one.
AuditLog::Rate& AuditLog::rate_of(Pool& pool, AuditEvent event, std::string account) const {
  if (pool.rates.size() >= limits::kAuditRatesMax && broker_.now >= pool.prune_at) {
    pool.prune_at = broker_.now + Duration::from_s(1);
    std::erase_if(pool.rates, [&](const auto& each) {
      return each.second.tokens.is_full(kAuditBurst, broker_.now) && each.second.share_paid_until <= broker_.now;
    });
  }
  account.resize(std::min(account.size(), limits::kAuditNameSizeMax));
  std::pair key(event, std::move(account));
  if (pool.rates.size() >= limits::kAuditRatesMax && !pool.rates.contains(key)) key.second.clear();
  return pool.rates[key];
}

void AuditLog::charge(Rate& rate, size_t size) const {
  rate.tokens.take(TokenBucket::cost(static_cast<double>(size), limits::kAuditBytesPerSecond), kAuditBurst,
                   broker_.now);
}

// Charges `size` bytes to the rate limit that all users of the pool share. A negative size is a refund.
void AuditLog::charge_common(Pool& pool, int64_t size) const {
  pool.common.take(TokenBucket::cost(static_cast<double>(size), limits::kAuditAllBytesPerSecond), kAuditCommonBurst,
                   broker_.now);
}

void AuditLog::charge_share(const Pool& pool, Rate& rate, size_t size) const {
  if (pool.common.paid_until() <= broker_.now) return;
  const auto other_count = std::ranges::count_if(pool.rates, [&](const auto& each) {
    return &each.second != &rate && each.second.share_paid_until > broker_.now;
  });
  const double share = limits::kAuditAllBytesPerSecond / static_cast<double>(1 + other_count);
  rate.share_paid_until =
      std::max(rate.share_paid_until, broker_.now) + TokenBucket::cost(static_cast<double>(size), share);
}

// Returns when a waiting change tries again, which is now if the rate limit that all users share has tokens left.
// Otherwise it retries at most once a second, because only a few of the waiting changes can get new tokens.
Instant AuditLog::next_attempt(const Pool& pool, Instant due) const {
  if (pool.common.paid_until() <= broker_.now) return broker_.now;
  return std::min(due, std::max(pool.common.paid_until(), broker_.now + Duration::from_s(1)));
}

Instant AuditLog::next_admission(const Principal& principal, std::string_view client) {
  Pool& pool = pool_of_changes(principal, client);
  const Rate& rate = rate_of(pool, AuditEvent::change, principal.account_name(client));
  return std::max(rate.tokens.paid_until(), next_attempt(pool, rate.share_paid_until));
}

bool AuditLog::is_within_rate(const Principal& principal, std::string_view client) {
  if (!records(AuditEvent::change) || next_admission(principal, client) <= broker_.now) return true;
  report_limit(*broker_.sink, Limit::audit_rate, principal.account_name(client));
  return false;
}

AuditLog::Admission AuditLog::request_admission(const Principal& principal, std::string_view client, size_t size) {
  Pool& pool = pool_of_changes(principal, client);
  Rate& rate = rate_of(pool, AuditEvent::change, principal.account_name(client));
  const size_t paid_size = kEntrySizeUsual + size;
  charge(rate, paid_size);
  charge_share(pool, rate, paid_size);
  return {.paid_size = paid_size, .due = rate.share_paid_until};
}

// The common rate limit is charged before the change begins. Otherwise any number of changes could begin before the
// first one has ended.
std::optional<Instant> AuditLog::try_begin(const Principal& principal, std::string_view client,
                                           const Admission& admission) {
  Pool& pool = pool_of_changes(principal, client);
  if (const Instant next = next_attempt(pool, admission.due); next > broker_.now) return next;
  charge_common(pool, static_cast<int64_t>(admission.paid_size));
  return std::nullopt;
}

size_t AuditLog::admit(const Principal& principal, std::string_view client, size_t size) {
  const size_t paid_size = request_admission(principal, client, size).paid_size;
  charge_common(pool_of_changes(principal, client), static_cast<int64_t>(paid_size));
  return paid_size;
}

void AuditLog::refund(const Principal& principal, std::string_view client, size_t paid_size) {
  charge_common(pool_of_changes(principal, client), -static_cast<int64_t>(paid_size));
}

// --- Entries

void AuditLog::add(const AuditEntry& entry) {
  if (!records(entry.event)) return;
  if (entry.event == AuditEvent::change && entry.outcome < AuditOutcome::failure) return add_admitted(entry, 0);
  // A failed login is charged to the client's address, because anyone can claim a name and must not use up the real
  // user's rate limit.
  const bool is_claimed = entry.event == AuditEvent::login && entry.outcome != AuditOutcome::success;
  Rate& rate = rate_of(other_events_, entry.event,
                       is_claimed ? std::string(entry.client) : entry.principal.account_name(entry.client));
  if (rate.tokens.paid_until() > broker_.now) {
    ++rate.suppressed_count;
    ++counts_[static_cast<size_t>(Fate::suppressed)];
    if (broker_.now < warn_at_) return;
    warn_at_ = broker_.now + kAuditWarningInterval;
    return broker_.sink->warn(
        "the audit log is dropping events from a client that causes too many",
        {{"event", kAuditEventNames[static_cast<size_t>(entry.event)]}, {"client", entry.client}});
  }
  std::string text = format(entry, std::exchange(rate.suppressed_count, 0));
  charge(rate, text.size());
  if (entry.event == AuditEvent::console && entry.outcome < AuditOutcome::failure)
    charge_common(pool_of_changes(entry.principal, entry.client), std::ssize(text));
  enqueue(entry, std::move(text));
}

void AuditLog::add_admitted(const AuditEntry& entry, size_t paid_size) {
  std::string text = format(entry, 0);
  Pool& pool = pool_of_changes(entry.principal, entry.client);
  Rate& rate = rate_of(pool, AuditEvent::change, entry.principal.account_name(entry.client));
  const size_t unpaid_size = text.size() - std::min(paid_size, text.size());
  charge(rate, unpaid_size);
  // Refused requests do not count against the common rate limit, or users without any permission could slow down
  // everyone's changes.
  const size_t common_size = entry.outcome < AuditOutcome::failure ? text.size() : 0;
  charge_common(pool, static_cast<int64_t>(common_size) - static_cast<int64_t>(paid_size));
  if (unpaid_size > 0) charge_share(pool, rate, unpaid_size);
  enqueue(entry, std::move(text));
}

void AuditLog::add_login(const Principal& principal, std::string_view client, std::string_view via,
                         std::string_view mechanism, bool has_succeeded) {
  add({.event = AuditEvent::login,
       .operation = mechanism,
       .outcome = has_succeeded ? AuditOutcome::success : AuditOutcome::denied,
       .principal = principal,
       .client = client,
       .via = via});
}

void AuditLog::add_denial(const Authorizer::Client& client, std::string_view operation, AclOperation denied,
                          ResourceType type, std::string_view name) {
  if (!records(AuditEvent::denial)) return;
  AuditEntry entry{AuditEvent::denial, operation, AuditOutcome::denied, client.principal, client.host};
  JsonWriter json(entry.request);
  json.begin_object();
  json.key("operation"), json.string(acl_operation_name(denied));
  json.key("resourceType"), json.string(resource_type_name(type));
  json.key("resourceName"), json.string(name.substr(0, limits::kAuditNameSizeMax));
  json.end_object();
  add(entry);
}

std::string AuditLog::format(const AuditEntry& entry, uint64_t suppressed_count) const {
  std::string text;
  JsonWriter json(text);
  const auto write = [&](std::string_view key, std::string_view value) {
    if (!value.empty()) json.key(key), json.string(value.substr(0, limits::kAuditNameSizeMax));
  };
  json.begin_object();
  write("time", utc_text(broker_.wall));
  write("event", kAuditEventNames[static_cast<size_t>(entry.event)]);
  write("operation", entry.operation);
  write("outcome", kAuditOutcomeNames[static_cast<size_t>(entry.outcome)]);
  write("principal", entry.principal.name.empty() ? "" : entry.principal.text());
  write("client", entry.client);
  write("clientId", entry.client_id);
  write("via", entry.via);
  json.key("node"), json.number(broker_.self.value());
  if (!entry.request.empty()) text.append(R"(,"request":)").append(entry.request);
  if (!entry.response.empty()) text.append(R"(,"response":)").append(entry.response);
  if (entry.is_truncated) json.key("truncated"), json.boolean(true);
  if (suppressed_count > 0) json.key("suppressed"), json.number(suppressed_count);
  json.end_object();
  return text;
}

void AuditLog::enqueue(const AuditEntry& entry, std::string text) {
  const bool is_change = entry.event <= AuditEvent::console && entry.outcome < AuditOutcome::failure;
  const size_t partition = is_change ? kAuditChangesPartition : 1;
  if (is_change) broker_.sink->info("audit", {{"entry", text}});
  Queue& queue = queues_[partition];
  if (is_stopped_) return lose(partition, text, "the node is stopping");
  if (queue.size + text.size() > limits::kAuditQueueSizeMax)
    return lose(partition, text, "too many entries are waiting");
  queue.size += text.size();
  text.shrink_to_fit();
  queue.entries.emplace_back(broker_.wall, std::move(text));
}

void AuditLog::lose(size_t partition, std::string_view text, std::string_view why) {
  const uint64_t count = ++counts_[static_cast<size_t>(Fate::lost)];
  if (partition != kAuditChangesPartition && !loss_log_.try_acquire(broker_.now)) return;
  broker_.sink->error("an entry may be missing from the audit log", {{"why", why}, {"count", count}, {"entry", text}});
}

void AuditLog::stop() {
  is_stopped_ = true;
  for (size_t partition = 0; partition < queues_.size(); ++partition) {
    for (const auto& [time, text] : std::exchange(queues_[partition], {}).entries)
      lose(partition, text, "the node is stopping");
  }
}

// --- The topic

Instant AuditLog::next_deadline() const {
  Instant next = Instant::never();
  for (const Queue& queue : queues_) {
    if (queue.size > 0) next = std::min(next, std::max(queue.send_at, broker_.now));
  }
  return next;
}

bool AuditLog::send() {
  bool has_sent = false;
  const TopicImage* topic = find_internal_topic(broker_, kAuditTopic);
  for (size_t partition = 0; partition < queues_.size(); ++partition) {
    Queue& queue = queues_[partition];
    if (queue.size == 0 || queue.send_at > broker_.now) continue;
    if (topic == nullptr && !can_create_internal_topic(broker_, kAuditTopic)) {
      on_response(queue, ErrorCode::invalid_replication_factor);
      continue;
    }
    has_sent = true;
    queue.send_at = Instant::never();
    if (topic != nullptr) {
      send_batch(topic->id, partition);
      continue;
    }
    const auto done = [this, &queue](bool) {
      if (find_internal_topic(broker_, kAuditTopic) != nullptr) return void(queue.send_at = broker_.now);
      on_response(queue, ErrorCode::unknown_topic_or_partition);
    };
    purgatory_.send_to_controller({make_internal_topic_request(broker_, "audit-log", kAuditTopic)},
                                  std::make_unique<DelayedInternalTopic>(done), broker_.now + kInternalTopicWait);
  }
  return has_sent;
}

void AuditLog::send_batch(TopicId topic, size_t partition) {
  Queue& queue = queues_[partition];
  if (queue.batch_count == 0) {
    for (size_t size = 0; queue.batch_count < queue.entries.size() && size < limits::kAuditBatchSize;)
      size += queue.entries[queue.batch_count++].second.size();
    if (queue.sequence > INT32_MAX / 2) queue.producer = kNoProducer;
  }
  if (queue.producer == kNoProducer) {
    // No client writes to the audit topic, so a random producer id is enough, and the controller need not allocate one.
    std::array<uint8_t, sizeof(uint64_t)> random{};
    broker_.entropy->fill(random);
    queue.producer = ProducerId(static_cast<int64_t>(load_be<uint64_t>(random.data()) >> 1));
    queue.sequence = 0;
  }
  BytesBuffer batch;
  BatchBuilder builder;
  builder.start({.producer_id = queue.producer,
                 .producer_epoch = ProducerEpoch(0),
                 .base_sequence = Sequence(static_cast<int32_t>(queue.sequence))},
                batch);
  for (size_t at = 0; at < queue.batch_count; ++at)
    builder.append({.timestamp = queue.entries[at].first, .value = BytesView::of(queue.entries[at].second)});
  builder.finish();
  producer_.produce(topic, PartitionIndex(static_cast<int32_t>(partition)), batch.freeze(),
                    [this, &queue](ErrorCode error) { on_response(queue, error); });
}

void AuditLog::on_response(Queue& queue, ErrorCode error) {
  if (is_stopped_) return;
  queue.send_at = broker_.now;
  if (error == ErrorCode::none) {
    counts_[static_cast<size_t>(Fate::stored)] += queue.batch_count;
    queue.sequence += static_cast<int64_t>(queue.batch_count);
    for (; queue.batch_count > 0; --queue.batch_count) {
      queue.size -= queue.entries.front().second.size();
      queue.entries.pop_front();
    }
    return;
  }
  // These errors mean that the log has lost earlier batches in an unclean election, or that a marker has fenced the
  // producer. The queue continues with a new producer id.
  if (error == ErrorCode::out_of_order_sequence_number || error == ErrorCode::invalid_producer_epoch ||
      error == ErrorCode::unknown_producer_id)
    queue.producer = kNoProducer;
  queue.send_at = broker_.now + kAuditRetryDelay;
  if (broker_.now < queue.warn_at) return;
  queue.warn_at = broker_.now + kAuditWarningInterval;
  broker_.sink->warn("audit log entries are waiting for their topic",
                     {{"error", error_name(error)}, {"entries", queue.entries.size()}});
}

void AuditLog::write_metrics(std::string& text) const {
  constexpr std::string_view kFates[] = {"stored", "suppressed", "lost"};
  PrometheusPage page(text);
  page.one("ottla_audit_enabled", "gauge", "Whether this node writes the audit log.", int{records(AuditEvent::change)});
  page.describe("ottla_audit_entries_total", "counter", "Audit log entries, by outcome.");
  for (size_t at = 0; at < std::size(kFates); ++at)
    page.value("ottla_audit_entries_total", PrometheusPage::label("outcome", kFates[at]), counts_[at]);
  page.one("ottla_audit_waiting_entries", "gauge", "Audit log entries that are not stored yet.",
           queues_[0].entries.size() + queues_[1].entries.size());
}

}  // namespace ottla
