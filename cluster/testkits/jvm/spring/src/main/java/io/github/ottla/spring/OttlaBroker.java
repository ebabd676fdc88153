package io.github.ottla.spring;

import io.github.ottla.junit.OttlaCluster;
import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.common.KafkaException;
import org.springframework.core.env.PropertyResolver;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.core.io.support.PropertiesLoaderUtils;
import org.springframework.kafka.test.EmbeddedKafkaBroker;

/** A cluster behind the interface that Spring's test utilities take. It runs from its construction on. */
final class OttlaBroker implements EmbeddedKafkaBroker, AutoCloseable {
  final OttlaCluster cluster;
  final Map<String, Object> properties = new HashMap<>();
  private final EmbeddedOttla options;
  private final Set<String> topics = ConcurrentHashMap.newKeySet();
  private int adminTimeout;

  OttlaBroker(EmbeddedOttla options, PropertyResolver resolver) {
    this.options = options;
    adminTimeout = options.adminTimeout();
    OttlaCluster.Builder builder = OttlaCluster.builder().nodes(options.count()).settings("num.partitions=" + options.partitions());
    Properties settings = settings(resolver);
    settings.forEach((name, value) -> builder.settings(name + "=" + resolver.resolvePlaceholders((String) value)));
    int[] ports = options.ports();
    for (int at = 1; at < ports.length; at++) {
      if (ports[at] != (ports[0] == 0 ? 0 : ports[0] + at))
        throw new IllegalArgumentException("ports: expects zeros or consecutive ports, not " + Arrays.toString(ports));
    }
    if (ports.length > 0 && ports[0] != 0 && !settings.containsKey("listeners")) builder.port(ports[0]);
    for (String topic : options.topics()) topics.add(resolver.resolvePlaceholders(topic));
    cluster = builder.start();
    try {
      for (String topic : topics)
        cluster.admin("create_topic", Map.of("topic", topic, "partitions", options.partitions(), "replicationFactor", options.count()));
    } catch (RuntimeException e) {
      cluster.close();
      throw e;
    }
    if (cluster.schemaRegistryUrl() != null) properties.put("ottla.schema-registry-url", cluster.schemaRegistryUrl());
    brokerListProperty(SPRING_EMBEDDED_KAFKA_BROKERS).brokerListProperty(options.bootstrapServersProperty());
  }

  private Properties settings(PropertyResolver resolver) {
    Properties settings = new Properties();
    try {
      String location = resolver.resolvePlaceholders(options.brokerPropertiesLocation());
      if (!location.isBlank()) PropertiesLoaderUtils.fillProperties(settings, new DefaultResourceLoader().getResource(location));
      for (String line : options.brokerProperties()) settings.load(new StringReader(resolver.resolvePlaceholders(line)));
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read the broker properties", e);
    }
    if (settings.containsKey("listeners")) settings.remove("port"); // many suites set both, and Kafka ignores this one
    settings.keySet().removeAll(Set.of("log.dir", "log.dirs")); // every run begins empty
    return settings;
  }

  @Override
  public EmbeddedKafkaBroker brokerListProperty(String name) {
    if (name.isBlank()) return this;
    properties.put(name, getBrokersAsString());
    System.setProperty(name, getBrokersAsString());
    return this;
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(NewTopic... added) {
    Map<String, Exception> results = new HashMap<>();
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", getBrokersAsString()))) {
      admin.createTopics(List.of(added)).values().forEach((name, created) -> {
        topics.add(name);
        try {
          created.get(adminTimeout, TimeUnit.SECONDS);
          results.put(name, null);
        } catch (ExecutionException | InterruptedException | TimeoutException e) {
          if (e instanceof InterruptedException) Thread.currentThread().interrupt();
          results.put(name, e);
        }
      });
    }
    return results;
  }

  @Override
  public void addTopics(NewTopic... added) {
    addTopicsWithResults(added).forEach((name, failure) -> {
      if (failure != null) throw new KafkaException("cannot create the topic " + name, failure);
    });
  }

  private NewTopic[] named(String... names) {
    return Arrays.stream(names).distinct().map(name -> new NewTopic(name, options.partitions(), (short) options.count())).toArray(NewTopic[]::new);
  }

  @Override
  public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, boolean seeksToEnd, String... names) {
    if (!topics.containsAll(List.of(names))) throw new IllegalStateException(List.of(names) + " are not all among the topics " + topics);
    consumer.subscribe(List.of(names));
    for (int polls = 0; consumer.assignment().isEmpty(); polls++) {
      if (polls == 6_000) throw new IllegalStateException("the consumer has got no partition of " + List.of(names));
      consumer.poll(Duration.ofMillis(10)); // the seek undoes this read
    }
    if (seeksToEnd) consumer.seekToEnd(consumer.assignment());
    else consumer.seekToBeginning(consumer.assignment());
    consumer.assignment().forEach(consumer::position); // a seek is lazy
  }

  @Override public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... names) { consumeFromEmbeddedTopics(consumer, false, names); }
  @Override public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean seeksToEnd, String name) { consumeFromEmbeddedTopics(consumer, seeksToEnd, name); }
  @Override public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String name) { consumeFromEmbeddedTopics(consumer, false, name); }
  @Override public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean seeksToEnd) { consumeFromEmbeddedTopics(consumer, seeksToEnd, topics.toArray(String[]::new)); }
  @Override public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) { consumeFromAllEmbeddedTopics(consumer, false); }
  @Override public void addTopics(String... names) { addTopics(named(names)); }
  @Override public Map<String, Exception> addTopicsWithResults(String... names) { return addTopicsWithResults(named(names)); }
  @Override public Set<String> getTopics() { return new HashSet<>(topics); }
  @Override public int getPartitionsPerTopic() { return options.partitions(); }
  @Override public String getBrokersAsString() { return cluster.bootstrapServers(); }
  @Override public EmbeddedKafkaBroker adminTimeout(int seconds) { adminTimeout = seconds; return this; }
  @Override public EmbeddedKafkaBroker kafkaPorts(int... ports) { throw new IllegalStateException("the cluster runs already; set ports in @EmbeddedOttla"); }
  @Override public EmbeddedKafkaBroker brokerProperties(Map<String, String> settings) { throw new IllegalStateException("the cluster runs already; set brokerProperties in @EmbeddedOttla"); }
  @Override public void destroy() { close(); }
  @Override public void close() { cluster.close(); }
}
