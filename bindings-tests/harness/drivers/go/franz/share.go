package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"ottla.test/drivers/driver"
)

// shareMember is a member of a share group, which polls and acknowledges when its driver is told to.
type shareMember struct {
	client  *kgo.Client
	held    []*kgo.Record
	lock    sync.Mutex
	refusal error // of any acknowledgement so far
}

type delivery struct {
	driver.Record
	Attempt int32 `json:"attempt"`
}

var shareMembers = map[string]*shareMember{}

func joinShareGroup(command driver.Command) *shareMember {
	member := &shareMember{}
	options := []kgo.Opt{
		kgo.ShareGroup(command.Group),
		kgo.ConsumeTopics(command.Topic),
		kgo.FetchMaxWait(50 * time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			member.lock.Lock()
			defer member.lock.Unlock()
			member.refusal = errors.Join(member.refusal, results.Error())
		}),
	}
	if command.Count > 0 {
		options = append(options, kgo.ShareMaxRecords(int32(command.Count)), kgo.ShareMaxRecordsStrict())
	}
	member.client = made(options...)
	return member
}

func (m *shareMember) poll() (driver.Fields, error) {
	limited, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	fetches := m.client.PollFetches(limited)
	if err := fetches.Err(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return nil, err
	}
	m.held = fetches.Records()
	records := []delivery{}
	for _, record := range m.held {
		records = append(records, delivery{recordOf(record), record.DeliveryCount()})
	}
	return driver.Fields{"records": records}, nil
}

func (m *shareMember) acknowledge(types []int8) error {
	for i, record := range m.held {
		record.Ack(kgo.AckStatus(types[i]))
	}
	err := m.client.FlushAcks(ctx)
	m.lock.Lock()
	defer m.lock.Unlock()
	return errors.Join(err, m.refusal)
}
