package shim;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;

/** The ports of a lane, which takes them in turn from a range of its own. A node keeps its ports when it restarts. */
final class Ports {
    private static final int FIRST = Integer.getInteger("ports.first");
    private static final int COUNT = Integer.getInteger("ports.count");
    private static final Map<String, Integer> TAKEN = new HashMap<>();
    private static int next;

    static synchronized int of(String clusterId, int nodeId, String listener) {
        return TAKEN.computeIfAbsent(clusterId + "/" + nodeId + "/" + listener.toUpperCase(Locale.ROOT), key -> free());
    }

    private static int free() {
        IOException last = null;
        for (int tries = 0; tries < COUNT; tries++) {
            try (var socket = new ServerSocket(FIRST + next++ % COUNT, 1, InetAddress.getLoopbackAddress())) {
                return socket.getLocalPort();
            } catch (IOException inUse) {
                last = inUse;
            }
        }
        throw new IllegalStateException("the lane has no free port", last);
    }
}
