package shim;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeoutException;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/** Appends each test's result to results.jsonl. A failure also leaves a file with its stack and the nodes' logs. */
public final class Recorder implements TestExecutionListener {
    /** `index` counts the cases of a method from 1. `crashes` names the nodes that did not run or stop as they must. */
    record Result(String type, String method, int index, String verdict, String message, List<String> crashes,
                  long seconds) {}

    private static final int MESSAGE_SIZE_MAX = 2000;
    private static final int MISMATCHES_MAX = 200;
    private static final Queue<String> MISMATCHES = new ConcurrentLinkedQueue<>();

    private final boolean sharesCluster;
    private long startNanos;

    Recorder(boolean sharesCluster) {
        this.sharesCluster = sharesCluster;
    }

    /** The patched assertEquals calls this before it fails. True if the test is to continue, and fail at its end. */
    public static boolean keepsGoing(Object expected, Object actual) {
        if (!Plan.CURRENT.keepsGoing() || MISMATCHES.size() > MISMATCHES_MAX) return false;
        List<StackTraceElement> stack = Arrays.asList(new Throwable().getStackTrace());
        if (!Thread.currentThread().getName().equals("main") || stack.stream().anyMatch(Recorder::retries)) return false;
        var places = stack.stream().filter(frame -> frame.getClassName().contains("kafka")).limit(2).toList();
        return MISMATCHES.add("expected: <" + expected + "> but was: <" + actual + "> at " + places);
    }

    private static boolean retries(StackTraceElement frame) {
        return frame.getClassName().matches(".*(Utils|Assert).*")
            && frame.getMethodName().matches("(?i).*(retry|waitFor|until|assertThrows).*");
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        startNanos = System.nanoTime();
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult outcome) {
        Throwable error = outcome.getThrowable().orElse(null);
        if (!test.isTest() && error == null) return;  // a class has a result only if its set-up fails
        List<String> problems = new ArrayList<>(MISMATCHES);
        MISMATCHES.clear();
        var details = new StringWriter().append(test.getDisplayName() + "\n" + String.join("\n", problems) + "\n");
        if (error != null) error.printStackTrace(new PrintWriter(details));
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            problems.add(cause.getClass().getSimpleName() + ": " + cause.getMessage());
        }
        if (error instanceof TimeoutException) {  // JUnit attaches the exception with which the interrupted test ended
            for (Throwable interrupt : error.getSuppressed()) problems.add("in " + methodsOfKafka(interrupt));
        }
        try {
            List<String> crashes = Node.finishTest(sharesCluster, details);
            String verdict = outcome.getStatus() == TestExecutionResult.Status.ABORTED ? "skipped"
                : problems.isEmpty() && crashes.isEmpty() ? "passed" : "failed";
            write(resultOf(test, verdict, String.join(" ", problems).replaceAll("\\s+", " "), crashes), details);
        } catch (IOException broken) {
            throw new UncheckedIOException(broken);
        }
    }

    private static List<String> methodsOfKafka(Throwable error) {
        return Arrays.stream(error.getStackTrace()).filter(frame -> frame.getClassName().contains("kafka."))
            .map(StackTraceElement::getMethodName).toList();
    }

    private Result resultOf(TestIdentifier test, String verdict, String message, List<String> crashes) {
        Object source = test.getSource().orElseThrow();
        String type = source instanceof MethodSource of ? of.getClassName() : ((ClassSource) source).getClassName();
        String method = source instanceof MethodSource of ? of.getMethodName() : "";
        String last = test.getUniqueIdObject().getLastSegment().getValue();
        int index = last.startsWith("#") ? Integer.parseInt(last.substring(1)) : 1;
        return new Result(type, method, index, verdict,
                          message.substring(0, Math.min(message.length(), MESSAGE_SIZE_MAX)), crashes,
                          (System.nanoTime() - startNanos) / 1_000_000_000);
    }

    private static void write(Result result, StringWriter details) throws IOException {
        Path folder = Path.of(Plan.CURRENT.results());
        if (result.verdict().equals("failed")) {
            String name = result.type() + "." + result.method() + "." + result.index() + ".txt";
            Files.writeString(folder.resolve(name), details.toString());
        }
        Files.writeString(folder.resolve("results.jsonl"), Plan.JSON.writeValueAsString(result) + "\n",
                          StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }
}
