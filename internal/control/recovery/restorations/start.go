package restorations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/recovery/stage"
	"andon/signaltype"
)

func (c *Service) startRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.StartRestoration, c.startRestoration),
	}
}

// startOptions is what a new restoration depends on besides its request and the state.
type startOptions struct {
	breaksGlass bool // It then replaces restorations of its corrections that still wait for their first approval.
	listed      listedUsers
}

func (c *Service) startRestoration(cl *core.Call, x api.NewRestoration) (api.Restoration, error) {
	cl.Preview = x.Preview
	if err := api.ReasonGiven(x.Reason); err != nil && !x.Preview {
		return api.Restoration{}, err
	}
	glass, err := readBreakGlass(cl)
	if err != nil {
		return api.Restoration{}, err
	}
	if err := c.checkStages(&x.Stages); err != nil {
		return api.Restoration{}, err
	}
	ctx := cl.R.Context()
	options := startOptions{breaksGlass: glass, listed: c.findListedUsers(ctx, x.Corrections)}
	var first *recovery.Event
	c.View(func(s *state.State) {
		first, err = c.request(s, cl.Op, &x, options)
	})
	if err != nil {
		return api.Restoration{}, err
	}
	first.Announce, err = c.correct.Announce(x.Announcement, first.Corrections)
	if err != nil {
		return api.Restoration{}, err
	}
	first.Judges = c.findFirstJudges(first)
	e := first
	before := c.baselineFor(ctx, first)
	start := func(ctx context.Context) error {
		return c.Act(ctx, cl.Op, func(s *state.State) (core.Wanted, error) {
			next, err := core.ReadPair(c.Core, func(*state.State) (*recovery.Event, error) {
				return c.request(s, cl.Op, &x, options)
			})
			if err != nil {
				return core.Wanted{}, err
			}
			e = next
			next.Before = before
			next.Announce = first.Announce
			r, err := requested(e)
			if err != nil {
				return core.Wanted{}, err
			}
			unjudged := *e // An approval request needs no copy of the judges.
			e.Judges = first.Judges
			w := c.wanted(s, r, &agreement{New: &unjudged, Stages: e.Stages, Reason: x.Reason}, "restore", glass)
			w.Before = append(draftReplaced(s, e), core.Draft{Kind: e.Type, Body: e})
			return w, nil
		})
	}
	if x.Preview {
		cl.Status = http.StatusOK
		return c.preview(cl, first, c.Try(ctx, cl.Op, start))
	}
	if !glass {
		c.fleet.Probes().Before(ctx, first.Corrections...)
	}
	err = start(ctx)
	if err == nil || errors.As(err, new(*core.PendingError)) {
		cl.SetLocation(ops.GetRestoration.Spec, e.ID)
	}
	return c.showAfter(cl, e.ID, err)
}

// readBreakGlass reads the flag. A preview changes nothing, so it needs no step-up.
func readBreakGlass(cl *core.Call) (bool, error) {
	if cl.Preview {
		return cl.Flag("break_glass", "true")
	}
	return cl.BreakGlass()
}

// isUnapproved reports whether a restoration that has not ended still waits for its first approval.
func isUnapproved(r *recovery.Record) bool { return r.Last(recovery.TypeAgreed) == nil }

// draftReplaced returns the entries that abort the restorations which a new one replaces.
func draftReplaced(s *state.State, first *recovery.Event) (drafts []core.Draft) {
	for _, other := range s.Restorations.Live() {
		if slices.ContainsFunc(other.Corrections, func(id string) bool { return slices.Contains(first.Corrections, id) }) {
			e := other.Event(recovery.TypeAborted, recovery.Overtaken, "restoration "+first.ID+" replaced it with break-glass")
			drafts = append(drafts, core.Draft{Kind: e.Type, Body: e})
		}
	}
	return drafts
}

