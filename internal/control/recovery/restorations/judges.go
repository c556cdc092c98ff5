package restorations

import (
	"context"
	"encoding/json/v2"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/evaluation"
	"andon/order"
)

// The judge of an eval checks real responses during each stage, as a lifted filter does. The restoration's entries
// have a copy of it, because an order has to follow from the ledger alone.

const (
	maxJudgeBytes   = 16 << 10         // of all judges of a restoration, which every one of its corrections carries
	maxStoredJudges = 256              // in memory
	rereadAfter     = 10 * time.Second // for a file that could not be read
)

// storedJudge is the result of reading an eval's file.
type storedJudge struct {
	filter *correction.Filter // nil: the file could not be read
	size   int
	readAt time.Time
}

// explainUnusable says why the judge of an eval cannot check a restoration's responses, as far as that is known without
// the eval's file. It returns "" if nothing speaks against it. The caller holds the core's lock.
func (c *Service) explainUnusable(s *state.State, r *recovery.Record, eval *evaluation.Case) string {
	if eval.Judge == "cel" {
		return "it is a CEL expression"
	}
	for _, id := range eval.Keep {
		kept := s.Correction(id)
		filter := kept.Params.Filter
		if filter != nil && filter.Direction != "input" && !kept.EndRecorded() && !slices.Contains(r.Corrections, id) {
			return "the fix relies on filter " + id + ", and a judge sees responses before filters act on them"
		}
	}
	in := s.Book().Incident(eval.Incident)
	anyone := incident.Reader{ID: "anyone"}
	if s.Book().Sees(anyone, in) && !in.Reads(anyone, correct.EvalFile(s, eval).Entry) {
		return "its file is still need-to-know, but the restoration is not"
	}
	return ""
}

// loadJudges reads the files of the evals that gate a restoration, unless it knows their judges. The caller holds no lock.
func (c *Service) loadJudges(r *recovery.Record) {
	var digests []string
	c.View(func(s *state.State) {
		for _, eval := range correct.ListEvals(s, r.Corrections, r.Incident) {
			if c.explainUnusable(s, r, eval) == "" {
				digests = append(digests, correct.EvalFile(s, eval).SHA256)
			}
		}
	})
	now := c.Cfg.Now()
	for _, digest := range digests {
		stored := c.findStoredJudge(digest)
		if stored.filter != nil || now.Sub(stored.readAt).Abs() < rereadAfter {
			continue
		}
		filter, _ := c.ReadJudge(digest)   // The restoration warns of an eval whose judge is missing.
		encoded, _ := json.Marshal(filter) // Every filter can be encoded.
		c.mu.Lock()
		if len(c.judges) >= maxStoredJudges {
			clear(c.judges)
		}
		c.judges[digest] = storedJudge{filter: filter, size: len(encoded), readAt: now}
		c.mu.Unlock()
	}
}

func (c *Service) findStoredJudge(digest string) storedJudge {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.judges[digest]
}

// chooseJudges returns the judges that should check a restoration's responses. One that does so already stays until
// its eval is replaced, so deleting the eval's file does not blind a stage. The caller holds the core's lock.
func (c *Service) chooseJudges(s *state.State, r *recovery.Record) (judges []correction.Judge) {
	size := 0
	for _, judge := range r.Judges {
		if s.Evaluations.Get(judge.Eval).ReplacedBy == "" {
			judges = append(judges, judge)
			encoded, _ := json.Marshal(judge.Filter) // Every filter can be encoded.
			size += len(encoded)
		}
	}
	for _, eval := range correct.ListEvals(s, r.Corrections, r.Incident) {
		if slices.Contains(recovery.ListEvals(judges), eval.ID) || c.explainUnusable(s, r, eval) != "" {
			continue
		}
		stored := c.findStoredJudge(correct.EvalFile(s, eval).SHA256)
		if stored.filter != nil && len(judges) < correction.MaxJudges && size+stored.size <= maxJudgeBytes {
			judges = append(judges, correction.Judge{Eval: eval.ID, Filter: *stored.filter})
			size += stored.size
		}
	}
	return judges
}

// findFirstJudges returns the judges with which a restoration begins. The caller holds no lock.
func (c *Service) findFirstJudges(first *recovery.Event) []correction.Judge {
	r := &recovery.Record{Corrections: first.Corrections, Incident: first.Incident}
	c.loadJudges(r)
	return core.Read(c.Core, func(s *state.State) []correction.Judge { return c.chooseJudges(s, r) })
}

// followEvals keeps the judges of each restoration up to date, until the control plane stops. It is a job of its own,
// because a breach must not wait for a file.
func (c *Service) followEvals(ctx context.Context) {
	core.Every(ctx, pace, func(ctx context.Context) {
		live := core.Read(c.Core, func(s *state.State) []*recovery.Record { return s.Restorations.Live() })
		for _, r := range live {
			err := c.updateJudges(ctx, r)
			if ctx.Err() == nil {
				c.NoteFault("cannot add the judge of an eval to a restoration; will retry", err)
			}
		}
	})
}

// updateJudges records the judges of evals that were created or replaced since a restoration was requested.
func (c *Service) updateJudges(ctx context.Context, r *recovery.Record) error {
	c.loadJudges(r)
	draft := func(_ *state.State, now time.Time) ([]core.Draft, error) {
		return core.ReadPair(c.Core, func(s *state.State) ([]core.Draft, error) {
			return c.draftJudges(s, s.Restorations.Get(r.ID), now)
		})
	}
	drafts, err := draft(nil, c.Cfg.Now())
	if err != nil || len(drafts) == 0 {
		return err
	}
	_, err = c.Execute(ctx, core.System, draft)
	return err
}

// draftJudges returns nothing if a restoration has the right judges. Otherwise its open stage starts over, because the
// new judge has not seen the earlier responses. The caller holds the core's lock.
func (c *Service) draftJudges(s *state.State, r *recovery.Record, now time.Time) ([]core.Draft, error) {
	if !r.Live() || c.overtaken(s, r) != nil {
		return nil, nil
	}
	judges := c.chooseJudges(s, r)
	if slices.Equal(recovery.ListEvals(judges), recovery.ListEvals(r.Judges)) {
		return nil, nil
	}
	watched := r.Event(recovery.TypeWatched, "", "")
	watched.Judges = judges
	watched.Incident = r.Incident
	events := []*recovery.Event{watched}
	if r.Open {
		in, found := c.look(s, r)
		again := r.Opening(r.Step(), in.Versions, "the stage's timer and request counts start over, because the evals that check its responses have changed")
		again.Ended = &order.StageCounts{Finds: found.Counts.Finds} // Adding an eval must not erase a match.
		events = append(events, again)
	}
	return c.drafts(s, r, events, now)
}
