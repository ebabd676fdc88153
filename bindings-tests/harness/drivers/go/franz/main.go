// franz-go, with its admin package.
//
// client: franz-go
// offers: cluster create topics describe peek create_partitions configs alter delete delete_records auto
// offers: partitioner refusals none gzip snappy lz4 zstd acks=0 acks=1 acks=all idempotent timestamps headers null-headers null-values offsets
// offers: fetch times ranges
// offers: group:range group:cooperative group:static
// offers: share share:limit share:renew
// offers: SCRAM-SHA-256 SCRAM-SHA-512 PLAIN OAUTHBEARER
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"ottla.test/drivers/driver"
)

var (
	ctx       = context.Background()
	servers   = kgo.SeedBrokers(os.Args[1])
	producers = map[string]*kgo.Client{}
)

func made(options ...kgo.Opt) *kgo.Client {
	options = append(options, saslOptions()...)
	client, err := kgo.NewClient(append(options, servers, kgo.MetadataMinAge(50*time.Millisecond))...)
	if err != nil {
		panic(err)
	}
	return client
}

var admin = kadm.NewClient(made())

func codeOf(err error) any {
	var kafkas *kerr.Error
	if errors.As(err, &kafkas) {
		return kafkas.Code
	}
	return nil
}

func cluster() (driver.Fields, error) {
	response, err := admin.BrokerMetadata(ctx)
	nodes := []driver.Fields{}
	for _, node := range response.Brokers {
		nodes = append(nodes, driver.Fields{"id": node.NodeID, "address": fmt.Sprintf("%s:%d", node.Host, node.Port)})
	}
	return driver.Fields{"cluster": response.Cluster, "controller": response.Controller, "nodes": nodes}, err
}

func describe(topic string) (driver.Fields, error) {
	response, err := admin.ListTopics(ctx, topic)
	if err == nil {
		err = response.Error()
	}
	partitions := []driver.Fields{}
	for _, p := range response[topic].Partitions.Sorted() {
		partitions = append(partitions, driver.Fields{"partition": p.Partition, "leader": p.Leader, "replicas": p.Replicas, "isr": p.ISR})
	}
	return driver.Fields{"partitions": partitions}, err
}

func settings(topic string) (driver.Fields, error) {
	response, err := admin.DescribeTopicConfigs(ctx, topic)
	configs := map[string]*string{}
	for _, resource := range response {
		err = errors.Join(err, resource.Err)
		for _, config := range resource.Configs {
			configs[config.Key] = config.Value
		}
	}
	return driver.Fields{"configs": configs}, err
}

func pointers(configs map[string]string) map[string]*string {
	all := map[string]*string{}
	for name, value := range configs {
		all[name] = &value
	}
	return all
}

func alter(topic string, configs map[string]string) error {
	var changes []kadm.AlterConfig
	for name, value := range pointers(configs) {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: value})
	}
	response, err := admin.AlterTopicConfigs(ctx, changes, topic)
	for _, resource := range response {
		err = errors.Join(err, resource.Err)
	}
	return err
}

func deleteRecords(command driver.Command) (driver.Fields, error) {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: command.Topic, Partition: command.Partition, At: command.Before})
	response, err := admin.DeleteRecords(ctx, offsets)
	if err == nil {
		err = response.Error()
	}
	return driver.Fields{"low_watermark": response[command.Topic][command.Partition].LowWatermark}, err
}

// placed sends a record to the partition that it names, or else to the one that its key chooses.
func placed() kgo.Partitioner {
	byKey := kgo.StickyKeyPartitioner(nil)
	return kgo.BasicConsistentPartitioner(func(topic string) func(*kgo.Record, int) int {
		keyed := byKey.ForTopic(topic)
		return func(record *kgo.Record, count int) int {
			if record.Partition >= 0 {
				return int(record.Partition)
			}
			return keyed.Partition(record, count)
		}
	})
}

func producer(command driver.Command) *kgo.Client {
	key := fmt.Sprint(command.Codec, command.Acks, command.Idempotent)
	if producers[key] == nil {
		codec := map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}[command.Codec]
		acks := map[string]kgo.Acks{"0": kgo.NoAck(), "1": kgo.LeaderAck(), "all": kgo.AllISRAcks()}[command.Acks]
		options := []kgo.Opt{kgo.ProducerBatchCompression(codec), kgo.RequiredAcks(acks), kgo.RecordPartitioner(placed()), kgo.AllowAutoTopicCreation(), kgo.ProducerBatchMaxBytes(1048576)}
		if !command.Idempotent {
			options = append(options, kgo.DisableIdempotentWrite())
		}
		producers[key] = made(options...)
	}
	return producers[key]
}

func produce(command driver.Command) (driver.Fields, error) {
	results := make([]driver.Fields, len(command.Records))
	var delivered sync.WaitGroup
	client := producer(command)
	timed, cancel := context.WithTimeout(ctx, 50*time.Second)
	defer cancel()
	for i, r := range command.Records {
		record := &kgo.Record{Topic: command.Topic, Partition: -1, Key: r.Key, Value: r.Value}
		if r.Partition != nil {
			record.Partition = *r.Partition
		}
		if r.Timestamp != nil {
			record.Timestamp = time.UnixMilli(*r.Timestamp)
		}
		for _, header := range r.Headers {
			record.Headers = append(record.Headers, kgo.RecordHeader(header))
		}
		delivered.Add(1)
		client.Produce(timed, record, func(sent *kgo.Record, err error) {
			results[i] = driver.ProduceResult(sent.Partition, sent.Offset, err, codeOf)
			delivered.Done()
		})
	}
	delivered.Wait()
	return driver.Fields{"records": results}, nil
}

