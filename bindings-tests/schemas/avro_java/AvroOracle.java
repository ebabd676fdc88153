import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.apache.avro.AvroTypeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;

/**
 * Says what Avro's library makes of schemas. It reads a JSON object from each line, and answers with one.
 *
 * <p>"schema", perhaps with a "reference", gives "text" or "error". "writer" adds "compatible". If they are, a
 * "payload" of the writer comes back as one of the schema.
 */
public class AvroOracle {
  private static final ObjectMapper JSON = new ObjectMapper();

  public static void main(String[] arguments) throws IOException {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = in.readLine()) != null; ) {
      System.out.write(JSON.writeValueAsBytes(answer(JSON.readTree(line))));
      System.out.println();
    }
  }

  @SuppressWarnings("deprecation")
  private static ObjectNode answer(JsonNode request) throws IOException {
    ObjectNode answer = JSON.createObjectNode();
    Schema.Parser parser = new Schema.Parser();
    List<Schema> references = new ArrayList<>();
    Schema schema;
    try {
      if (request.has("reference")) references.add(parser.parse(request.get("reference").asText()));
      schema = parser.parse(request.get("schema").asText());
    } catch (RuntimeException refused) {
      return answer.put("error", refused.toString());
    }
    answer.put("text", schema.toString(references, false));
    if (!request.has("writer")) return answer;

    Schema writer;
    try {
      writer = new Schema.Parser().parse(request.get("writer").asText());
    } catch (RuntimeException refused) {
      return answer.put("error", refused.toString());
    }
    boolean compatible =
        SchemaCompatibility.checkReaderWriterCompatibility(schema, writer).getType()
            == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE;
    answer.put("compatible", compatible);
    if (!compatible || !request.has("payload")) return answer;

    GenericData data = new GenericData().setFastReaderEnabled(false);
    byte[] payload = request.get("payload").binaryValue();
    Object value;
    try {
      BinaryDecoder in = DecoderFactory.get().binaryDecoder(payload, null);
      value = new GenericDatumReader<>(writer, schema, data).read(null, in);
    } catch (AvroTypeException | NullPointerException refused) {
      // Its decoder fails on some pairs that its check calls compatible, such as some recursive ones.
      return answer.put("unread", refused.toString());
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    new GenericDatumWriter<>(schema, data).write(value, EncoderFactory.get().directBinaryEncoder(out, null));
    return answer.put("payload", out.toByteArray());
  }
}
