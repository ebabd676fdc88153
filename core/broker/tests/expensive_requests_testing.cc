#include "core/broker/tests/expensive_requests_testing.h"

#include <algorithm>
#include <bit>
#include <ctime>
#include <map>

#include "core/broker/tests/broker_testing.h"
#include "core/foundation/base/tests/alloc_count_testing.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"

namespace ottla::expensive {
namespace {

constexpr size_t kLongNameSize = 15'000;  // a group may still have it
constexpr size_t kLongElementsMax = 250;

bool contains(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }
std::string path_to(const std::string& parent, const wire::Field& field) {
  return parent.empty() ? field.name : parent + "." + field.name;
}

// Calls `visit(path, field)` for all fields at any depth.
template <class Visit>
void for_each_field(const wire::Schema& schema, wire::Version version, const std::string& parent, const Visit& visit) {
  for (const wire::Field& field : schema.all()) {
    if (!field.versions.contains(version)) continue;
    visit(path_to(parent, field), field);
    if (field.nested != nullptr) for_each_field(*field.nested, version, path_to(parent, field), visit);
  }
}

// The values that take a request past the first checks, by a part of the field's name. The first match counts.
constexpr std::pair<std::string_view, int64_t> kNumbers[] = {
    {"imeoutMs", 30'000}, {"maxWaitMs", 30'000}, {"axBytes", 1 << 20}, {"acks", 1},          {"sessionEpoch", 0},
    {"resourceType", 2},  {"operation", 3},      {"permission", 3},    {"numPartitions", 1}, {"replicationFactor", 1},
    {"brokerIds", 1},     {"replicas", 1},       {"mechanism", 1},     {"iterations", 4096}, {"maxRecords", 500},
    {"batchSize", 500},   {"acknowledge", 1},    {"include", 1},       {"validateOnly", 1},  {"count", 5}};
constexpr std::pair<std::string_view, std::string_view> kTexts[] = {
    {"principal", "User:x"},          {"host", "*"},  {"entityType", "user"},       {"ops.key", "producer_byte_rate"},
    {"configs.name", "retention.ms"}, {"value", "1"}, {"serverAssignor", "uniform"}};

class RequestBuilder {
 public:
  RequestBuilder(const Shape& shape, TopicId topic) : shape_(shape), topic_(topic) {}

  Bytes frame() {
    const wire::Message& message = shape_.api->request();
    BytesBuffer out;
    void* request = arena_.allocate(message.schema->size);
    fill_struct(*message.schema, request, "");
    OTTLA_ASSERT(wire::encode_request(message, request, {message.key, shape_.version, 1, "x"}, out).ok());
    return out.freeze();
  }

 private:
  void fill_struct(const wire::Schema& schema, void* to, const std::string& parent) {
    schema.set_defaults(to);
    for (const wire::Field& field : schema.all()) {
      if (!field.versions.contains(shape_.version)) continue;
      const std::string path = path_to(parent, field);
      if (contains(field.name, "nstanceId")) continue;  // no static members
      void* value = field.in(to);
      if (field.array || field.is_pointer()) {
        value = std::memset(arena_.allocate(wire::element_size(field)), 0, wire::element_size(field));
        field.array ? wire::set_value(field.in(to), wire::View(value, 1)) : wire::set_value(field.in(to), value);
      }
      fill_value(field, value, path);
      if (path == shape_.array) {
        wire::set_value(field.in(to), multiply(field, value));
      } else if (field.array && must_be_empty(field) && !shape_.array.starts_with(path)) {
        wire::set_value(field.in(to), wire::View());
      }
    }
  }

  // A member that joins owns nothing, and a session that begins has nothing to forget.
  static bool must_be_empty(const wire::Field& field) {
    return std::ranges::any_of(std::array{"topicPartitions", "Tasks", "forgotten", "acknowledgementB", "assignments"},
                               [&](const char* part) { return contains(field.name, part); });
  }

  void fill_value(const wire::Field& field, void* to, const std::string& path) {
    switch (field.kind) {
      case wire::Kind::structure: return fill_struct(*field.nested, to, path);
      case wire::Kind::uuid: return wire::set_value(to, topic_);
      case wire::Kind::float64: return wire::set_value(to, 1e9);
      case wire::Kind::records:
        return wire::set_value(
            to, arena_.copy(shape_.fill != Fill::compressed ? make_batch()
                                                            : make_batch({.value = std::string(256 * limits::kKiB, 'x'),
                                                                          .compression = CompressionType::zstd})));
      case wire::Kind::bytes:
      case wire::Kind::string: return wire::set_value(to, arena_.copy(text_for(field, path)));
      default:
        if (contains(field.name, "resourceType") && shape_.group != kGroups[0])
          return set_number(field, to, 32);  // a group
        for (const auto& [part, number] : kNumbers) {
          if (contains(field.name, part)) return set_number(field, to, number);
        }
    }
  }

