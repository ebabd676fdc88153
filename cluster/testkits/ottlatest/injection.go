// Code generated from the table of faults by `make docs-update`. DO NOT EDIT.

package ottlatest

// An Injection says which requests to hit, and how. A field with its zero value is not set.
type Injection struct {
	Error       string  `json:"error,omitempty"`       // Responds with this error, such as NOT_LEADER_OR_FOLLOWER, or 503 for the SchemaRegistry API.
	DelayMs     int     `json:"delayMs,omitempty"`     // Holds each request for this long.
	ThrottleMs  int     `json:"throttleMs,omitempty"`  // Throttles the client for this long, as a quota does.
	Drop        string  `json:"drop,omitempty"`        // Drops the request or the response. The connection closes after the delay, or 1 s.
	Disconnect  bool    `json:"disconnect,omitempty"`  // Closes the connection.
	Applied     bool    `json:"applied,omitempty"`     // The request takes effect, and the fault hits only its response.
	Times       int     `json:"times,omitempty"`       // Hits at most this many requests in the whole cluster.
	After       int     `json:"after,omitempty"`       // Lets this many matching requests pass first.
	Probability float64 `json:"probability,omitempty"` // Hits each request with this probability.
	Seed        *int    `json:"seed,omitempty"`        // Seeds the probability.
	API         string  `json:"api,omitempty"`         // Only this API, such as Produce.
	Node        int     `json:"node,omitempty"`        // Only requests to this node.
	Topic       string  `json:"topic,omitempty"`       // Only requests for this topic.
	Partition   *int    `json:"partition,omitempty"`   // Only requests for this partition.
	Group       string  `json:"group,omitempty"`       // Only requests for this group.
	ClientID    string  `json:"clientId,omitempty"`    // Only requests with this client id.
}