// checkNotRestored returns an error if another restoration has a correction, and a new one cannot replace it.
func checkNotRestored(s *state.State, id string, breaksGlass bool) error {
	other := s.Restorations.Of(id)
	switch {
	case other == nil || !other.Live():
		return nil
	case !isUnapproved(other):
		return refused("Restoration "+other.ID+" is already lifting correction "+id+".", words.ShowRestoration.On(other.ID, "--follow").Command())
	case breaksGlass:
		return nil
	}
	return refused("Restoration "+other.ID+" of correction "+id+" is waiting for approval. If this cannot wait, add --break-glass to replace it.",
		words.ShowRestoration.On(other.ID).Command())
}

// requested returns a restoration as it is after its first entry.
func requested(e *recovery.Event) (*recovery.Record, error) {
	e.Type = recovery.TypeRequested // which its JSON does not have
	return (*recovery.Record)(nil).After(incident.Meta{}, e)
}

// checkStages checks the steps of a request, if it has any, and replaces the names of models in them by those
// that gateways decide by. It compiles the gates, so that the command does not have to.
func (c *Service) checkStages(s *stage.Stages) error {
	if s.Steps == nil {
		return nil
	}
	if err := validate(s, nil); err != nil {
		return err
	}
	for i := range s.Steps {
		if who := s.Steps[i].Who; who != nil && len(who.Models)+len(who.Versions) > 0 {
			named := correction.Correction{Scope: *who}
			if _, err := c.registry.NameModels(&named); err != nil {
				return api.BadField(fmt.Sprintf("steps[%d].who", i), api.AsProblem(err).Detail)
			}
			*who = named.Scope
		}
	}
	return nil
}

func validate(stages *stage.Stages, signal func(string) string) error {
	if faults := stages.Validate(signal); len(faults) > 0 {
		return api.BadField(faults[0].Field, faults[0].Detail, faults[0].Allowed...)
	}
	return nil
}

// checkChosenStages checks the stages that a restoration will use. The caller holds the core's lock.
func (c *Service) checkChosenStages(s *state.State, stages *stage.Stages) error {
	if err := validate(stages, misspelt(s)); err != nil {
		return err
	}
	if slices.ContainsFunc(stages.Steps, func(x stage.Stage) bool { return x.By == correction.ByClaimedUser }) {
		return c.registry.RequireProtocol(claimedUserProtocol, "A stage by claimed_user")
	}
	return nil
}

// claimedUserProtocol is the first protocol that has correction.ByClaimedUser.
const claimedUserProtocol = 8

// misspelt refuses a type of signal that was never received, and is nearly the name of a known one.
func misspelt(s *state.State) func(string) string {
	return func(name string) string {
		p := core.Planned(s)
		near := signaltype.Nearest(name, p.SignalNames()...)
		if _, known := p.SignalType(name); known || near == "" || s.Book().HasSignalType(name) {
			return ""
		}
		return fmt.Sprintf("Signal type %q is unknown. Did you mean %s?", api.Short(name), near)
	}
}

// request returns the first entry of a restoration. The caller holds the core's lock.
func (c *Service) request(s *state.State, op *state.Operator, x *api.NewRestoration, options startOptions) (*recovery.Event, error) {
	records, err := c.restorable(s, x.Corrections, options.breaksGlass)
	if err != nil {
		return nil, err
	}
	e := &recovery.Event{Type: recovery.TypeRequested, ID: s.Restorations.NextID(), Reason: x.Reason, Source: "the operator's request"}
	e.Seed = cmp.Or(x.Seed, c.seedFor(e.ID))
	if !validSeed.MatchString(e.Seed) {
		return nil, api.BadField("seed", "The seed is invalid. Use the seed from a preview, or leave it out.")
	}
	e.Corrections = slicesx.Map(records, func(r *state.Record) string { return r.ID })
	if of := s.IncidentsWith(e.Corrections...); x.Incident != "" {
		if _, err := correct.Seen(s, op, x.Incident); err != nil {
			return nil, api.BadField("incident", api.AsProblem(err).Detail)
		}
		e.Incident = s.Book().Root(x.Incident).ID
	} else if len(of) > 0 {
		e.Incident = of[0]
	}
	e.AllVersions = x.AllVersions
	c.addReturningVersions(s, e, options.breaksGlass)
	records = slicesx.Map(e.Corrections, s.Correction)
	stages := &x.Stages
	if stages.Steps == nil {
		set, source, err := wayBack(s, records)
		if err != nil {
			return nil, err
		}
		if stages, e.Source = overlaid(*set, &x.Stages), source; x.Watch != nil || x.Unwatched != 0 || x.Every != nil {
			e.Source += ", with changes from the operator's request"
		}
	}
	if err := c.checkChosenStages(s, stages); err != nil {
		return nil, err
	}
	e.Stages = new(stages.Filled())
	c.nameUsers(records, options.listed, e.Stages, 0)
	deferSafetyCritical(s, records, e.Stages, 0)
	e.Digest = e.Stages.Digest(e.Corrections)
	if x.PreviewDigest != "" && x.PreviewDigest != e.Digest {
		return nil, api.NewProblem("changed_since", "The corrections or stages have changed since the preview. Preview the restoration again.")
	}
	return e, nil
}

