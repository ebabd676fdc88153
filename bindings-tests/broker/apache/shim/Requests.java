package shim;

import static java.util.stream.Collectors.toMap;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.ListOffsetsRequestData.ListOffsetsPartition;
import org.apache.kafka.common.message.ListOffsetsRequestData.ListOffsetsTopic;
import org.apache.kafka.common.message.ListOffsetsResponseData.ListOffsetsPartitionResponse;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.FetchResponse;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.common.requests.ListOffsetsResponse;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.apache.kafka.server.IntegrationTestUtils;

/** The shim's own requests. They go to the node itself if it is a broker that runs, and else to another broker. */
record Requests(Node node) {
    private static final int TIMEOUT_MS = 30_000;
    private static final int POLL_MS = 50;
    private static final short LAST_FETCH_BY_NAME = 12;
    private static final short FIRST_LIST_OFFSETS_WITH_TIERS = 9;

    private Node broker() {
        if (!node.isController && node.isRunning()) return node;
        return node.cluster().stream().filter(other -> !other.isController).findFirst()
            .orElseThrow(() -> new UnsupportedOperationException("needs the JVM: no broker runs"));
    }

    private <T extends AbstractResponse> T send(AbstractRequest.Builder<?> request) throws IOException {
        try (var socket = new Socket(InetAddress.getLoopbackAddress(), broker().port(Node.OWN_LISTENER))) {
            socket.setSoTimeout(TIMEOUT_MS);
            socket.setTcpNoDelay(true);
            return IntegrationTestUtils.sendAndReceive(request.build(), socket);
        }
    }

    /** Throws if the response has an error. */
    <T extends AbstractResponse> T call(AbstractRequest.Builder<?> request) throws IOException {
        T response = send(request);
        response.errorCounts().keySet().forEach(Errors::maybeThrow);
        return response;
    }

    MetadataResponseData metadata() throws IOException {
        return this.<MetadataResponse>send(MetadataRequest.Builder.allTopics()).data();
    }

    Map<String, Uuid> topicIds() throws IOException {
        return metadata().topics().stream().collect(toMap(MetadataResponseTopic::name, MetadataResponseTopic::topicId));
    }

    Optional<MetadataResponseTopic> topic(String name) throws IOException {
        return Optional.ofNullable(metadata().topics().find(name));
    }

    Optional<MetadataResponsePartition> partition(TopicPartition id) throws IOException {
        return topic(id.topic()).stream().flatMap(topic -> topic.partitions().stream())
            .filter(partition -> partition.partitionIndex() == id.partition()).findFirst();
    }

    /** The partition, if the node has a replica of it. */
    Optional<MetadataResponsePartition> replica(TopicPartition id) throws IOException {
        return partition(id).filter(partition -> partition.replicaNodes().contains(node.id));
    }

    /** The value that the broker applies. */
    String setting(String name) throws Exception {
        return settings(ConfigResource.Type.BROKER, String.valueOf(broker().id)).get(name);
    }

    Map<String, String> settings(ConfigResource.Type type, String name) throws Exception {
        var resource = new ConfigResource(type, name);
        try (Admin admin = broker().admin()) {
            return admin.describeConfigs(List.of(resource)).all().get().get(resource).entries().stream()
                .filter(entry -> entry.value() != null).collect(toMap(ConfigEntry::name, ConfigEntry::value));
        }
    }

    /** What the node's own replica says, even if it is a follower. */
    ListOffsetsPartitionResponse listOffset(TopicPartition id, long timestamp) throws Exception {
        var wanted = new ListOffsetsPartition().setPartitionIndex(id.partition()).setTimestamp(timestamp);
        var request = ListOffsetsRequest.Builder
            .forReplica(FIRST_LIST_OFFSETS_WITH_TIERS, ListOffsetsRequest.DEBUGGING_REPLICA_ID)
            .setTargetTimes(List.of(new ListOffsetsTopic().setName(id.topic()).setPartitions(List.of(wanted))));
        for (long deadline = System.currentTimeMillis() + TIMEOUT_MS;; Thread.sleep(POLL_MS)) {
            var partition = this.<ListOffsetsResponse>send(request).topics().get(0).partitions().get(0);
            if (partition.errorCode() == 0) return partition;
            if (System.currentTimeMillis() > deadline) throw Errors.forCode(partition.errorCode()).exception();
        }
    }

    /** What the node's own replica says once it has the leader's records. A follower serves that only while in the ISR. */
    FetchResponseData.PartitionData fetchAtEnd(TopicPartition id) throws Exception {
        long end;
        try (Admin admin = broker().admin()) {
            end = admin.listOffsets(Map.of(id, OffsetSpec.latest())).partitionResult(id).get().offset();
        }
        var wanted = Map.of(id, new FetchRequest.PartitionData(Uuid.ZERO_UUID, end, -1, 1, Optional.empty()));
        for (long deadline = System.currentTimeMillis() + TIMEOUT_MS;; Thread.sleep(POLL_MS)) {
            FetchResponse response = send(FetchRequest.Builder.forConsumer(LAST_FETCH_BY_NAME, 0, 0, wanted));
            var partition = response.data().responses().get(0).partitions().get(0);
            if (partition.errorCode() == 0 && partition.highWatermark() >= end) return partition;
            if (System.currentTimeMillis() > deadline) throw new IllegalStateException("the replica lags: " + partition);
        }
    }

    List<ProducerState> producers(TopicPartition id) throws Exception {
        try (Admin admin = broker().admin()) {
            return admin.describeProducers(List.of(id)).partitionResult(id).get().activeProducers();
        }
    }
}
