// The settings with which Java's drivers reach the node and authenticate (../README.md, "Authentication").

import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.security.oauthbearer.JwtRetriever;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.security.scram.ScramLoginModule;

public class Servers {
    static final String MECHANISM = System.getenv("SASL_MECHANISM");
    static final String USER = System.getenv("SASL_USER");
    static final String SECRET = System.getenv("SASL_SECRET");
    static final String TRUST = System.getenv("SASL_TRUST");

    public static class Tokens implements JwtRetriever {
        @Override
        public String retrieve() {
            return SECRET;
        }
    }

    static Map<String, Object> at(String address) {
        Map<String, Object> settings = withDefaults(address);
        settings.put("reconnect.backoff.max.ms", 200);
        return settings;
    }

    static Map<String, Object> withDefaults(String address) {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", address));
        if (MECHANISM == null) {
            return settings;
        }
        settings.putAll(Map.of("security.protocol", "SASL_SSL", "sasl.mechanism", MECHANISM));
        settings.putAll(Map.of("ssl.truststore.type", "PEM", "ssl.truststore.location", TRUST));
        if (MECHANISM.equals("OAUTHBEARER")) {
            settings.put("sasl.jaas.config", OAuthBearerLoginModule.class.getName() + " required;");
            settings.put("sasl.login.callback.handler.class", OAuthBearerLoginCallbackHandler.class);
            settings.put("sasl.oauthbearer.jwt.retriever.class", Tokens.class);
        } else {
            Class<?> module = MECHANISM.equals("PLAIN") ? PlainLoginModule.class : ScramLoginModule.class;
            settings.put("sasl.jaas.config", "%s required username=\"%s\" password=\"%s\";".formatted(module.getName(), USER, SECRET));
        }
        return settings;
    }
}
