package detection

import (
	"context"
	"slices"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/store"
)

const (
	positionFile = "default-cases.json"
	maxUnsaved   = 10_000 // records that a restart reads again
)

type caseJob struct {
	*Service
	loaded, changed bool
	position, saved uint64
	agentGroups     *defaultcase.AgentGroups // for the batch that is being copied; nil until it needs them
}

// loadPosition reads where the last process stopped. Without a file, as after an upgrade, old signals open no case.
func (j *caseJob) loadPosition(ctx context.Context) error {
	err := store.ReadJSON(j.files, positionFile, &j.position)
	if err != nil && !store.IsUnavailable(err) {
		var old []signallog.Record
		if old, err = j.signals.List(ctx, signallog.Filter{Until: j.started.Add(-5 * time.Minute)}, 1); len(old) > 0 {
			j.position = old[0].N
		}
	}
	j.loaded, j.saved = err == nil, j.position
	return err
}

// openCases copies the new signals of the built-in checks into cases.
func (j *caseJob) openCases(ctx context.Context) error {
	if !j.loaded {
		if err := j.loadPosition(ctx); err != nil {
			return err
		}
	}
	err := j.readSignals(ctx, &j.position, func(records []signallog.Record) error { return j.copySignals(ctx, records) })
	if err == nil && (j.changed || j.position > j.saved+maxUnsaved) {
		err = store.WriteJSON(j.files, positionFile, j.position)
		j.changed, j.saved = err != nil, j.position
	}
	return err
}

// findApp returns the application of the API key that a signal is about, or "" if there is none.
func (j *caseJob) findApp(r *signallog.Record) string {
	if len(r.Subject.Keys) == 0 {
		return ""
	}
	return core.Read(j.Core, func(s *state.State) string { return s.FindApp(r.Subject.Keys[0]) })
}

// explainSignal returns the copy of a signal for its case.
func (j *caseJob) explainSignal(r *signallog.Record) incident.SignalSpec {
	signal := incident.SignalSpec{Type: r.Type, Source: r.Source, Subject: r.Subject, ObservedAt: r.ObservedAt, Count: r.Count, Score: r.Score, Request: r.Request, Data: r.Data}
	if !defaultcase.IsAboutAgent(r.Type) {
		return defaultcase.Explain(r.ID(), j.findApp(r), signal)
	}
	var own string
	if len(r.Subject.Sessions) > 0 { // A gateway's signal has at most one value for each field.
		own = j.sessions.NameCaseGroup(strings.Join(r.Subject.Orgs, ""), r.Subject.Sessions[0])
	}
	group := core.Read(j.Core, func(s *state.State) string {
		if j.agentGroups == nil {
			j.agentGroups = defaultcase.NewAgentGroups(s.Book())
		}
		return j.agentGroups.Choose(s.Book(), own, &r.Subject)
	})
	return defaultcase.ExplainAgent(r.ID(), j.findApp(r), own, group, signal)
}

func (j *caseJob) copySignals(ctx context.Context, records []signallog.Record) error {
	var copies []casework.Incoming
	j.agentGroups = nil // Operators may have closed cases since the last batch.
	isCounted := j.triggers.NewMatcher()
	for i := range records {
		r := &records[i]
		if !defaultcase.Covers(r.Type, r.Source) || !r.IsBuiltIn() {
			continue
		}
		j.changed = true
		copied := core.Read(j.Core, func(s *state.State) bool {
			return s.Book().Keyed(core.System, "", r.ID()) != nil
		})
		if j.Cfg.NoDefaultCases || copied || isCounted(r) {
			continue
		}
		incoming := casework.Incoming{SignalSpec: j.explainSignal(r)}
		if isAboutDeclines(r.Type) {
			err := j.addToCases(ctx, copies) // One of them may open the case that this signal has to join.
			if err != nil {
				return err
			}
			copies = nil
			j.agentGroups = nil
			j.View(func(s *state.State) { joinSameEvent(s, &incoming.SignalSpec, j.Cfg.Now()) })
		}
		copies = append(copies, incoming)
	}
	return j.addToCases(ctx, copies)
}

// addToCases adds the copies of signals to their cases.
func (j *caseJob) addToCases(ctx context.Context, copies []casework.Incoming) error {
	for batch := range slices.Chunk(copies, 100) { // A command waits for at most one batch.
		results, err := j.inbox.Receive(ctx, core.System, batch, nil)
		if err != nil {
			return err
		}
		for i, got := range results {
			if got.Err != nil && j.Complaints.First("signal of a default case") {
				j.Log.Warn("cannot add a signal to its case", "signal", batch[i].Dedup, "error", got.Err)
			}
		}
	}
	return nil
}
