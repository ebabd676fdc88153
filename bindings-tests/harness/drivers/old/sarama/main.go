// The scenario of old_releases_test.py for sarama.
//
// This release does not ask for the broker's versions. It sends those of config.Version, which is Kafka 1.0 by default.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/Shopify/sarama"
)

var servers, name = []string{os.Args[1]}, os.Args[2]

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func send(value string, codec sarama.CompressionCodec, timeMs int64) int64 {
	config := sarama.NewConfig()
	if codec == sarama.CompressionZSTD {
		config.Version = sarama.V2_1_0_0
	}
	config.Producer.Compression = codec
	config.Producer.Return.Successes = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewManualPartitioner
	producer := must(sarama.NewSyncProducer(servers, config))
	message := &sarama.ProducerMessage{Topic: name, Value: sarama.StringEncoder(value), Timestamp: time.UnixMilli(timeMs)}
	_, offset, err := producer.SendMessage(message)
	check(err)
	check(producer.Close())
	return offset
}

// reader prints `count` records of partition 0, and then ends its session, which commits them.
type reader struct {
	label string
	count int
	end   context.CancelFunc
}

func (reader) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (reader) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (r reader) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		fmt.Println(r.label, string(message.Value))
		session.MarkMessage(message, "")
		if r.count--; r.count == 0 {
			r.end()
		}
	}
	return nil
}

func read(label string, count int) {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	group := must(sarama.NewConsumerGroup(servers, name, config))
	ctx, end := context.WithCancel(context.Background())
	check(group.Consume(ctx, []string{name}, reader{label, count, end}))
	check(group.Close())
}

func main() {
	started := must(strconv.ParseInt(os.Args[3], 10, 64))
	client := must(sarama.NewClient(servers, sarama.NewConfig()))
	admin := must(sarama.NewClusterAdminFromClient(client))
	check(admin.CreateTopic(name, &sarama.TopicDetail{NumPartitions: 2, ReplicationFactor: 1}, false))
	for i, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		fmt.Println("sent", send(codec, sarama.CompressionCodec(i), started+int64(i)))
	}

	read("read", 5)
	fmt.Println("earliest", must(client.GetOffset(name, 0, sarama.OffsetOldest)))
	fmt.Println("at a time", must(client.GetOffset(name, 0, started+2)))
	fmt.Println("latest", must(client.GetOffset(name, 0, sarama.OffsetNewest)))

	send("last", sarama.CompressionNone, started+5)
	read("resumed with", 1)
}
