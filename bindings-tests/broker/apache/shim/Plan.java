package shim;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;

/**
 * What apache_suite.py tells a JVM, in the JSON file that the property `plan` names.
 *
 * @param program the path of `ottla`
 * @param results the folder that all lanes of a run share
 * @param defaults settings that each node gets unless its test sets them
 * @param omitted patterns of `name=value`, for settings of the tests that no node gets
 * @param keepsGoing whether a test continues after a failed assertEquals
 */
record Plan(String program, String results, List<Selection> tests, List<Patch> patches, Map<String, String> defaults,
            List<String> omitted, boolean keepsGoing) {
    /** The tests of a class whose names match a pattern. */
    record Selection(String type, String methods) {}

    /** A change to a class. suite.toml explains the fields. */
    record Patch(String type, String methods, String calls, String body, String before) {}

    static final ObjectMapper JSON = new ObjectMapper();
    static final Plan CURRENT = read();

    private static Plan read() {
        try {
            return JSON.readValue(new File(System.getProperty("plan")), Plan.class);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