func start(command driver.Command) (kgo.Offset, error) {
	from := command.From
	switch {
	case from.Time != nil:
		return kgo.NewOffset().AfterMilli(*from.Time), nil
	case from.Offset != nil:
		return kgo.NewOffset().At(*from.Offset), nil
	case from.Word == "end":
		return kgo.NewOffset().AtEnd().Relative(-int64(command.Count)), nil
	}
	return kgo.NewOffset().AtStart(), nil
}

func fetch(command driver.Command) (driver.Fields, error) {
	at, err := start(command)
	if err != nil {
		return nil, err
	}
	consumer := made(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{command.Topic: {command.Partition: at}}), kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchMaxWait(20*time.Second))
	defer consumer.Close()
	timed, cancel := context.WithTimeout(ctx, time.Duration(command.TimeoutMs)*time.Millisecond)
	defer cancel()
	records := []driver.Record{}
	for len(records) < command.Count && timed.Err() == nil {
		fetches := consumer.PollRecords(timed, command.Count-len(records))
		for _, problem := range fetches.Errors() {
			if !errors.Is(problem.Err, context.DeadlineExceeded) {
				return nil, problem.Err
			}
		}
		for _, r := range fetches.Records() {
			records = append(records, recordOf(r))
		}
	}
	return driver.Fields{"records": records}, nil
}

func recordOf(r *kgo.Record) driver.Record {
	headers := []driver.Header{}
	for _, header := range r.Headers {
		headers = append(headers, driver.Header(header))
	}
	when := r.Timestamp.UnixMilli()
	return driver.Record{Partition: &r.Partition, Offset: r.Offset, Key: r.Key, Value: r.Value, Headers: headers, Timestamp: &when}
}

// changed keeps count of a member's partitions: by is 1 for those that it gets, -1 for those that it gives up.
func changed(m *driver.Member, by int) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		for _, partitions := range topics {
			m.Assigned(func(before int) int { return before + by*len(partitions) })
		}
	}
}

func join(command driver.Command) {
	m, ctx := driver.Join(command.Member)
	balancer := kgo.Balancers(kgo.RangeBalancer())
	if command.Kind == "cooperative" {
		balancer = kgo.Balancers(kgo.CooperativeStickyBalancer())
	}
	options := []kgo.Opt{balancer, kgo.ConsumerGroup(command.Group), kgo.ConsumeTopics(command.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.FetchMaxWait(50 * time.Millisecond), kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(300 * time.Millisecond),
		kgo.OnPartitionsAssigned(changed(m, 1)), kgo.OnPartitionsRevoked(changed(m, -1)), kgo.OnPartitionsLost(changed(m, -1))}
	if command.Kind == "static" {
		options = append(options, kgo.InstanceID(command.Member))
	}
	go run(ctx, m, made(options...))
}

// run reads until the member is asked to leave, and commits what it read.
func run(member context.Context, m *driver.Member, client *kgo.Client) {
	defer close(m.Left)
	for member.Err() == nil {
		polled, cancel := context.WithTimeout(member, 100*time.Millisecond)
		fetches := client.PollFetches(polled)
		cancel()
		records := fetches.Records()
		if len(records) > 0 {
			committed := client.CommitRecords(ctx, records...) == nil
			for _, r := range records {
				m.Read([3]any{r.Partition, r.Offset, committed})
			}
		}
		client.AllowRebalance()
	}
	client.Close()
}

func answer(command driver.Command) (driver.Fields, error) {
	topic := command.Topic
	switch command.Do {
	case "cluster":
		return cluster()
	case "create":
		_, err := admin.CreateTopic(ctx, command.Partitions, 1, pointers(command.Configs), topic)
		return nil, err
	case "topics":
		response, err := admin.ListTopics(ctx)
		return driver.Fields{"topics": response.Names()}, err
	case "describe":
		return describe(topic)
	case "join":
		join(command)
		return nil, nil
	case "share_join":
		shareMembers[command.Member] = joinShareGroup(command)
		return nil, nil
	case "share_poll":
		return shareMembers[command.Member].poll()
	case "share_acknowledge":
		return nil, shareMembers[command.Member].acknowledge(command.Types)
	case "share_leave":
		shareMembers[command.Member].client.Close()
		return nil, nil
	case "create_partitions":
		response, err := admin.UpdatePartitions(ctx, int(command.Partitions), topic)
		return nil, errors.Join(err, response.Error())
	case "configs":
		return settings(topic)
	case "alter":
		return nil, alter(topic, command.Configs)
	case "delete":
		_, err := admin.DeleteTopic(ctx, topic)
		return nil, err
	case "delete_records":
		return deleteRecords(command)
	case "produce":
		return produce(command)
	case "fetch":
		return fetch(command)
	}
	return nil, fmt.Errorf("no command %q", command.Do)
}

func main() { driver.Serve(answer, codeOf) }
