// Package ottlatest gives a test a Kafka-compatible cluster in milliseconds, without a container, and injects faults.
//
//	cluster := ottlatest.New(t, ottlatest.Nodes(3), ottlatest.Topic("orders", 3))
//	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Brokers()...))
//	cluster.Kill(cluster.Leader("orders", 0))
//
// The cluster is a child process: the program in OTTLA_PROGRAM, or else ottla on the PATH.
package ottlatest

import (
	"encoding/json"
	"testing"
	"time"
)

// Arguments are those of an operation, by their names in JSON.
type Arguments map[string]any

// A Cluster is one test's use of a cluster. A method that fails ends the test with t.Fatal, so call them on the test's
// goroutine. Nodes are numbered from 1.
type Cluster struct {
	*Server
	t testing.TB
}

// New starts a cluster that ends with the test.
func New(t testing.TB, options ...Option) *Cluster {
	t.Helper()
	server, err := Start(options...)
	if err != nil {
		t.Fatal(err)
	}
	cluster := &Cluster{server, t}
	t.Cleanup(func() {
		t.Helper()
		cluster.reportFailure(0)
		if err := server.Close(); err != nil {
			t.Errorf("ottla: the cluster has failed: %v", err)
		}
	})
	return cluster
}

// Use gives the cluster to a test. The faults that begin from now on end with that test, so tests with faults must not
// run in parallel.
func (s *Server) Use(t testing.TB) *Cluster {
	t.Helper()
	cluster, began := &Cluster{s, t}, time.Now().UnixMilli()
	var before report
	cluster.must("fault/report", nil, &before)
	t.Cleanup(func() {
		t.Helper()
		cluster.reportFailure(began)
		if !s.isClosed.Load() {
			cluster.Fault("heal", Arguments{"after": before.LastID, "restartFenced": true})
		}
	})
	return cluster
}

// Kill ends a node as SIGKILL would.
func (c *Cluster) Kill(node int) { c.t.Helper(); c.Fault("kill", Arguments{"node": node}) }

// Stop shuts a node down cleanly, as SIGTERM would.
func (c *Cluster) Stop(node int) { c.t.Helper(); c.Fault("stop", Arguments{"node": node}) }

// Restart starts a node that was stopped or killed.
func (c *Cluster) Restart(node int) { c.t.Helper(); c.Fault("restart", Arguments{"node": node}) }

// Pause freezes a node as SIGSTOP would.
func (c *Cluster) Pause(node int) { c.t.Helper(); c.Fault("pause", Arguments{"node": node}) }

// Resume lets a paused node go on.
func (c *Cluster) Resume(node int) { c.t.Helper(); c.Fault("resume", Arguments{"node": node}) }

// RollingRestart stops and restarts each node in turn, and waits for the ISRs in between.
func (c *Cluster) RollingRestart() { c.t.Helper(); c.Fault("rolling_restart", nil) }

// AddNode starts a further node, and returns it. It stays until the cluster closes. This changes BootstrapServers, so
// no other goroutine may read that or call Brokers meanwhile.
func (c *Cluster) AddNode() int {
	c.t.Helper()
	var added struct {
		Node    int
		Address string
	}
	c.must("fault/add_node", nil, &added)
	c.BootstrapServers += "," + added.Address
	return added.Node
}

// Controller returns the node that is the active controller.
func (c *Cluster) Controller() int {
	c.t.Helper()
	var controller struct{ Node int }
	c.must("fault/controller", nil, &controller)
	return controller.Node
}

// Heal ends all faults, and waits until all replicas are in sync.
func (c *Cluster) Heal() { c.t.Helper(); c.Fault("heal", nil) }

// AdvanceTime ages records, offsets and transactions, and waits until retention has caught up.
func (c *Cluster) AdvanceTime(by time.Duration) {
	c.t.Helper()
	c.Fault("advance_time", Arguments{"byMs": by.Milliseconds()})
}

// Leader returns the node that leads a partition.
func (c *Cluster) Leader(topic string, partition int) int {
	c.t.Helper()
	var leader struct{ Node int }
	c.must("fault/leader", Arguments{"topic": topic, "partition": partition}, &leader)
	return leader.Node
}

// Inject makes requests fail, wait or get lost.
func (c *Cluster) Inject(injection Injection) *Fault {
	c.t.Helper()
	fault := &Fault{cluster: c}
	c.must("fault/inject", injection, fault)
	return fault
}

// Fault runs any fault operation, such as "move_leader", and returns its result.
func (c *Cluster) Fault(operation string, arguments Arguments) json.RawMessage {
	c.t.Helper()
	return c.Admin("fault/"+operation, arguments)
}

// Admin runs any admin operation, such as "create_topic", and returns its result.
func (c *Cluster) Admin(operation string, arguments Arguments) (result json.RawMessage) {
	c.t.Helper()
	if arguments == nil {
		arguments = Arguments{}
	}
	c.must(operation, arguments, &result)
	return result
}

// A Fault is an injection that has begun.
type Fault struct {
	ID      int64
	cluster *Cluster
}

// Hits returns how many requests it has hit.
func (f *Fault) Hits() int {
	f.cluster.t.Helper()
	var fault struct{ Hits int }
	f.cluster.must("fault/describe", Arguments{"id": f.ID}, &fault)
	return fault.Hits
}

// Remove ends it.
func (f *Fault) Remove() { f.cluster.t.Helper(); f.cluster.Fault("remove", Arguments{"id": f.ID}) }

type report struct {
	Text   string
	LastID int64
}

func (c *Cluster) reportFailure(since int64) {
	c.t.Helper()
	if !c.t.Failed() || c.isClosed.Load() {
		return
	}
	var found report
	if err := c.call("fault/report", Arguments{"since": since}, &found); err != nil {
		c.t.Logf("ottla: no report of the faults: %v", err)
	} else if found.Text != "" {
		c.t.Log(found.Text)
	}
}

func (c *Cluster) must(operation string, arguments, result any) {
	c.t.Helper()
	if err := c.call(operation, arguments, result); err != nil {
		c.t.Fatalf("ottla: %s: %v", operation, err)
	}
}
