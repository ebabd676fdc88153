package shim;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.stream.Collectors.toMap;
import static org.apache.kafka.common.requests.ListOffsetsRequest.EARLIEST_LOCAL_TIMESTAMP;
import static org.apache.kafka.common.requests.ListOffsetsRequest.EARLIEST_TIMESTAMP;
import static shim.Fake.UNKNOWN;

import java.io.File;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import kafka.cluster.Partition;
import kafka.log.LogManager;
import kafka.network.SocketServer;
import kafka.server.KafkaApis;
import kafka.server.ReplicaManager;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.message.CreateAclsRequestData;
import org.apache.kafka.common.message.DeleteAclsRequestData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.CreateAclsRequest;
import org.apache.kafka.common.requests.DeleteAclsRequest;
import org.apache.kafka.common.requests.DeleteAclsResponse;
import org.apache.kafka.common.requests.DescribeAclsRequest;
import org.apache.kafka.common.requests.DescribeAclsResponse;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.LeaderAndIsr;
import org.apache.kafka.metadata.LeaderRecoveryState;
import org.apache.kafka.server.BrokerLifecycleManager;
import org.apache.kafka.server.HostedPartition;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.ProducerStateEntry;
import org.apache.kafka.storage.internals.log.ProducerStateManager;
import org.apache.kafka.storage.internals.log.ProducerStateManagerConfig;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;

/** Fakes of the objects inside Kafka's servers that tests commonly read. They answer by requests to the node. */
final class ServerObjects {
    private final Node node;
    private final Requests requests;

    ServerObjects(Node node) {
        this.node = node;
        requests = new Requests(node);
    }

    /** The result of a getter, which several of Kafka's classes have under the same name. */
    Object get(String getter) {
        return switch (getter) {
            case "brokerId", "localBrokerId" -> node.id;
            case "clusterId" -> node.clusterId;
            case "isConsumerGroupProtocolEnabled" -> true;
            case "dataPlaneRequestProcessor" -> Fake.of(KafkaApis.class, (name, arguments) -> get(name));
            case "metadataCache" -> Fake.of(KRaftMetadataCache.class, this::metadataCache);
            case "controller" -> Fake.of(Controller.class, this::controller);
            case "replicaManager" -> Fake.of(ReplicaManager.class, this::replicas);
            case "logManager" -> Fake.of(LogManager.class, this::replicas);
            case "socketServer" -> Fake.of(SocketServer.class, "boundPort",
                (name, arguments) -> node.port(((ListenerName) arguments[0]).value()));
            case "lifecycleManager" -> Fake.of(BrokerLifecycleManager.class, "initialUnfenceFuture",
                (name, arguments) -> completedFuture(null));
            case "groupCoordinator" -> Fake.of(GroupCoordinator.class, "groupMetadataTopicConfigs",
                (name, arguments) -> Utils.mkProperties(Map.of("cleanup.policy", "compact")));
            case "authorizerPlugin" -> !node.config.originals().containsKey("authorizer.class.name") ? Option.empty()
                : Option.apply(Plugin.wrapInstance(Fake.of(Authorizer.class, this::authorizer), null, ""));
            default -> UNKNOWN;
        };
    }

    private Object metadataCache(String method, Object[] arguments) throws IOException {
        Object first = arguments.length > 0 ? arguments[0] : null;
        return switch (method) {
            case "numPartitions" -> requests.topic((String) first).map(topic -> topic.partitions().size());
            case "contains" -> first instanceof TopicPartition id ? requests.partition(id).isPresent()
                : requests.topic((String) first).isPresent();
            case "getTopicId" -> requests.topicIds().getOrDefault(first, Uuid.ZERO_UUID);
            case "getAllTopics" -> requests.topicIds().keySet();
            case "topicNamesToIds" -> requests.topicIds();
            case "hasAliveBroker" -> requests.metadata().brokers().find((int) first) != null;
            case "getAliveBrokerNodes" ->
                requests.metadata().brokers().stream().map(broker -> address(broker.nodeId(), first)).toList();
            case "getPartitionLeaderEndpoint" -> partition(arguments).filter(found -> found.leaderId() >= 0)
                .map(found -> address(found.leaderId(), arguments[2]));
            case "getPartitionReplicaEndpoints" -> requests.replica((TopicPartition) first).stream()
                .flatMap(found -> found.replicaNodes().stream().filter(id -> !found.offlineReplicas().contains(id)))
                .collect(toMap(id -> id, id -> address(id, arguments[1])));
            case "getLeaderAndIsr" -> partition(arguments).map(found ->
                new LeaderAndIsr(found.leaderId(), found.leaderEpoch(), found.isrNodes(), LeaderRecoveryState.RECOVERED, 0));
            default -> UNKNOWN;
        };
    }

    private Optional<MetadataResponsePartition> partition(Object[] topicAndIndex) throws IOException {
        return requests.partition(new TopicPartition((String) topicAndIndex[0], (int) topicAndIndex[1]));
    }

    private org.apache.kafka.common.Node address(int id, Object listener) {
        int port = Ports.of(node.clusterId, id, ((ListenerName) listener).value());
        return new org.apache.kafka.common.Node(id, "localhost", port);
    }

