package driver

import (
	"context"
	"sync"
)

// Member notes what a member of a group reads and commits, for the tests that look at it.
type Member struct {
	Leave     context.CancelFunc // asks the member to leave its group
	Left      chan struct{}      // closed once it has left
	lock      sync.Mutex
	assigned  int
	read      [][3]any
	lastError any
}

var members = map[string]*Member{}

// Join keeps a new member under its name. It leaves when the context ends.
func Join(name string) (*Member, context.Context) {
	ctx, leave := context.WithCancel(context.Background())
	m := &Member{Leave: leave, Left: make(chan struct{})}
	members[name] = m
	return m, ctx
}

// Assigned changes the number of partitions that the member has.
func (m *Member) Assigned(change func(before int) int) {
	m.lock.Lock()
	defer m.lock.Unlock()
	m.assigned = change(m.assigned)
}

// Read notes records, each as its partition, its offset and whether it was committed.
func (m *Member) Read(records ...[3]any) {
	m.lock.Lock()
	defer m.lock.Unlock()
	m.read = append(m.read, records...)
}

// Fail notes an error that the member met.
func (m *Member) Fail(err error) {
	m.lock.Lock()
	defer m.lock.Unlock()
	m.lastError = err.Error()
}

func describeMembers() Fields {
	response := Fields{}
	for name, m := range members {
		m.lock.Lock()
		response[name] = Fields{"assigned": m.assigned, "read": len(m.read), "error": m.lastError}
		m.lock.Unlock()
	}
	return Fields{"members": response}
}

func leave(name string) Fields {
	m := members[name]
	delete(members, name)
	m.Leave()
	<-m.Left
	return Fields{"read": append([][3]any{}, m.read...)}
}
