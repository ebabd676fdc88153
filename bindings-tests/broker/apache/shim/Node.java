package shim;

import java.io.File;
import java.io.IOException;
import java.io.Writer;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import kafka.server.BrokerServer;
import kafka.server.ControllerServer;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;

/** An `ottla node` process in the place of a BrokerServer or a ControllerServer. */
public final class Node {
    /** The listener through which the shim asks a broker, as a super user. */
    static final String OWN_LISTENER = "SHIM";

    private static final Map<String, Integer> FEATURE_LEVELS =
        Map.of("transaction.version", 2, "group.version", 1, "share.version", 1, "streams.version", 1);
    private static final int WAIT_SECONDS = 60;
    private static final int POLL_MS = 20;
    /** With this status a node refuses to run, which some tests expect. */
    private static final int REFUSAL_STATUS = 2;
    private static final Map<Object, Node> ALL = new ConcurrentHashMap<>();
    private static final Queue<String> CRASHES = new ConcurrentLinkedQueue<>();

    final KafkaConfig config;
    final String clusterId;
    final boolean isController;
    final int id;

    private final Object server;
    private final Path log;
    private volatile Process process;
    private volatile NodeSettings settings;  // null before the first start
    private volatile boolean wasReady;       // since the last start
    private boolean isFormatted;

    private Node(Object server) {
        this.server = server;
        isController = server instanceof ControllerServer;
        SharedServer shared =
            isController ? ((ControllerServer) server).sharedServer() : ((BrokerServer) server).sharedServer();
        config = shared.brokerConfig();
        clusterId = shared.clusterId();
        id = isController ? controllerId(config.nodeId()) : config.nodeId();
        log = Path.of(System.getProperty("java.io.tmpdir"), "node-" + clusterId + "-" + id + ".log");
    }

    /** Tests stop the broker of a combined server and keep its controller, so that is a node with another id. */
    static int controllerId(int id) {
        return id < 1000 ? id + 3000 : id;
    }

    /** The patched methods of Kafka's servers call this. */
    public static Object call(Object server, String method, Object[] arguments) throws Exception {
        Node node = ALL.computeIfAbsent(server, Node::new);
        switch (method) {
            case "startup" -> node.start();
            case "shutdown" -> node.stop(!isTeardown());
            case "awaitShutdown" -> {}
            default -> {
                return node.ask(method, arguments);
            }
        }
        return null;
    }

    /** Kafka's harnesses stop all servers at once on these threads. No quorum would be left for a clean stop. */
    private static boolean isTeardown() {
        return Thread.currentThread().getName().matches("kafka-cluster-test-kit.*|scala-.*");
    }

    /** Adds the nodes' logs to `details`, and returns the crashes since the last call. */
    static List<String> finishTest(boolean keepsCluster, Writer details) throws IOException {
        for (Node node : ALL.values()) {
            if (!keepsCluster || node.isRunning() && !node.process.isAlive()) node.stop(false);
            if (!Files.exists(node.log)) continue;
            details.append("--- node " + node.id + "\n" + new String(Files.readAllBytes(node.log)));
        }
        ALL.values().removeIf(node -> !node.isRunning());
        List<String> crashes = List.copyOf(CRASHES);
        CRASHES.clear();
        return crashes;
    }

    boolean isRunning() {
        return process != null;
    }

    /** The nodes of this one's cluster that run, by id. */
    List<Node> cluster() {
        return ALL.values().stream().filter(node -> node.isRunning() && node.clusterId.equals(clusterId))
            .sorted(Comparator.comparing(node -> node.id)).toList();
    }

    /** The brokers of the current test that run. */
    static List<Node> brokers() {
        return ALL.values().stream().filter(node -> node.isRunning() && !node.isController).toList();
    }

    boolean hasBucket() {
        return config.remoteLogManagerConfig().isRemoteStorageSystemEnabled();
    }

    Path bucket() {
        return log.resolveSibling("bucket-" + clusterId);
    }

    String quorumListener() {
        return config.controllerListenerNames().get(0);
    }

    int port(String listener) {
        return Ports.of(clusterId, id, listener);
    }

    Admin admin() {
        return Admin.create(
            Map.of("bootstrap.servers", "127.0.0.1:" + port(OWN_LISTENER), "enable.metrics.push", "false"));
    }

