package ottlatest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	protocol     = 1
	startTimeout = time.Minute
	howToInstall = "install it as Ottla's docs/start/install.md says, and put it on the PATH or name it in OTTLA_PROGRAM"
)

// It uses no proxy. The cluster gives up on an operation before this timeout.
var client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}

// The garbage collector would close the input of a cluster whose Server is dropped, and so end it.
var inputs sync.Map

// An Option configures a cluster.
type Option []string

// Nodes sets the number of nodes. The default is one.
func Nodes(count int) Option { return Option{"--nodes=" + strconv.Itoa(count)} }

// Setting sets one of Kafka's broker settings.
func Setting(name string, value any) Option {
	if real, ok := value.(float64); ok { // 1e7 is one
		value = strconv.FormatFloat(real, 'f', -1, 64)
	}
	return Option{fmt.Sprintf("--set=%s=%v", name, value)}
}

// Topic creates a topic.
func Topic(name string, partitions int) Option {
	return Option{fmt.Sprintf("--topic=%s:%d", name, partitions)}
}

// Port sets the first node's port, in place of a free one. Each further node takes the next.
func Port(port int) Option { return Option{"--port=" + strconv.Itoa(port)} }

// A Server is a cluster that several tests share. [Server.Use] gives it to one of them.
type Server struct {
	BootstrapServers  string // one address of each node, separated by commas
	SchemaRegistryURL string
	ConsoleURL        string // for a browser, while a test is stopped at a breakpoint

	stop     func() error
	isClosed atomic.Bool
}

// Start starts a cluster, for example in TestMain. It ends with this process at the latest.
func Start(options ...Option) (*Server, error) {
	name, place := os.Getenv("OTTLA_PROGRAM"), "in OTTLA_PROGRAM"
	if name == "" {
		name, place = "ottla", "on the PATH"
	}
	command := exec.Command(name, "node", "--test")
	for _, option := range options {
		command.Args = append(command.Args, option...)
	}
	command.Stderr = os.Stderr
	input, inputErr := command.StdinPipe()
	output, outputErr := command.StdoutPipe()
	if err := errors.Join(inputErr, outputErr); err != nil {
		return nil, fmt.Errorf("ottla: %w", err)
	}
	if err := command.Start(); err != nil {
		return nil, fmt.Errorf("ottla: cannot run the program, which was sought %s: %w; %s", place, err, howToInstall)
	}
	timer := time.AfterFunc(startTimeout, func() { command.Process.Kill() })
	text, _ := bufio.NewReader(output).ReadBytes('\n') // without a line, the protocol below is wrong
	timer.Stop()
	var line struct {
		Server
		Protocol int
		Error    string
	}
	isOurs := json.Unmarshal(text, &line) == nil && line.Protocol == protocol
	inputs.Store(input, nil)
	line.stop = sync.OnceValue(func() error { inputs.Delete(input); input.Close(); return command.Wait() })
	switch {
	case !isOurs:
		command.Process.Kill()
		line.stop()
		return nil, fmt.Errorf("ottla: %s, which was found %s, printed %q and not the line of protocol %d; %s",
			command.Path, place, text, protocol, howToInstall)
	case line.Error != "":
		line.stop()
		return nil, errors.New("ottla: " + line.Error)
	}
	return &line.Server, nil
}

// Brokers returns one address of each node, as franz-go and Sarama take them.
func (s *Server) Brokers() []string { return strings.Split(s.BootstrapServers, ",") }

// Close stops the cluster, and removes its directory.
func (s *Server) Close() error { s.isClosed.Store(true); return s.stop() }

func (s *Server) call(operation string, arguments, result any) error {
	switch {
	case s.isClosed.Load():
		return errors.New("the cluster was closed")
	case s.ConsoleURL == "":
		return errors.New("faults and administration need the console, and ottla.console.listener is off")
	case arguments == nil:
		arguments = Arguments{}
	}
	body, err := json.Marshal(arguments)
	if err != nil {
		return err
	}
	response, err := client.Post(s.ConsoleURL+"/api/v1/"+operation, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return err
	}
	if response.StatusCode == http.StatusOK {
		return json.Unmarshal(body, result)
	}
	var refusal struct{ Error, Code string }
	if json.Unmarshal(body, &refusal) != nil {
		return errors.New(response.Status)
	}
	return fmt.Errorf("%s (%s)", refusal.Error, refusal.Code)
}
