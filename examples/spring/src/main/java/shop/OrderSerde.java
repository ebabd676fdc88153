package shop;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.avro.message.BinaryMessageDecoder;
import org.apache.avro.message.BinaryMessageEncoder;
import org.apache.kafka.common.errors.SerializationException;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serializer;

/** Orders in Avro's single-object encoding, which needs no registry. */
public class OrderSerde implements Serializer<Order>, Deserializer<Order> {
  private static final Schema SCHEMA =
      SchemaBuilder.record("Order").fields().requiredString("item").requiredInt("quantity").endRecord();

  @Override
  public byte[] serialize(String topic, Order order) {
    GenericRecord record = new GenericRecordBuilder(SCHEMA).set("item", order.item()).set("quantity", order.quantity()).build();
    try {
      return new BinaryMessageEncoder<>(GenericData.get(), SCHEMA).encode(record).array();
    } catch (IOException e) {
      throw new SerializationException(e);
    }
  }

  @Override
  public Order deserialize(String topic, byte[] bytes) {
    try {
      GenericRecord record = new BinaryMessageDecoder<GenericRecord>(GenericData.get(), SCHEMA).decode(ByteBuffer.wrap(bytes));
      return new Order(record.get("item").toString(), (int) record.get("quantity"));
    } catch (IOException e) {
      throw new SerializationException(e);
    }
  }

  @Override
  public void configure(java.util.Map<String, ?> settings, boolean isKey) {}

  @Override
  public void close() {}
}
