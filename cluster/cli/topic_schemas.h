// The schemas of a topic T, for `ottla produce` and `ottla consume`: those of the subjects T-key and T-value.
//
// Both classes throw a CommandError if there is a registry, and it does not tell whether the topic has a schema.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/clients/records/registry_client.h"
#include "cluster/clients/records/serdes.h"

namespace ottla::cli {

// The subject of a topic's keys, or of its values.
class TopicSubject {
 public:
  TopicSubject(const ClientSettings& settings, std::shared_ptr<SharedClient> cluster, const std::string& topic,
               bool of_keys);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const std::shared_ptr<RegistryClient>& registry() const { return registry_; }
  // Whether it has a version, which may be soft-deleted.
  [[nodiscard]] bool exists() const;
  // Null if it has no live version.
  [[nodiscard]] ClientSchemaPtr latest() const;
  // The id of the schema that a record names, if that is one of this subject's versions.
  [[nodiscard]] std::optional<int32_t> find_id(const FramedPayload& framed) const;

 private:
  [[nodiscard]] bool may_exist() const;
  // Nothing if the registry does not have it.
  template <class T>
  std::optional<T> found(Result<T, ClientError> result) const;
  [[nodiscard]] std::optional<JsonValue> get(const std::string& target) const;
  [[nodiscard]] std::optional<JsonValue> get_if_allowed(const std::string& target) const;
  [[nodiscard]] bool has_id(int32_t id) const;

  const std::string name_;
  const std::shared_ptr<RegistryClient> registry_;
};

// Decodes those keys or values of a topic whose schema belongs to its subject. It asks the registry nothing until one
// looks as if it named a schema.
class TopicDecoder {
 public:
  TopicDecoder(const ClientSettings& settings, std::shared_ptr<SharedClient> cluster, const std::string& topic,
               bool of_keys);

  struct Cell {
    std::optional<std::string_view> bytes;  // valid until the next call
    std::optional<int32_t> schema_id{};     // if it is set, the bytes are JSON, on one line
    std::string_view message{};             // the full name of their Protobuf message
    std::string error{};                    // why the bytes are as they were, although their schema is the subject's
  };
  Cell decode(const RecordColumns& records, size_t index);

  // For records that may be newer than the registry's last answers: forgets what it did not have.
  void forget_misses();

 private:
  std::optional<int32_t> find_id(const FramedPayload& framed);

  const TopicSubject subject_;
  const bool of_keys_;
  Deserializer deserializer_;
  std::optional<bool> subject_exists_;
  std::map<std::pair<int32_t, std::optional<Uuid>>, std::optional<int32_t>> ids_;
  std::string json_;
};

}  // namespace ottla::cli