  [[nodiscard]] std::string text_for(const wire::Field& field, const std::string& path) const {
    const bool is_in_array = !shape_.array.empty() && path.starts_with(shape_.array);
    const bool is_member = contains(field.name, "memberId");
    if (is_member && !is_in_array && !contains(shape_.api->name, "Heartbeat") && !contains(shape_.api->name, "Share"))
      return "";
    if (contains(field.name, "etadata") && !is_in_array) return std::string(4000, 'x');
    for (const auto& [part, text] : kTexts) {
      if (contains(path, part)) return std::string(text);
    }
    if (contains(field.name, "Regex") && !is_in_array) return "x";
    if (shape_.fill == Fill::long_parents && !is_in_array) return std::string(kLongNameSize, 'x');
    return std::string(contains(field.name, "group") ? shape_.group : "x");
  }

  static void set_number(const wire::Field& field, void* to, int64_t number) {
    static_assert(std::endian::native == std::endian::little);
    std::memcpy(to, &number, wire::element_size(field));
  }

  wire::View multiply(const wire::Field& field, const void* first) {
    size_t elements_in_each = 1;
    if (field.nested != nullptr) {
      for_each_field(*field.nested, shape_.version, "",
                     [&](const std::string&, const wire::Field& inner) { elements_in_each += inner.array ? 1 : 0; });
    }
    size_t count = shape_.element_count / elements_in_each;
    if (shape_.fill >= Fill::long_names) count = std::min(count, kLongElementsMax);
    const size_t size = wire::element_size(field);
    auto* elements = static_cast<std::byte*>(arena_.allocate(count * size));
    for (size_t at = 0; at < count; ++at) {
      std::memcpy(elements + at * size, first, size);
      if (shape_.fill != Fill::repeated && shape_.fill != Fill::compressed) vary(field, elements + at * size, at);
    }
    return {elements, count};
  }

  // Changes the first field that can identify the element. Returns false if it has none.
  bool vary(const wire::Field& field, void* value, uint64_t number) {
    if (field.kind == wire::Kind::structure) {
      return std::ranges::any_of(field.nested->all(), [&](const wire::Field& inner) {
        return inner.versions.contains(shape_.version) && !inner.array && !inner.is_pointer() &&
               vary(inner, inner.in(value), number);
      });
    }
    if (field.kind == wire::Kind::string) {
      const std::string prefix(shape_.fill == Fill::long_names ? kLongNameSize : 1, 'x');
      wire::set_value(value, arena_.copy(prefix + std::to_string(number)));
    } else if (field.kind == wire::Kind::uuid) {
      wire::set_value(value, std::array<uint64_t, 2>{(number + 1) * 0x9e3779b97f4a7c15, number + 1});
    } else if (field.kind == wire::Kind::int64) {
      set_number(field, value, static_cast<int64_t>(number * 20'753 * 42'043 * 85'229));  // sizes of libstdc++'s tables
    } else if (field.kind == wire::Kind::int32) {
      set_number(field, value, static_cast<int64_t>(number));
    } else {
      return false;
    }
    return true;
  }

  const Shape& shape_;
  TopicId topic_;
  wire::Arena arena_;
};

// Makes what the requests name. The requests for that come from the generator, too.
void populate(BrokerHost& host) {
  host.create_topic("x", 4, {{"compression.type", "uncompressed"}});
  wire::FindCoordinatorRequest find;
  find.key = "x";
  find.key_type = 1;  // of a transaction
  host.send(host.connect(), find, 3);
  const Shape shapes[] = {
      {wire::find_api("FindCoordinator"), 0},
      {wire::find_api("Produce"), 9, "topicData.partitionData", Fill::repeated, 50},
      {wire::find_api("OffsetCommit"), 2},
      {wire::find_api("InitProducerId"), 0},
      {wire::find_api("CreateAcls"), 1, "creations", Fill::distinct, 500},
      {wire::find_api("CreateAcls"), 1},
      {.api = wire::find_api("JoinGroup"), .version = 2, .group = "classic"},
      {wire::find_api("ConsumerGroupHeartbeat"), 1, "subscribedTopicNames", Fill::distinct, 500, "consumer"},
      {wire::find_api("ShareGroupHeartbeat"), 1, "subscribedTopicNames", Fill::distinct, 500, "share"}};
  const ConnectionId client = host.connect();
  for (const Shape& shape : shapes) {
    const bool has_response =
        host.exchange(client, RequestBuilder(shape, host.topic_id("x")).frame(), Duration::from_s(5));
    OTTLA_ASSERT(has_response, shape.api->name);
  }
}

Duration processor_time() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return Duration::from_s(time.tv_sec) + Duration::from_ns(time.tv_nsec);
}

// A host whose clients read nothing, so it keeps their outputs.
class MeasuringHost {
 public:
  explicit MeasuringHost(BrokerHost& host) : host_(host), now_(host.now()) {}

  void send(const Shape& shape, BytesView frame) {
    for (size_t at = 0; at < shape.connection_count; ++at) {
      const Principal user = shape.is_authorized ? Principal::anonymous() : Principal{"User", "mallory"};
      clients_[host_.connect(ListenerId(0), user)].unsent = frame;
      turn();
    }
    while (turn()) {
    }
  }

  Cost cost;

 private:
  struct Client {
    BytesView unsent;
    std::vector<Output> unread;
  };

