package core

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// Fault is a failure of the control plane that has not ended. An alarm tells the team once, while a fault stays in
// the overview, so that the status is not quiet just because the job that would find problems is broken.
type Fault struct {
	Text  string
	Since time.Time
}

// faults holds the current faults by name. A restart forgets them, and each job finds its own again.
type faults struct {
	mu     sync.Mutex
	byName map[string]Fault
}

// SetFault begins or updates the fault with a name, or ends it if text is empty. It reports whether the fault has
// just begun. Everyone who may list gateways can read the text. Any other lock may be held.
func (c *Core) SetFault(name, text string) (hasBegun bool) {
	c.faults.mu.Lock()
	defer c.faults.mu.Unlock()
	if text == "" {
		delete(c.faults.byName, name)
		return false
	}
	if c.faults.byName == nil {
		c.faults.byName = map[string]Fault{}
	}
	fault, isKnown := c.faults.byName[name]
	if !isKnown {
		fault.Since = c.Cfg.Now()
	}
	fault.Text = text
	c.faults.byName[name] = fault
	return !isKnown
}

// NoteFault records the result of one attempt of a job. An error begins a fault with this text and raises the same
// alarm, and a success ends the fault.
func (c *Core) NoteFault(text string, err error) {
	if err == nil {
		c.SetFault(text, "")
		return
	}
	if c.SetFault(text, text+". The control plane's server log has the cause") {
		c.Alarm(text, "error", err)
	}
}

// ListFaults returns the current faults, sorted by name.
func (c *Core) ListFaults() []Fault {
	c.faults.mu.Lock()
	defer c.faults.mu.Unlock()
	var all []Fault
	for _, name := range slices.Sorted(maps.Keys(c.faults.byName)) {
		all = append(all, c.faults.byName[name])
	}
	return all
}
