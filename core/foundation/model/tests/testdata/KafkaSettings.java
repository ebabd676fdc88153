// Prints kafka_settings.tsv from the ConfigDefs of Kafka's jars, with the internal settings.
import static java.util.stream.Collectors.joining;

import java.math.BigDecimal;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.AbstractKafkaConfig;
import org.apache.kafka.server.config.QuotaConfig;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

String text(Object value) {
  return switch (value) {
    case null -> "null";
    case Object none when none == ConfigDef.NO_DEFAULT_VALUE -> "(required)";
    case Class<?> type -> type.getName();
    case Double real when real % 1 == 0 && real < 1e15 -> new BigDecimal(real).setScale(1).toPlainString();
    case List<?> list -> list.stream().map(this::text).collect(joining(","));
    default -> value.toString();
  };
}

void main() {
  var lines = new TreeSet<String>();
  BiConsumer<String, Map<String, ConfigDef.ConfigKey>> add = (scope, keys) -> keys.forEach((name, key) ->
      lines.add(String.join("\t", scope, name, key.type.name().toLowerCase(Locale.ROOT), text(key.defaultValue))));
  add.accept("node", AbstractKafkaConfig.CONFIG_DEF.configKeys());
  add.accept("node", QuotaConfig.brokerQuotaConfigs().configKeys());
  add.accept("topic", LogConfig.configKeys());
  add.accept("group", GroupConfig.CONFIG_DEF.configKeys());
  add.accept("client metrics", ClientMetricsConfigs.configDef().configKeys());
  add.accept("quota", QuotaConfig.scramMechanismsPlusUserAndClientQuotaConfigs().configKeys());
  add.accept("quota", QuotaConfig.ipConfigs().configKeys());
  add.accept("producer", ProducerConfig.configDef().configKeys());
  add.accept("consumer", ConsumerConfig.configDef().configKeys());
  add.accept("admin", AdminClientConfig.configDef().configKeys());
  lines.forEach(IO::println);
}
