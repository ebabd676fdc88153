package shim;

import java.io.IOException;
import java.io.InputStreamReader;
import java.security.KeyPair;
import org.bouncycastle.openssl.PEMKeyPair;
import org.bouncycastle.openssl.PEMParser;
import org.bouncycastle.openssl.jcajce.JcaPEMKeyConverter;

/** The lanes' JVMs have only the quick compiler, with which an RSA key takes seconds. */
public final class Keys {
    public static KeyPair rsa() throws IOException {
        Process openssl = new ProcessBuilder("openssl", "genrsa", "-traditional", "2048").start();
        try (var pem = new PEMParser(new InputStreamReader(openssl.getInputStream()))) {
            return new JcaPEMKeyConverter().getKeyPair((PEMKeyPair) pem.readObject());
        }
    }
}
