// produce: writes one record as the session's user, and waits until it is acknowledged.
#include <deque>

#include "cluster/clients/admin/topics.h"
#include "cluster/clients/records/record_writer.h"
#include "cluster/clients/records/serdes.h"
#include "cluster/server/console/api.h"
#include "cluster/server/console/records/scan.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::console {
namespace {

// The bytes of the argument `name`, whose format is in the argument `format_name`. Nothing for a null.
std::optional<Bytes> encode(Call& call, const admin::Arguments& given, const char* name, const char* format_name,
                            const std::string& subject) {
  const std::string format = given.text(format_name, "text");
  if (format != "text" && format != "base64" && (format != "schema" || subject.empty()))
    admin::Arguments::refuse(format_name, subject.empty() ? "text or base64" : "text, base64 or schema");
  if (given.find(name) == nullptr) return std::nullopt;
  const std::string text = given.text(name);
  if (format == "base64") {
    auto bytes = base64_decode(text);
    if (!bytes) admin::Arguments::refuse(name, "base64 with padding");
    return bytes;
  }
  BytesBuffer out;
  if (format == "text") {
    out.append(BytesView::of(text));
    return out.freeze();
  }
  const ClientSchemaPtr schema =
      value_of(call.registry()->by_version(subject, RegistryClient::kLatest, call.deadline()));
  if (const auto written = serialize(*schema, "", text, out, {.value_count_max = call.budget().json_values_max});
      !written.ok())
    throw admin::Error(written.error().code, std::string(name) + ": " + written.error().text);
  return out.freeze();
}

std::optional<BytesView> view_of(const std::optional<Bytes>& bytes) {
  return bytes ? std::optional(bytes->view()) : std::nullopt;
}

}  // namespace

std::string produce(Call& call, const admin::Arguments& given) {
  const std::string topic = given.text("topic");
  const auto index = given.number<int32_t>("partition");
  // The writer would create a topic that is missing.
  const admin::Metadata metadata = fetch_topic(call, topic);
  if (index) admin::check_partition(metadata, topic, *index);
  const std::optional<Bytes> key = encode(call, given, "key", "keyFormat", topic + "-key");
  const std::optional<Bytes> value = encode(call, given, "value", "valueFormat", topic + "-value");
  std::deque<std::pair<std::string, std::optional<Bytes>>> owned;
  std::vector<HeaderView> headers;
  for (const admin::Arguments& header : given.objects("headers", {"name", "nameBase64", "value", "format"})) {
    const auto raw_name = base64_decode(header.text("nameBase64", ""));
    if (!raw_name) admin::Arguments::refuse("nameBase64", "base64 with padding");
    const auto& [name, bytes] =
        owned.emplace_back(raw_name->empty() ? header.text("name") : std::string(raw_name->view().text()),
                           encode(call, header, "value", "format", ""));
    headers.push_back({BytesView::of(name), view_of(bytes)});
  }

  const auto queue = std::make_shared<EventQueue>(1);
  RecordWriter writer(call.cluster(), call.settings(), queue);
  const Instant deadline = std::min(call.deadline(), monotonic_now() + Duration::from_s(10));
  constexpr Duration kStep = Duration::from_ms(20);
  while (true) {
    call.check_open();
    auto sent = writer.send(topic, index ? std::optional(PartitionIndex(*index)) : std::nullopt,
                            {wall_now(), view_of(key), view_of(value), headers}, 0, kStep);
    if (sent.ok()) break;
    if (sent.error().code != ErrorCode::queue_full || monotonic_now() >= deadline) value_of(std::move(sent));
  }
  writer.flush();
  Events events;
  while (!queue->take(events, monotonic_now() + kStep)) {
    call.check_open();
    if (monotonic_now() >= deadline)
      throw admin::Error(ErrorCode::timed_out,
                         writer.with_last_error("the record was not acknowledged in time, and may be stored"));
  }
  if (const auto code = static_cast<ErrorCode>(events.codes.front()); code != ErrorCode::none)
    throw admin::Error(
        code, std::string(events.may_be_stored(0) ? "the record may be stored: " : "the record was not stored: ") +
                  events.text(0));

  return to_json(
      Fields{{"topic", topic}, {"partition", events.partitions.front()}, {"offset", events.offsets.front()}});
}

}  // namespace ottla::console