  // Returns whether more may follow soon.
  bool turn() {
    Broker& broker = host_.broker();
    const Duration began = processor_time();
    const size_t received_before = cost.received_size;
    broker.tick(now_ = now_ + Duration::from_us(100), host_.wall());
    for (auto& [id, job] : effects_.jobs) broker.completed(id, std::move(job));
    for (auto& [id, client] : clients_) {
      const std::span<uint8_t> buffer = client.unsent.empty() ? std::span<uint8_t>() : broker.receive_buffer(id);
      const size_t size = std::min({buffer.size(), client.unsent.size(), 256 * limits::kKiB});
      if (size == 0) continue;
      std::memcpy(buffer.data(), client.unsent.data(), size);
      client.unsent = client.unsent.from(size);
      cost.received_size += size;
      broker.client_received(id, size);
    }
    broker.take_effects(effects_);
    cost.longest_turn = std::max(cost.longest_turn, processor_time() - began);
    for (Output& output : effects_.outputs) {
      std::vector<Output>& unread = clients_[output.connection].unread;
      cost.response_count += unread.empty() ? 1 : 0;
      unread.push_back(std::move(output));
    }
    for (const ConnectionId id : effects_.discard) clients_.erase(id);
    for (auto& [id, job] : effects_.jobs) {
      cost.job_count += job->priority() == JobPriority::request ? 1 : 0;
      run_to_completion(*job);
    }
    return !effects_.empty() || cost.received_size > received_before ||
           broker.next_deadline() <= now_ + Duration::from_ms(1);
  }

  BrokerHost& host_;
  Instant now_;
  Effects effects_;
  std::map<ConnectionId, Client> clients_;
};

}  // namespace

std::string Shape::text() const {
  constexpr const char* kFills[kFillCount] = {"repeated", "distinct", "long_parents", "long_names", "compressed"};
  return std::string(api->name) + " v" + std::to_string(version) + " " + array + " " +
         kFills[static_cast<size_t>(fill)] + (group == kGroups[0] ? "" : " " + std::string(group)) +
         (is_authorized ? "" : " without ACLs");
}

std::string Cost::text() const {
  return std::to_string(received_size / 1000) + " kB took a turn of " + std::to_string(longest_turn.ms()) + " ms, " +
         std::to_string(peak_size / 1000) + " kB of memory and " + std::to_string(job_count) + " jobs";
}

std::vector<Shape> shapes_of(const wire::ApiInfo& api, size_t element_count) {
  // A topic takes kilobytes, whatever the size of its name. Topics have limits of their own, outside the memory budget.
  if (contains(api.name, "CreateTopics")) element_count = std::min<size_t>(element_count, 2000);
  std::vector<Shape> shapes{{&api, api.versions().last, "", Fill::long_parents}};
  const auto add_version = [&](wire::Version version) {
    for_each_field(*api.request().schema, version, "", [&](const std::string& path, const wire::Field& field) {
      const auto add = [&](const std::string& array, Fill fill) -> Shape& {
        return shapes.emplace_back(Shape{&api, version, array, fill, element_count});
      };
      if (field.kind == wire::Kind::records) add(path.substr(0, path.rfind('.')), Fill::compressed);
      if (!field.array) return;
      for (const Fill fill : {Fill::repeated, Fill::distinct, Fill::long_parents, Fill::long_names}) add(path, fill);
      add(path, Fill::distinct).is_authorized = false;
      if (contains(field.name, "resources")) add(path, Fill::distinct).group = kGroups[1];
      if (!contains(field.name, "group")) return;
      for (const std::string_view group : std::span(kGroups).subspan(1)) add(path, Fill::repeated).group = group;
    });
  };
  add_version(api.versions().last);
  if (api.versions().first != api.versions().last) add_version(api.versions().first);
  return shapes;
}

Cost measure(const std::vector<Shape>& shapes, MemoryBudget memory) {
  // A simulated disk is quicker, but what it stores is on the heap.
  const TemporaryDirectory directory;
  std::unique_ptr<Disk> disk;
  if (std::ranges::any_of(
          shapes, [](const Shape& shape) { return shape.fill == Fill::compressed || shape.connection_count > 1; }))
    disk = PosixDisk::open_or_create(directory / "data").value();
  BrokerHost host({{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                   {"super.users", "User:ANONYMOUS"},
                   {"offsets.topic.num.partitions", "1"},
                   {"transaction.state.log.num.partitions", "1"},
                   {"group.initial.rebalance.delay.ms", "0"}},
                  1, disk.get());
  host.log().set_min_level(LogLevel::error);
  host.memory = memory;
  host.stop();
  host.start();
  populate(host);
  std::vector<Bytes> frames;
  for (const Shape& shape : shapes) frames.push_back(RequestBuilder(shape, host.topic_id("x")).frame());
  MeasuringHost measuring(host);
  const AllocCount allocations;
  for (size_t at = 0; at < shapes.size(); ++at) measuring.send(shapes[at], frames[at]);
  measuring.cost.peak_size = static_cast<size_t>(allocations.peak_size());
  return measuring.cost;
}

}  // namespace ottla::expensive
