// kits_test.py runs these tests, and judges what they print.
package kit

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ottla/ottla/cluster/testkits/ottlatest"
)

// A test that goes on after Fatal.
type recovering struct{ testing.TB }

func (recovering) Fatal(values ...any)                 { panic(fmt.Sprint(values...)) }
func (recovering) Fatalf(format string, values ...any) { panic(fmt.Sprintf(format, values...)) }

func TestScenarios(t *testing.T) {
	var cluster *ottlatest.Cluster
	var fault *ottlatest.Fault
	run := func(words []string) any {
		number := func(at int) int { value, _ := strconv.Atoi(words[at]); return value }
		arguments := ottlatest.Arguments{}
		for at := 3; at < len(words); at += 2 {
			if arguments[words[at-1]] = words[at]; number(at) != 0 {
				arguments[words[at-1]] = number(at)
			}
		}
		switch words[0] {
		case "start":
			name, value, _ := strings.Cut(words[2], "=")
			topic, partitions, _ := strings.Cut(words[3], ":")
			words[3] = partitions
			cluster = ottlatest.New(recovering{t}, ottlatest.Nodes(number(1)), ottlatest.Setting(name, value), ottlatest.Topic(topic, number(3)))
		case "servers":
			return strings.Join(cluster.Brokers(), ",")
		case "registry":
			return cluster.SchemaRegistryURL
		case "leader":
			return cluster.Leader(words[1], 0)
		case "inject":
			fault = cluster.Inject(ottlatest.Injection{API: words[1], Error: words[2], Times: number(3)})
			return fault.Hits()
		case "client":
			client := exec.Command(os.Getenv("OTTLA_PROGRAM"), append(words[1:], "--bootstrap", cluster.Brokers()[0])...)
			_ = client.Run()
			return client.ProcessState.ExitCode()
		case "hits":
			return fault.Hits()
		case "remove":
			fault.Remove()
		case "controller":
			return cluster.Controller()
		case "addNode":
			return cluster.AddNode()
		case "rollingRestart":
			cluster.RollingRestart()
		case "heal":
			cluster.Heal()
		case "advance":
			cluster.AdvanceTime(time.Duration(number(1)) * time.Millisecond)
		case "fault":
			return string(cluster.Fault(words[1], arguments))
		case "admin":
			return string(cluster.Admin(words[1], arguments))
		default:
			map[string]func(int){"kill": cluster.Kill, "stop": cluster.Stop, "restart": cluster.Restart, "pause": cluster.Pause, "resume": cluster.Resume}[words[0]](number(1))
		}
		return ""
	}
	for _, step := range strings.Split(os.Getenv("STEPS"), "\n") {
		func() {
			defer func() {
				if failure := recover(); failure != nil {
					fmt.Println("step !!", failure)
				}
			}()
			fmt.Println("step =>", run(strings.Fields(step)))
		}()
	}
}

func TestSharedCluster(t *testing.T) {
	server, err := ottlatest.Start(ottlatest.Nodes(3))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	t.Run("fails", func(t *testing.T) {
		server.Use(t).Kill(2)
		t.Error("on purpose")
	})
	t.Run("after", func(t *testing.T) { fmt.Printf("faults afterwards: %s\n", server.Use(t).Fault("list", nil)) })
}

func TestClosedBeforeTheCleanup(t *testing.T) {
	server, err := ottlatest.Start(ottlatest.Setting("log.retention.ms", 1e7))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	server.Use(t)
}

func TestStartTime(t *testing.T) {
	for range [9]int{} {
		began := time.Now()
		ottlatest.New(t, ottlatest.Nodes(3))
		fmt.Println("started in", time.Since(began).Milliseconds())
	}
}

func TestKilled(t *testing.T) {
	ottlatest.New(t)
	runner, _ := os.FindProcess(os.Getpid())
	runner.Kill()
}
