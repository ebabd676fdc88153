// echo ADDRESS TOPIC writes 0, 1, 2 and so on with the default settings of franz-go, and prints what its group reads.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(os.Args[1]))...)
	if err != nil {
		panic(err)
	}
	return client
}

func main() {
	ctx, topic := context.Background(), os.Args[2]
	go func() {
		producer := connect(kgo.DefaultProduceTopic(topic))
		for number := 0; ; number++ {
			if err := producer.ProduceSync(ctx, kgo.StringRecord(strconv.Itoa(number))).FirstErr(); err != nil {
				panic(err)
			}
			time.Sleep(20 * time.Millisecond)
		}
	}()
	consumer := connect(kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic))
	for {
		consumer.PollFetches(ctx).EachRecord(func(record *kgo.Record) { fmt.Println(string(record.Value)) })
	}
}
