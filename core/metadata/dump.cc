// Prints an image as text. The simulator hashes it. Equal images give equal texts, whatever records made them.
#include "core/foundation/base/json_writer.h"
#include "core/metadata/image.h"
#include "core/metadata/remote_logs.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/internal_records.h"

namespace ottla {

namespace {

std::string id_text(BrokerId broker) { return std::to_string(broker.value()); }
std::string id_text(const Uuid& directory) { return directory.text(); }

void add_list(std::string& out, std::string_view name, const auto& ids) {
  out.append(" ").append(name).append(" [");
  for (const auto& id : ids) out += (out.back() == '[' ? "" : " ") + id_text(id);
  out += "]";
}

void add_broker(std::string& out, const BrokerImage& broker) {
  out += "broker " + std::to_string(broker.id.value()) + " epoch " + std::to_string(broker.epoch);
  out += " incarnation " + broker.incarnation.text() + " rack " + (broker.rack ? "'" + *broker.rack + "'" : "none");
  out += broker.fenced ? " fenced" : " unfenced";
  if (broker.shutting_down) out += " shutting down";
  add_list(out, "directories", broker.directories);
  if (!broker.machine.empty()) out += " machine '" + broker.machine + "'";
  if (broker.admitted != 0) out += " admitted=" + std::to_string(broker.admitted);
  if (!broker.cordoned.empty()) add_list(out, "cordoned", broker.cordoned);
  if (!broker.full.empty()) add_list(out, "full", broker.full);
  if (!broker.stalled.empty()) add_list(out, "stalled", broker.stalled);
  if (!broker.restored.empty()) add_list(out, "restored", broker.restored);
  out += "\n";
  for (const ListenerImage& listener : broker.listeners) {
    out += "  listener " + listener.name + " " + listener.host + ":" + std::to_string(listener.port);
    out += " protocol " + std::to_string(listener.security_protocol) + "\n";
  }
  for (const FeatureRange& feature : broker.features) {
    out += "  can " + feature.name + " " + std::to_string(feature.first) + " to " + std::to_string(feature.last) + "\n";
  }
}

void add_topic(std::string& out, const TopicImage& topic) {
  out += "topic " + topic.name + " " + topic.id.text() +
         (topic.default_replication_factor ? " default replication factor\n" : "\n");
  for (size_t index = 0; index < topic.partitions.size(); ++index) {
    const PartitionImage& partition = topic.partitions[index];
    out += "  " + std::to_string(index) + " leader " + std::to_string(partition.leader.value());
    out += " epoch " + std::to_string(partition.leader_epoch.value());
    out += " partition epoch " + std::to_string(partition.partition_epoch);
    add_list(out, "replicas", partition.replicas());
    add_list(out, "isr", partition.isr());
    add_list(out, "directories", partition.directories());
    if (!partition.adding().empty()) add_list(out, "adding", partition.adding());
    if (!partition.removing().empty()) add_list(out, "removing", partition.removing());
    if (!partition.elr().empty()) add_list(out, "elr", partition.elr());
    if (!partition.last_known_elr().empty()) add_list(out, "last known", partition.last_known_elr());
    if (partition.recovering) out += " recovering";
    if (partition.last_unclean_epoch != kNoLeaderEpoch)
      out += " last unclean epoch " + std::to_string(partition.last_unclean_epoch.value());
    if (partition.on_disk) out += " on disk";
    if (partition.is_pinned) out += " pinned";
    if (partition.has_own_factor) out += " own factor";
    out += "\n";
  }
}

void add_opaque(std::string& out, BytesView bytes) {
  const auto open = wire::parse_record_envelope(wire::RecordFamily::metadata, bytes);
  OTTLA_ASSERT(open.ok());  // it could be read when it was added
  wire::Arena arena;
  void* structure = arena.allocate(open->message->schema->size);
  open->message->schema->set_defaults(structure);
  const auto read = wire::decode(*open->message, open->body, open->version, arena, structure);
  OTTLA_ASSERT(read.ok());
  std::string json;
  JsonWriter writer(json);
  wire::write_json(*open->message, structure, open->version, writer);
  out += std::string(open->message->name()) + " " + json + "\n";
}

}  // namespace

std::string MetadataImage::dump() const {
  std::string out = "end " + std::to_string(end_.value()) + " epoch " + std::to_string(epoch_.value()) + "\n";
  for (const auto& [name, level] : *features_) out += "feature " + name + " " + std::to_string(level) + "\n";
  for (const auto& [id, broker] : *brokers_) add_broker(out, *broker);
  for (const auto& [id, directories] : *positions_) {
    for (const auto& [directory, position] : directories) {
      out += "journal " + directory.text() + " of broker " + std::to_string(id.value()) + " at frame " +
             std::to_string(position.frame) + " of epoch " + std::to_string(position.broker_epoch) + "\n";
    }
  }
  for_each_topic([&](const TopicImage& topic) {
    add_topic(out, topic);
    return true;
  });
  for_each_configs([&](const ConfigResource& resource, const ConfigMap& values) {
    for (const auto& [name, value] : values) {
      out += "config " + std::to_string(static_cast<int>(resource.type)) + " '" + resource.name + "' " + name + "=" +
             value + "\n";
    }
  });
  out += "producer ids from " + std::to_string(next_producer_id_.value()) + "\n";
  for_each_opaque_record([&](BytesView record) { add_opaque(out, record); });
  for_each_remote_log([&](const RemoteLogPtr& log) {
    RecordList record;
    add_remote_log(*log, record);
    add_opaque(out, record[0]);
    return true;
  });
  if (in_transaction()) out += "transaction of " + std::to_string(transaction_->size()) + " records\n";
  return out;
}

}  // namespace ottla