// overlaid returns stages with the settings that a request gives beside its steps.
func overlaid(s stage.Stages, given *stage.Stages) *stage.Stages {
	if s.Unwatched = cmp.Or(given.Unwatched, s.Unwatched); given.Watch != nil {
		s.Watch = given.Watch
	}
	if given.Every != nil {
		s.Every = given.Every
	}
	return &s
}

// restorable returns the corrections with these ids and those that were applied with them, or why they cannot
// be restored in stages.
func (c *Service) restorable(s *state.State, ids []string, breaksGlass bool) (out []*state.Record, err error) {
	if len(ids) == 0 || len(ids) > recovery.MaxCorrections {
		return nil, api.BadField("corrections", fmt.Sprintf("A restoration needs the IDs of 1 to %d active corrections.", recovery.MaxCorrections))
	}
	now := c.EarliestNow()
	for _, id := range ids {
		named, err := callers.ActiveCorrection(s, id, now)
		if err != nil {
			return nil, err
		}
		for _, r := range append([]*state.Record{named}, correct.MadeWith(s, named, now)...) {
			if err := checkNotRestored(s, r.ID, breaksGlass); err != nil {
				return nil, err
			}
			if r.Mode == correction.Shadow || r.Status(now).Scheduled() {
				return nil, refused("Correction "+r.ID+" is in shadow mode or has not started, so it restricts nobody and needs no stages.", "andon lift "+r.ID)
			}
			if err := s.InCustody(r.ID, "restored"); err != nil {
				return nil, err
			}
			out = slicesx.AppendUnique(out, r)
		}
	}
	return out, nil
}

func refused(detail, hint string) error {
	p := api.NewProblem("restoration_state", detail)
	p.Hint = hint
	return p
}

// wayBack returns the stages that were set when corrections were applied: those of their playbook, else those of
// the plan at that time, else those of the plan in force, else the default. source says which.
func wayBack(s *state.State, records []*state.Record) (set *stage.Stages, source string, err error) {
	var by []string // playbooks
	for _, run := range s.FindRuns(nil, records...) {
		if own := run.Playbook.Restoration; own != nil {
			if by = append(by, run.Playbook.Name); set != nil && set.Digest(nil) != own.Digest(nil) {
				return nil, "", api.BadField("steps", "Playbooks "+strings.Join(by, " and ")+" define different restoration stages. Restore their corrections separately, or supply your own stages with --file.")
			}
			set = own
		}
	}
	if set != nil {
		return set, "the playbook " + by[0], nil
	}
	for _, r := range records {
		if then := s.PlanOf(r); then != nil && then.Restoration != nil {
			return then.Restoration, "the plan that was active when " + r.ID + " was applied", nil
		}
	}
	if p := core.Planned(s); p != nil && p.Restoration != nil {
		return p.Restoration, "the plan", nil
	}
	return stage.Default(), "Andon's defaults", nil
}

// inForce returns those of a restoration's corrections that have not ended.
func inForce(s *state.State, r *recovery.Record, now time.Time) (out []*state.Record) {
	for _, id := range r.Corrections {
		if k := s.Correction(id); k.Status(now).Active() {
			out = append(out, k)
		}
	}
	return out
}
