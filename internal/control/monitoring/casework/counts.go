package casework

import (
	"context"
	"errors"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/store"
	"andon/signaltype"
)

// The counts of what cases have in the signal log are exact after a crash, since the log is their
// journal: a start reads the last checkpoint, and the records behind it. The checkpoint also keeps
// the counts of records that the log has deleted.
const (
	countsFile      = signallog.Folder + "/cases.json" // in the folder of the signal log
	checkpointPace  = 5 * time.Second
	checkpointAfter = 100_000 // records of gateways, which a start has to read past
)

// append stores signals in the signal log, and counts them. placing is held.
func (c *Inbox) append(all []triage.Logged) ([]signallog.Record, error) {
	if len(all) == 0 {
		return nil, nil
	}
	records := make([]signallog.Record, len(all))
	for i := range all {
		records[i] = recordOf(&all[i])
	}
	if err := c.store.Append(records); err != nil {
		if c.Complaints.First("signals cannot be stored") {
			c.Alarm("cannot write to the signal log, so incoming signals are rejected with an error", "error", err)
		}
		return nil, api.NewProblem("unavailable", "The signal was not saved, because Andon cannot write to its signal log. Check the control plane's disk space, then send the signal again.")
	}
	for i := range all {
		all[i].Number, all[i].At = records[i].N, records[i].At
	}
	c.Counts.Count(all...)
	c.Counts.Remember(all...)
	return records, nil
}

func recordOf(x *triage.Logged) signallog.Record {
	r := signallog.Record{Type: x.Type, Source: x.Source, Via: x.Sender, ObservedAt: x.ObservedAt.UTC(), Count: x.Weight(), Score: x.Score, Request: x.Request, Subject: x.Subject, Data: x.Data,
		Severity: x.Severity, Exercise: x.Exercise, Marking: x.Marking, Title: x.Title, Text: x.Text, Dedup: x.Dedup, Group: x.Group, EndedAt: x.EndedAt.UTC(), Case: x.Case, Repeats: x.Repeats}
	if len(x.Amounts) > 0 {
		r.Amounts = make(map[string]int64, len(x.Amounts))
		for name, n := range x.Amounts {
			r.Amounts[name] = signaltype.Millionths(n)
		}
	}
	return r
}

// replay passes the records from outside that follow a number to take, with what Counts reads of them.
func (c *Inbox) replay(after uint64, take func(triage.Logged)) error {
	err := c.store.Replay(context.Background(), signallog.Filter{After: after}, func(r *signallog.Record) error {
		if r.Gateway() == "" {
			x := &incident.SignalSpec{Source: r.Source, Dedup: r.Dedup, Count: r.Count, Subject: r.Subject, ObservedAt: r.ObservedAt, EndedAt: r.EndedAt}
			take(triage.Logged{SignalSpec: x, Sender: r.Via, Case: r.Case, Repeats: r.Repeats, At: r.At, Number: r.N})
		}
		return nil
	})
	if err != nil {
		report := c.Alarm
		if c.Metrics == nil { // Alarms do not work yet while the services are created.
			report = c.Log.Error
		}
		report("cannot read the signal log, so cases may show too few signals", "error", err)
	}
	return err
}

// readCounts restores the counts at the start. Without a checkpoint it reads the whole log.
func (c *Inbox) readCounts() {
	var from triage.Checkpoint
	err := store.ReadJSON(c.Cfg.Store, countsFile, &from)
	if c.NoteUnread(err) {
		c.Counts = triage.NewCounts(from)
		return
	}
	if errors.Is(err, store.ErrDamaged) {
		c.Log.Warn("cannot read the saved signal counts of cases, so they are recomputed from the signal log", "file", store.Locate(c.Cfg.Store, countsFile), "error", err)
		from = triage.Checkpoint{}
	}
	c.Counts, c.keysFrom = triage.NewCounts(from), from.KeysFrom
	err = c.replay(from.Through, func(r triage.Logged) {
		c.Counts.Count(r)
		if c.keysFrom == 0 && r.Keyed() {
			c.keysFrom = r.Number
		}
	})
	if !c.NoteUnread(err) && from.Through > c.store.Last() { // the log was lost, and its numbers begin anew
		c.saveCounts()
	}
}

// readKeys restores the dedup keys, unless that is done. It can take seconds, so the start of the
// control plane does not wait for it. placing is held.
func (c *Inbox) readKeys() error {
	if c.keysFrom == 0 {
		return nil
	}
	if err := c.replay(c.keysFrom-1, func(r triage.Logged) { c.Counts.Remember(r) }); store.IsUnavailable(err) {
		return api.NewProblem("unavailable", "The signal was not saved, because Andon cannot read its signal log. Check the control plane's database, then send the signal again.")
	}
	c.keysFrom = 0
	return nil
}

// keepCounts writes checkpoints until the control plane stops.
func (c *Inbox) keepCounts(ctx context.Context) {
	var version, through uint64
	save := func(context.Context) {
		if v, last := c.Counts.Version(), c.store.Last(); (v != version || last >= through+checkpointAfter) && c.saveCounts() {
			version, through = v, last
		}
	}
	core.Every(ctx, checkpointPace, save)
	save(ctx)
}

// saveCounts writes a checkpoint, and reports whether that has worked.
func (c *Inbox) saveCounts() bool {
	done, _ := c.placing.take(context.Background()) // it cannot fail
	defer done()
	if c.readKeys() != nil {
		return false
	}
	checkpoint := c.Counts.Checkpoint(c.store.Last(), c.Cfg.Now())
	done()
	err := store.WriteJSON(c.Cfg.Store, countsFile, checkpoint)
	if err != nil && c.Complaints.First("counts of cases") {
		c.Log.Warn("cannot save the signal counts of cases, so the next start will recompute them from the signal log", "error", err)
	}
	return err == nil
}
