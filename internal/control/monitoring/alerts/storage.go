package alerts

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/timex"
)

// Other alerts are read from the ledger. Those about the ledger's own storage are kept in memory,
// because they must be sent when nothing can be written.

const (
	keyLowSpace   = alertevent.Alarm + ":disk_space"
	keyUnwritable = alertevent.Alarm + ":cannot_write"

	// spaceMargin is how far the free space must rise above the limit before its alert ends, so that
	// a disk at the limit does not page again and again.
	spaceMargin = 32 << 20

	maxStorageRetry = 30 * time.Second

	// storageCursor follows an endpoint's name in the file of cursors. No endpoint has such a name.
	storageCursor = "/storage"
)

// storageAlert is what one endpoint has been told about one problem of the storage.
type storageAlert struct {
	key     string
	ended   string // the text for the end of the problem
	open    bool   // the endpoint has accepted the alert, and not yet its end
	unsure  bool   // the alert may have been open when the control plane stopped
	pending *queued
}

// watchStorage alerts an endpoint while the disk is nearly full or the ledger cannot be written, until the
// control plane stops. After a restart, a problem that continues is reported again, and one that is over is ended.
func (c *Service) watchStorage(ctx context.Context, e *destination) {
	if !slices.Contains(e.Events, alertevent.Alarm) {
		return
	}
	unwritable := storageAlert{key: keyUnwritable, ended: "The control plane can write to its disk again."}
	lowSpace := storageAlert{key: keyLowSpace, ended: "The disk of the control plane has enough free space again."}
	openBefore, _ := c.cursors.of(e.Name + storageCursor)
	unwritable.unsure, lowSpace.unsure = openBefore > 0, openBefore > 0
	for wait := alertPace; timex.Sleep(ctx, wait) == nil; {
		if c.alertOff(e) {
			continue
		}
		s, now := c.Storage(), c.Cfg.Now().UTC().Round(0)
		isOnlyControlPlane := c.Cfg.Term == 0 // See UnwritableOutage for the others.
		unwritable.update(!s.Writable && isOnlyControlPlane, s.Problem, now)
		enough := uint64(core.LowDiskSpace)
		if lowSpace.open {
			enough += spaceMargin
		}
		lowSpace.update(s.FreeKnown && s.Free < enough, s.Problem, now)
		first, second := c.sendPending(ctx, e, &unwritable), c.sendPending(ctx, e, &lowSpace)
		if unwritable.open || lowSpace.open {
			c.rememberOpenAlerts(e, 1)
		} else if first && second {
			c.rememberOpenAlerts(e, 0)
		}
		if first && second {
			wait = alertPace
		} else {
			wait = min(2*wait, maxStorageRetry)
		}
	}
}

// UnwritableOutage is the outage of a leader that cannot write to PostgreSQL. An OutageWatch has to report it, because
// the term often ends first, and the database cannot tell the next leader that the alert is open.
func UnwritableOutage(problem string) Outage {
	return Outage{Key: keyUnwritable, Began: problem, Ended: "The control plane accepts commands again."}
}

// rememberOpenAlerts stores whether the endpoint has an alert that must be ended after a restart.
func (c *Service) rememberOpenAlerts(e *destination, open uint64) {
	if was, _ := c.cursors.of(e.Name + storageCursor); was != open {
		_ = c.cursors.set(e.Name+storageCursor, open) // This fails if the disk is full, which the alert says.
	}
}

// update prepares a message if the endpoint has not been told whether the problem is present.
func (a *storageAlert) update(present bool, problem string, now time.Time) {
	if a.pending != nil || present == a.open && !a.unsure {
		return
	}
	if present {
		a.pending = newAlarm(now, alertData{Key: a.key, Says: problem})
	} else {
		a.pending = newAlarm(now, alertData{Key: a.key, Says: a.ended, Over: true})
	}
}

// sendPending sends the pending message, if there is one. It returns false if that has to be tried again.
func (c *Service) sendPending(ctx context.Context, e *destination, a *storageAlert) bool {
	if a.pending == nil {
		return true
	}
	if _, err := e.send(ctx, a.pending); err != nil {
		if ctx.Err() == nil {
			c.Log.Warn("cannot deliver an alert about the disk and will retry", "endpoint", e.Name, "error", err)
		}
		return false
	}
	a.open, a.unsure, a.pending = !a.pending.what.Data.Over, false, nil
	return true
}

// recordRefusedWrites drafts an alarm while the ledger refuses writes. It is retried like everything that
// is due, so the control plane notices by itself when it can write again, and the audit log explains its gap.
func (c *Service) recordRefusedWrites() []core.Draft {
	if !c.Unwritten.Load() {
		return nil
	}
	const text = "the control plane was temporarily unable to write to its audit log, so repeat any commands that failed during that time"
	return []core.Draft{{Kind: entry.TypeAlarmRaised, Body: entry.RaisedBody{Text: text}}}
}
