package alerts

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"github.com/go-json-experiment/json"

	"andon/internal/lib/durable"
)

// cursors store up to which entry each endpoint has received its alerts, durably next to
// the ledger. Without a file they are lost when the process ends.
type cursors struct {
	name string
	mu   sync.Mutex
	next map[string]uint64 // by endpoint: the first entry that it may not have received
}

// cursorFile is the format of the file.
type cursorFile struct {
	Next map[string]uint64 `json:"next"`
}

// openCursors reads the file. On error it also returns empty cursors, with which the
// control plane can start: every endpoint then begins like a new one.
func openCursors(name string) (*cursors, error) {
	c := &cursors{name: name, next: map[string]uint64{}}
	if name == "" {
		return c, nil
	}
	var f cursorFile
	err := durable.ReadJSON(name, &f, json.RejectUnknownMembers(true))
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err != nil {
		return c, fmt.Errorf("cannot read the alert delivery state from %s: %w", name, err)
	}
	if f.Next != nil {
		c.next = f.Next
	}
	return c, nil
}

func (c *cursors) of(endpoint string) (uint64, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, ok := c.next[endpoint]
	return n, ok
}

// set moves a cursor. It is durable when set returns without error.
func (c *cursors) set(endpoint string, next uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if was, ok := c.next[endpoint]; ok && was == next {
		return nil
	}
	c.next[endpoint] = next
	return c.write()
}

// keep removes all other endpoints: one that is configured again later begins like a new
// one.
func (c *cursors) keep(is func(endpoint string) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name := range c.next {
		if !is(name) {
			delete(c.next, name)
		}
	}
}

func (c *cursors) write() error {
	if c.name == "" {
		return nil
	}
	return durable.WriteJSON(c.name, cursorFile{c.next}, json.Deterministic(true))
}