    private Object ask(String method, Object[] arguments) {
        return switch (method) {
            case "isShutdown" -> !isRunning();
            case "brokerState" -> isRunning() ? BrokerState.RUNNING
                : settings == null ? BrokerState.NOT_RUNNING : BrokerState.SHUTTING_DOWN;
            case "boundPort" -> port(((ListenerName) arguments[0]).value());
            default -> new ServerObjects(this).get(method);
        };
    }

    private synchronized void start() throws Exception {
        if (isRunning()) return;
        wasReady = false;
        settings = new NodeSettings(this);
        for (String folder : settings.values.get("log.dirs").split(",")) removeKafkasFiles(new File(folder));
        List<String> command = new ArrayList<>(List.of(Plan.CURRENT.program(), "node"));
        settings.values.forEach((name, value) -> command.addAll(List.of("--set", name + "=" + value)));
        process = new ProcessBuilder(command).redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile())).start();
        awaitReady();
        wasReady = true;
        if (server instanceof ControllerServer controller) {
            controller.socketServerFirstBoundPortFuture().complete(port(quorumListener()));
        } else {
            cluster().stream().filter(node -> node.isController).findFirst().orElseThrow().format(this);
        }
    }

    /** The harness has run Kafka's formatter, but a node formats an empty directory by itself. */
    private static void removeKafkasFiles(File folder) throws IOException {
        File[] files = folder.listFiles();
        if (files == null || Arrays.stream(files).anyMatch(file -> file.getName().startsWith("ottla"))) return;
        for (File file : files) Utils.delete(file);
    }

    private void awaitReady() throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(WAIT_SECONDS);
        for (Process starting = process; !isReady();) {
            if (starting.waitFor(POLL_MS, TimeUnit.MILLISECONDS) || System.nanoTime() > deadline) {
                stop(false);
                List<String> lines = Files.readAllLines(log);
                String last = lines.isEmpty() ? "" : lines.get(lines.size() - 1);
                throw new IllegalStateException("node " + id + " does not start: " + last);
            }
        }
    }

    private boolean isReady() {
        try {
            if (!isController) return new Requests(this).metadata().brokers().find(id) != null;
            new Socket(InetAddress.getLoopbackAddress(), port(quorumListener())).close();
            return true;
        } catch (IOException notListening) {
            return false;
        }
    }

    /** Gives a controller's cluster, once, the feature levels and the users that Kafka would have begun with. */
    private synchronized void format(Node broker) throws Exception {
        if (isFormatted) return;
        isFormatted = true;
        BootstrapMetadata wanted = ((ControllerServer) server).bootstrapMetadata();
        Map<String, FeatureUpdate> downgrades = new HashMap<>();
        FEATURE_LEVELS.forEach((name, usual) -> {
            short level = wanted.featureLevel(name);
            if (level < usual) downgrades.put(name, new FeatureUpdate(level, FeatureUpdate.UpgradeType.SAFE_DOWNGRADE));
        });
        if (downgrades.isEmpty() && broker.settings.passwords.isEmpty()) return;
        try (Admin admin = broker.admin()) {
            if (!downgrades.isEmpty()) admin.updateFeatures(downgrades, new UpdateFeaturesOptions()).all().get();
            for (var user : broker.settings.passwords.entrySet()) {
                var scram = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096);
                var upsertion = new UserScramCredentialUpsertion(user.getKey(), scram, user.getValue());
                admin.alterUserScramCredentials(List.of(upsertion)).all().get();
            }
        }
        awaitMetadata();
    }

    /** Stands for the waits in which a test compares the metadata offsets of its servers. */
    public static void awaitMetadata() throws InterruptedException {
        Thread.sleep(100);
    }

    private void stop(boolean isClean) throws IOException {
        if (settings != null) for (LoginRelay relay : settings.relays) relay.close();
        Process ending = process;
        if (ending == null) return;
        if (!ending.isAlive()) {
            boolean hasRefused = !wasReady && ending.exitValue() == REFUSAL_STATUS;
            if (!hasRefused) CRASHES.add("node " + id + " died with " + ending.exitValue());
        } else if (isClean) {
            ending.destroy();
            ending.onExit().completeOnTimeout(ending, WAIT_SECONDS, TimeUnit.SECONDS).join();
            if (ending.isAlive()) CRASHES.add("node " + id + " did not stop");
            else if (ending.exitValue() != 0) CRASHES.add("node " + id + " stopped with " + ending.exitValue());
        }
        process = null;  // first, or a thread that still waits for the start would report a crash
        ending.destroyForcibly().onExit().join();
    }
}
