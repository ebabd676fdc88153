package shim;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.interfaces.RSAPublicKey;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.server.IntegrationTestUtils;
import org.jose4j.jwk.JsonWebKeySet;
import org.jose4j.jwk.RsaJsonWebKey;
import org.jose4j.jws.JsonWebSignature;
import org.jose4j.jwt.JwtClaims;
import org.jose4j.lang.JoseException;

/**
 * Kafka's tests of ACLs give each listener's clients a principal, with a Java class that a node cannot load. A relay
 * stands before such a listener, and authenticates each connection with a token for that user or group.
 */
final class LoginRelay implements Closeable {
    private static final ExecutorService THREADS = Executors.newCachedThreadPool();
    private static final String ISSUER = "shim";
    private static final String AUDIENCE = "ottla";
    private static final int TOKEN_MINUTES = 60;
    private static RsaJsonWebKey key;
    private static Path keySet;

    private final ServerSocket listener;
    private final int target;
    private final byte[] greeting;

    /** The settings with which a node accepts the tokens. */
    static synchronized Map<String, String> settings() throws IOException {
        if (key == null) {
            KeyPair pair = Keys.rsa();
            key = new RsaJsonWebKey((RSAPublicKey) pair.getPublic());
            key.setPrivateKey(pair.getPrivate());
            key.setKeyId(ISSUER);
            keySet = Files.writeString(Files.createTempFile("keys", ".json"), new JsonWebKeySet(key).toJson());
        }
        return Map.of("sasl.enabled.mechanisms", "OAUTHBEARER",
                      "sasl.oauthbearer.jwks.endpoint.url", "file:" + keySet,
                      "sasl.oauthbearer.expected.issuer", ISSUER,
                      "sasl.oauthbearer.expected.audience", AUDIENCE,
                      "ottla.oauthbearer.groups.claim.name", "groups");
    }

    /** Call settings() first. */
    LoginRelay(int port, int target, KafkaPrincipal principal) throws IOException, JoseException {
        this.target = target;
        greeting = ("n,,\1auth=Bearer " + token(principal) + "\1\1").getBytes(StandardCharsets.UTF_8);
        listener = new ServerSocket(port, 50, InetAddress.getLoopbackAddress());
        THREADS.submit(() -> {
            while (true) {  // until close() makes accept() throw
                Socket client = listener.accept();
                THREADS.submit(() -> serve(client));
            }
        });
    }

    private static String token(KafkaPrincipal principal) throws JoseException {
        var claims = new JwtClaims();
        claims.setIssuer(ISSUER);
        claims.setAudience(AUDIENCE);
        claims.setExpirationTimeMinutesInTheFuture(TOKEN_MINUTES);
        boolean isUser = principal.getPrincipalType().equals(KafkaPrincipal.USER_TYPE);
        claims.setSubject(isUser ? principal.getName() : "member");
        if (!isUser) claims.setStringListClaim("groups", principal.getName());
        var token = new JsonWebSignature();
        token.setPayload(claims.toJson());
        token.setAlgorithmHeaderValue("RS256");
        token.setKeyIdHeaderValue(key.getKeyId());
        token.setKey(key.getPrivateKey());
        return token.getCompactSerialization();
    }

    /** Whichever side ends, both connections close. */
    private long serve(Socket client) throws IOException {
        try (client; var node = new Socket(InetAddress.getLoopbackAddress(), target)) {
            client.setTcpNoDelay(true);
            node.setTcpNoDelay(true);
            var handshake = new SaslHandshakeRequestData().setMechanism("OAUTHBEARER");
            IntegrationTestUtils.sendAndReceive(new SaslHandshakeRequest(handshake, (short) 1), node);
            var login = new SaslAuthenticateRequestData().setAuthBytes(greeting);
            IntegrationTestUtils.sendAndReceive(new SaslAuthenticateRequest(login, (short) 1), node);
            THREADS.submit(() -> {
                try (node) {
                    return client.getInputStream().transferTo(node.getOutputStream());
                }
            });
            return node.getInputStream().transferTo(client.getOutputStream());
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
