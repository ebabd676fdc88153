package shim;

import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import kafka.server.QuorumTestHarness;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * One of the JVMs that run the tests side by side. All lanes go through the same list, and the first one that reaches
 * a test claims it. JUnit finds this class as an extension, and asks it about each test.
 */
public final class Lane implements ExecutionCondition {
    private static final Map<String, String> JUNIT_OPTIONS = Map.of(
        "junit.jupiter.extensions.autodetection.enabled", "true",
        "junit.jupiter.execution.timeout.default", "240 s",
        "junit.jupiter.params.displayname.default", "{displayName}.{argumentsWithNames}");
    private static volatile Plan.Selection selection;

    private final Map<Method, Boolean> claims = new HashMap<>();
    private final Map<Method, Boolean> beganCombined = new HashMap<>();

    public static void main(String[] arguments) {
        // Kafka's own filter would leave out the tests that it has marked as flaky.
        Launcher launcher =
            LauncherFactory.create(LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build());
        for (Plan.Selection next : Plan.CURRENT.tests()) {
            selection = next;
            if (sharesCluster() && !claim(next.type())) continue;
            var request = LauncherDiscoveryRequestBuilder.request()
                .selectors(DiscoverySelectors.selectClass(next.type()))
                .configurationParameters(JUNIT_OPTIONS);
            launcher.execute(request.build(), new Recorder(sharesCluster()));
        }
        Runtime.getRuntime().halt(0);  // tests leave threads behind
    }

    /** The tests of a class of Streams have one cluster, so they stay in one lane. */
    private static boolean sharesCluster() {
        return selection.type().contains(".streams.");
    }

    private static boolean claim(String name) {
        return Path.of(Plan.CURRENT.results(), "claims", name).toFile().mkdir();
    }

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        boolean runs = context.getTestMethod().map(method -> runs(method, context)).orElse(true);
        return runs ? ConditionEvaluationResult.enabled(null) : ConditionEvaluationResult.disabled(null);
    }

    private boolean runs(Method method, ExtensionContext context) {
        Class<?> type = context.getRequiredTestClass();
        if (!method.getName().matches(selection.methods()) || !needsCluster(type, method)) return false;
        if (!claims.computeIfAbsent(method, key -> claim(type.getName() + "." + key.getName()))) return false;
        if (!context.getDisplayName().contains("Type=Raft-")) return true;
        // Controllers are always processes of their own here, so Kafka's two kinds of cluster are the same.
        boolean isCombined = context.getDisplayName().contains("Raft-Combined");
        return beganCombined.computeIfAbsent(method, key -> isCombined) == isCombined;
    }

    /** Some classes also have unit tests, which say nothing about a broker. */
    private static boolean needsCluster(Class<?> type, Method method) {
        return sharesCluster() || QuorumTestHarness.class.isAssignableFrom(type)
            || Arrays.stream(method.getAnnotations())
                .anyMatch(annotation -> annotation.annotationType().getSimpleName().startsWith("Cluster"));
    }
}
