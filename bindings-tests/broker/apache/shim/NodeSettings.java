package shim;

import static java.util.stream.Collectors.joining;

import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import kafka.security.JaasTestUtils;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.PlaintextAuthenticationContext;
import org.apache.kafka.common.test.JaasUtils;
import org.apache.kafka.common.utils.Utils;
import scala.jdk.javaapi.CollectionConverters;

/** Translates the configuration that a test gives to Kafka's server into the settings of a node. */
final class NodeSettings {
    /** The id of the controller in Kafka's older test harness. */
    private static final int HARNESS_CONTROLLER_ID = 1000;

    final Map<String, String> values = new TreeMap<>(Plan.CURRENT.defaults());
    /** The users that Kafka would find in the test's JAAS file. */
    final Map<String, String> passwords = new HashMap<>();
    final List<LoginRelay> relays = new ArrayList<>();

    private final Node node;
    private final KafkaConfig config;
    private final List<String> bound = new ArrayList<>();
    private final List<String> advertised = new ArrayList<>();
    private final List<String> protocols = new ArrayList<>();

    NodeSettings(Node node) throws Exception {
        this.node = node;
        config = node.config;
        if (node.id == HARNESS_CONTROLLER_ID) {  // as its brokers have them, or it would add replicas
            values.put("offsets.topic.replication.factor", "1");
            values.put("transaction.state.log.replication.factor", "1");
            values.put("transaction.state.log.min.isr", "1");
        }
        if (!node.isController) values.remove("default.replication.factor");  // it would override the controller's
        config.originals().forEach((name, value) -> values.put(name, text(value)));
        addListeners();
        addQuorum();
        if (node.hasBucket()) addBucket();
        for (String store : List.of("ssl.keystore", "ssl.truststore")) convertToPkcs12(store);
        if (!relays.isEmpty() || values.containsKey("sasl.enabled.mechanisms") || values.containsKey("super.users")) {
            values.merge("super.users", "User:ANONYMOUS", (others, shim) -> others + ";" + shim);
        }
        values.put("log.dirs", node.isController ? config.metadataLogDir() + "-ottla" : text(config.logDirs()));
        values.entrySet().removeIf(setting -> Plan.CURRENT.omitted().stream().anyMatch(setting.toString()::matches));
    }

    private static String text(Object value) {
        if (value instanceof Class<?> type) return type.getName();
        if (value instanceof Password password) return password.value();
        if (value instanceof List<?> list) return list.stream().map(String::valueOf).collect(joining(","));
        return String.valueOf(value);
    }

    private void addListeners() throws Exception {
        protocols.add(node.quorumListener() + ":PLAINTEXT");
        if (node.isController) {
            listen(node.quorumListener(), node.port(node.quorumListener()));
            values.remove("inter.broker.listener.name");
        } else {
            for (var endpoint : CollectionConverters.asJava(config.dataPlaneListeners())) {
                addClientListener(endpoint.listener(), endpoint.securityProtocol().name);
            }
            listen(Node.OWN_LISTENER, node.port(Node.OWN_LISTENER));
            protocols.add(Node.OWN_LISTENER + ":PLAINTEXT");
            values.put("inter.broker.listener.name", Node.OWN_LISTENER);
        }
        values.put("listeners", text(bound));
        values.put("advertised.listeners", text(advertised));
        values.put("listener.security.protocol.map", text(protocols));
    }

    private void addClientListener(String name, String protocol) throws Exception {
        KafkaPrincipal principal = KafkaPrincipal.ANONYMOUS;
        if (protocol.startsWith("SASL")) {
            passwords.put(JaasTestUtils.KAFKA_SCRAM_ADMIN, JaasTestUtils.KAFKA_SCRAM_ADMIN_PASSWORD);
            passwords.put(JaasUtils.KAFKA_PLAIN_ADMIN, JaasUtils.KAFKA_PLAIN_ADMIN_PASSWORD);
            passwords.put(JaasUtils.KAFKA_PLAIN_USER1, JaasUtils.KAFKA_PLAIN_USER1_PASSWORD);
        } else {
            principal = principalOf(name);
        }
        if (principal.equals(KafkaPrincipal.ANONYMOUS)) {
            listen(name, node.port(name));
            protocols.add(name + ":" + protocol);
        } else {
            int hidden = node.port(name + "-behind-relay");
            listen(name, hidden);
            protocols.add(name + ":SASL_PLAINTEXT");
            values.putAll(LoginRelay.settings());
            relays.add(new LoginRelay(node.port(name), hidden, principal));
        }
    }

    private void listen(String name, int port) {
        bound.add(name + "://127.0.0.1:" + port);
        advertised.add(name + "://localhost:" + node.port(name));
    }

    /** The principal that the test's class gives to the clients of a listener without authentication. */
    private KafkaPrincipal principalOf(String listener) throws ClassNotFoundException {
        String setting = "principal.builder.class";
        String prefix = "listener.name." + listener.toLowerCase(Locale.ROOT) + ".";
        String builder = values.getOrDefault(prefix + setting, values.get(setting));
        if (builder == null) return KafkaPrincipal.ANONYMOUS;
        var context = new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), listener);
        return Utils.newInstance(builder, KafkaPrincipalBuilder.class).build(context);
    }

    private void addQuorum() {
        List<String> voters = new ArrayList<>();
        for (String voter : values.getOrDefault("controller.quorum.voters", "0@").split(",")) {
            int id = Node.controllerId(Integer.parseInt(voter.split("@")[0]));
            voters.add(id + "@localhost:" + Ports.of(node.clusterId, id, node.quorumListener()));
        }
        values.put("controller.quorum.voters", text(voters));
        values.put("controller.listener.names", node.quorumListener());
        values.put("node.id", text(node.id));
        values.put("process.roles", node.isController ? "controller" : "broker");
        values.put("ottla.cluster.id", node.clusterId);
    }

    /** Tests look for the files of deleted segments and topics, which Kafka renames or deletes at once. */
    private void addBucket() throws IOException {
        values.put("ottla.remote.url", "file:" + Files.createDirectories(node.bucket()));
        values.put("ottla.remote.delete.delay.ms", "0");
        values.put("log.segment.delete.delay.ms", "0");
    }

    private void convertToPkcs12(String store) throws Exception {
        if (!values.containsKey(store + ".location")) return;
        char[] password = values.get(store + ".password").toCharArray();
        KeyStore from = KeyStore.getInstance(new File(values.get(store + ".location")), password);
        KeyStore to = KeyStore.getInstance("PKCS12");
        to.load(null, null);
        for (String alias : Collections.list(from.aliases())) {
            var protection = from.isKeyEntry(alias) ? new KeyStore.PasswordProtection(password) : null;
            to.setEntry(alias, from.getEntry(alias, protection), protection);
        }
        Path file = Files.createTempFile("store", ".p12");
        try (var out = Files.newOutputStream(file)) {
            to.store(out, password);
        }
        values.put(store + ".location", file.toString());
        values.put(store + ".type", "PKCS12");
    }
}
