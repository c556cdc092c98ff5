package recovery

import (
	"maps"

	"andon/order"
)

// ProcessID identifies one process of a gateway.
type ProcessID struct {
	Gateway string `json:"gateway"`
	Boot    string `json:"boot"`
}

// ProcessEnd says how a process of a gateway has ended. It is empty while the process runs.
type ProcessEnd string

// The ends of a process. Only after Stopped are its counts known to be complete.
const (
	Stopped   ProcessEnd = "stopped"
	Crashed   ProcessEnd = "crashed"   // the next process found counts that were not final
	Restarted ProcessEnd = "restarted" // the next process found no counts
	Removed   ProcessEnd = "removed"
	Untracked ProcessEnd = "untracked" // it stands for processes that the ledger does not name
)

// Process is what one process of a gateway has counted for a stage.
type Process struct {
	ProcessID
	Counts order.StageCounts `json:"counts,omitzero"`
	End    ProcessEnd        `json:"end,omitempty"`
}

// Lost reports whether the process has ended with counts that may be missing.
func (p Process) Lost() bool { return p.End != "" && p.End != Stopped }

// takeCounts applies the counts in an entry. An entry lists only the processes that have changed.
func (c *Count) takeCounts(e *Event) {
	if e.Ended != nil {
		c.Ended = *e.Ended
	}
	if len(e.Processes) == 0 {
		return
	}
	all := make(map[ProcessID]Process, len(c.Processes)+len(e.Processes))
	maps.Copy(all, c.Processes)
	for _, p := range e.Processes {
		all[p.ProcessID] = p
	}
	c.Processes = all
}