    private Object controller(String method, Object[] arguments) throws IOException {
        return switch (method) {
            case "isActive" -> true;
            case "waitForReadyBrokers" -> completedFuture(null);
            case "findAllTopicIds" -> completedFuture(requests.topicIds());
            case "findTopicIds" -> completedFuture(requests.topicIds().entrySet().stream()
                .collect(toMap(Map.Entry::getKey, topic -> ResultOrError.of(topic.getValue()))));
            default -> UNKNOWN;
        };
    }

    private Object replicas(String method, Object[] arguments) throws Exception {
        TopicPartition id = arguments.length > 0 && arguments[0] instanceof TopicPartition given ? given : null;
        return switch (method) {
            case "getLog", "localLog" -> log(id, requests.replica(id).isPresent() || folder(id).isPresent());
            case "onlinePartition" -> Option.apply(
                requests.replica(id).filter(found -> node.isRunning()).map(found -> partition(id, found)).orElse(null));
            case "getPartition" -> requests.replica(id).isEmpty() ? new HostedPartition.None<>()
                : new HostedPartition.Online<>(partition(id, requests.replica(id).get()));
            case "producerStateManagerConfig" -> new ProducerStateManagerConfig(
                Integer.parseInt(requests.setting("producer.id.expiration.ms")), true);
            case "initialDefaultConfig" ->
                new LogConfig(Map.of("min.insync.replicas", requests.setting("min.insync.replicas")));
            // Tests ask a stopped broker for these, to delete its files.
            case "liveLogDirs" -> CollectionConverters.asScala(
                node.isRunning() ? List.of() : node.config.logDirs().stream().map(File::new).toList());
            default -> get(method);
        };
    }

    private Partition partition(TopicPartition id, MetadataResponsePartition state) {
        boolean isLeader = state.leaderId() == node.id;
        return Fake.of(Partition.class, (method, arguments) -> switch (method) {
            case "isLeader" -> isLeader;
            case "leaderLogIfLocal" -> log(id, isLeader);
            case "leaderReplicaIdOpt" -> Option.apply(state.leaderId());
            case "leaderIdIfLocal" -> Option.apply(isLeader ? node.id : null);
            case "getLeaderEpoch" -> state.leaderEpoch();
            default -> UNKNOWN;
        });
    }

    private Optional<File> folder(TopicPartition id) {
        return node.config.logDirs().stream().map(parent -> new File(parent, id.toString())).filter(File::exists).findFirst();
    }

    /** The producers are those of the leader, even if the test asks a follower. */
    private Option<UnifiedLog> log(TopicPartition id, boolean exists) {
        if (!exists) return Option.empty();
        return Option.apply(Fake.of(UnifiedLog.class, (method, arguments) -> switch (method) {
            case "dir" -> folder(id).map(Object.class::cast).orElse(UNKNOWN);
            case "config" -> new LogConfig(requests.settings(ConfigResource.Type.TOPIC, id.topic()));
            // A fetch takes too long for the tests of tiered storage, which look between a write and the next upload.
            case "logStartOffset" -> node.hasBucket() ? requests.listOffset(id, EARLIEST_TIMESTAMP).offset()
                : requests.fetchAtEnd(id).logStartOffset();
            case "localLogStartOffset" -> requests.listOffset(id, EARLIEST_LOCAL_TIMESTAMP).offset();
            case "logEndOffset", "highWatermark" -> requests.fetchAtEnd(id).highWatermark();
            case "producerStateManager" -> Fake.of(ProducerStateManager.class, "activeProducers", (name, none) ->
                requests.producers(id).stream().collect(toMap(ProducerState::producerId, ServerObjects::entry)));
            default -> UNKNOWN;
        }));
    }

    private static ProducerStateEntry entry(ProducerState producer) {
        return new ProducerStateEntry(producer.producerId(), (short) producer.producerEpoch(),
                                      producer.coordinatorEpoch().orElse(-1), producer.lastTimestamp(),
                                      producer.currentTransactionStartOffset());
    }

    @SuppressWarnings("unchecked")
    private Object authorizer(String method, Object[] arguments) throws IOException {
        return switch (method) {
            case "acls" -> {
                DescribeAclsResponse response =
                    requests.call(new DescribeAclsRequest.Builder((AclBindingFilter) arguments[0]));
                yield DescribeAclsResponse.aclBindings(response.acls());
            }
            case "createAcls" -> createAcls((List<AclBinding>) arguments[1]);
            case "deleteAcls" -> deleteAcls((List<AclBindingFilter>) arguments[1]);
            default -> UNKNOWN;
        };
    }

    private List<?> createAcls(List<AclBinding> acls) throws IOException {
        var request = new CreateAclsRequestData().setCreations(acls.stream().map(CreateAclsRequest::aclCreation).toList());
        if (!acls.isEmpty()) requests.call(new CreateAclsRequest.Builder(request));
        return Collections.nCopies(acls.size(), completedFuture(AclCreateResult.SUCCESS));
    }

    private List<?> deleteAcls(List<AclBindingFilter> filters) throws IOException {
        var request = new DeleteAclsRequestData()
            .setFilters(filters.stream().map(DeleteAclsRequest::deleteAclsFilter).toList());
        DeleteAclsResponse response = requests.call(new DeleteAclsRequest.Builder(request));
        return response.filterResults().stream().map(result -> completedFuture(new AclDeleteResult(
            result.matchingAcls().stream().map(DeleteAclsResponse::aclBinding)
                .map(AclDeleteResult.AclBindingDeleteResult::new).toList()))).toList();
    }
}
