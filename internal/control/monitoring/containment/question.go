package containment

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/subjects"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

// This file reads from the state what gateways are asked about a case or an incident.

const (
	recentPeriod = 5 * time.Minute

	// These bound the corrections that are tried. The newest ones come first.
	maxOwnCorrections   = 32
	maxOtherCorrections = order.MaxMatchingRestrictions - maxOwnCorrections
	maxScanned          = 200 // of all active corrections, to find the others
)

// countJob is one count of a case or an incident.
type countJob struct {
	*Service
	id    string
	basis string

	isIncident  bool
	isContained bool
	isOutage    bool
	mayStop     bool // Andon may recommend the stop of a model.

	parts        []*part
	restrictions []restriction
	liftedAt     time.Time // when an operator lifted the last restriction of a contained incident

	reported []string         // the requests of victims
	requests []order.Decision // those of them that were found, also by the previous count
	shared   advice.SharedChange

	knownPrompts map[string]*order.MatchedPrompt // from the previous count
	prompts      map[string]*order.MatchedPrompt
	gap          string // why the counts are incomplete, as a clause
}

// part is one subject with its counts.
type part struct {
	subjects.Subject
	asked  order.RequestSubject
	counts order.SubjectCounts

	novelty     advice.Novelty // of a surge
	oldSecretOf string         // the key of a surge, if it was rotated and its old secret still works

	canRotate   bool // It is the surge of an API key that Andon has issued.
	canRollBack bool
	isUndone    bool // Its change was undone or its API keys were revoked or rotated, so no correction is needed.
	isCommon    bool // Its prompt has become common text since it became the subject.
}

// restriction is a correction that may restrict the subjects' requests.
type restriction struct {
	order.Restriction
	correction  correction.Correction
	filters     []*part // whose prompt it filters
	canBeLinked bool    // It belongs to no incident, and is not the copy of a stop.
}

func (r *restriction) isActive() bool { return r.Until.IsZero() }

// describeBasis returns a text that changes whenever a case or an incident has to be counted again at once. It returns
// "" if there is nothing to count. The caller holds the state's lock.
func (c *Service) describeBasis(s *state.State, id string) string {
	var basis strings.Builder
	var own []*state.Record
	if k := s.Book().Case(id); k != nil {
		if !k.IsOpen() || k.Exercise {
			return ""
		}
		fmt.Fprint(&basis, id, countCampaigns(s, id), findLastKeyChange(s, id))
	} else {
		in := s.Book().Incident(id)
		if in == nil || in.Status == incident.StatusClosed || in.Kind != incident.Real {
			return ""
		}
		fmt.Fprint(&basis, id, in.Status, in.Severity, in.Subject, in.Cases, in.Merged, countCampaigns(s, in.Cases...), findLastKeyChange(s, in.Cases...))
		own = subjects.ListCorrections(s, in)
	}
	for _, finding := range s.Book().ListFindings(nil, id) {
		fmt.Fprint(&basis, " from ", finding.Source)
	}
	isActive := func(r *state.Record) bool { return r.Status(c.EarliestNow()).Active() }
	if !slices.ContainsFunc(own, isActive) {
		own = append(own, c.listOtherCorrections(s, own)...)
	}
	for _, r := range own {
		fmt.Fprint(&basis, " ", r.ID, r.Revision, r.Status(c.EarliestNow()).Phase, s.Book().IncidentOf(r.ID))
	}
	return basis.String()
}

// countCampaigns returns how many signals of campaigns some cases have. Each may bring a new wording.
func countCampaigns(s *state.State, cases ...string) (count int) {
	for _, id := range cases {
		if k := s.Book().Case(id); defaultcase.MayHaveCampaigns(k.Key.Group) {
			count += len(k.Signals)
		}
	}
	return count
}

// findLastKeyChange returns the latest entry that has rotated or revoked an API key of some cases' first signals, or 0.
func findLastKeyChange(s *state.State, cases ...string) (entry uint64) {
	for _, id := range cases {
		k := s.Book().Case(id)
		if len(k.Signals) == 0 {
			continue
		}
		for _, keyID := range s.Book().Signal(k.Signals[0]).Subject.Keys {
			if key := s.Keys[keyID]; key != nil {
				entry = max(entry, key.RotatedIn, key.RevokedIn)
			}
		}
	}
	return entry
}

// listOtherCorrections returns the newest active corrections that may have been applied for a case or an incident
// without being linked to it.
func (c *Service) listOtherCorrections(s *state.State, own []*state.Record) (others []*state.Record) {
	all := c.Unended(s)
	for _, r := range slices.Backward(all[max(0, len(all)-maxScanned):]) {
		refuses := r.Kind == correction.Access || r.Kind == correction.Stop && !r.IsFailover()
		mayContain := refuses || r.Params.Filter.UsesFingerprint() || r.RollsBack != ""
		if mayContain && r.Status(c.EarliestNow()).Enforced() && !slices.Contains(own, r) && len(others) < maxOtherCorrections {
			others = append(others, r)
		}
	}
	return others
}

// prepareCount reads the subjects and the corrections of a case or an incident.
func (c *Service) prepareCount(ctx context.Context, id string) (*countJob, error) {
	job := &countJob{Service: c, id: id, prompts: map[string]*order.MatchedPrompt{}}
	job.basis = core.Read(c.Core, func(s *state.State) string { return c.describeBasis(s, id) })
	listed, err := c.subjects.List(ctx, id)
	if err != nil {
		return nil, err
	}
	err = core.Read(c.Core, func(s *state.State) error {
		in := s.Book().Incident(id)
		if in != nil {
			job.isIncident = true
			job.isContained = in.Status.Contained()
			job.isOutage = subjects.IsOutage(s, in)
			job.mayStop = in.Severity == incident.Sev1
		}
		for _, subject := range listed {
			job.addPart(s, subject)
		}
		if len(job.parts) == 0 {
			return nil
		}
		return job.readRestrictions(s)
	})
	return job, err
}

// addPart adds a subject in the form that gateways read. A prompt gets its fingerprint later.
func (job *countJob) addPart(s *state.State, subject subjects.Subject) {
	p := &part{Subject: subject}
	switch {
	case subject.Reported != nil:
		job.reported = slicesx.AppendUnique(job.reported, subject.Reported...)
		return
	case subject.IsPrompt():
	case subject.Agent != nil:
		p.asked.Callers = new(subject.Agent.Session().StopScope())
	case subject.Change != "":
		change := s.Changes.Find(subject.Change)
		if change == nil {
			return
		}
		p.asked.Corrections = s.ListRollbacks(change.ID)
		p.asked.Change = change.BuildFilter(p.asked.Corrections)
		p.canRollBack = change.ExplainNoRollback() == "" && !s.Changes.IsUndoneForAll(change)
		p.isUndone = s.Changes.IsUndoneForAll(change)
	case subject.Model != "":
		p.asked = order.RequestSubject{Model: subject.Model, Version: subject.Version, Corrections: subject.Stops}
		p.asked.PassedVersions = listPassedVersions(s, job.id, subject.Model)
	default:
		keys := slicesx.Filter(subject.Callers.Keys, func(id string) bool { return s.Keys[id] == nil || s.Keys[id].RevokedAt.IsZero() })
		p.isUndone = len(keys)+len(subject.Callers.Users) == 0
		if !p.isUndone {
			p.Callers.Keys = keys
		}
		p.asked.Callers = &correction.Scope{Users: p.Callers.Users, Orgs: p.Callers.Orgs, Keys: p.Callers.Keys}
		if key := s.Keys[cmp.Or(subject.Callers.Keys...)]; subject.Surge != nil && key != nil {
			p.canRotate = true
			wasRotated := key.Rotation != nil && key.Rotation.At.After(subject.Surge.Since)
			p.isUndone = p.isUndone || wasRotated
			if wasRotated && key.RevokedAt.IsZero() && key.Rotation.PreviousUntil.After(job.EarliestNow()) {
				p.oldSecretOf = key.ID
			}
		}
	}
	job.parts = append(job.parts, p)
}

// listPassedVersions returns the versions of a model that have passed one of an incident's evals.
func listPassedVersions(s *state.State, incidentID, model string) (versions []string) {
	for _, eval := range s.Evaluations.All() {
		if eval.Model != model || s.Book().Root(eval.Incident) != s.Book().Root(incidentID) {
			continue
		}
		for _, result := range eval.Results {
			if result.FixVersion != "" && eval.FindPass(result.FixVersion) != nil {
				versions = slicesx.AppendUnique(versions, result.FixVersion)
			}
		}
	}
	return versions
}

// readRestrictions reads the corrections of an incident, and others that may act for it or for a case.
func (job *countJob) readRestrictions(s *state.State) error {
	job.restrictions = nil
	in := s.Book().Incident(job.id)
	var own []*state.Record
	if in != nil {
		own = subjects.ListCorrections(s, in)
	}
	now := job.EarliestNow()
	own = slicesx.Filter(own, func(r *state.Record) bool { return !r.Status(now).Scheduled() })
	others := job.listOtherCorrections(s, own)
	hasActive := false
	for _, r := range slices.Concat(keepNewest(own, now), others) {
		status := r.Status(now)
		added := restriction{correction: r.Correction, canBeLinked: s.Book().IncidentOf(r.ID) == "" && r.With == "",
			From:      timex.Later(r.Created(), r.StartsAt),
			ChangedAt: r.Changed,
			filters:   slicesx.Filter(job.parts, func(p *part) bool { return p.IsFilteredBy(r) })}
		rollsBack := slices.ContainsFunc(job.parts, func(p *part) bool { return p.Change != "" && r.RollsBack == p.Change })
		added.IsOwn = slices.Contains(own, r) || len(added.filters) > 0 || rollsBack
		if status.Ended() {
			added.Until = status.EndsAt
			// Before the containment, a lift may only take back a mistake.
			isDecision := job.isContained && !status.EndsAt.Before(in.ContainedSince()) || effect.WithdrawsModels(&r.Correction)
			added.IsLifted = status.Lifted && isDecision
		}
		hasActive = hasActive || added.IsOwn && added.isActive()
		if added.IsLifted && job.isContained {
			job.liftedAt = timex.Later(job.liftedAt, added.Until)
		}
		var err error
		added.Correction, err = encodeCorrection(r.Correction)
		if err != nil {
			return err
		}
		job.restrictions = append(job.restrictions, added)
	}
	if hasActive {
		job.liftedAt = time.Time{}
	}
	return nil
}

// keepNewest returns as many corrections as gateways take, preferably active ones.
func keepNewest(all []*state.Record, now time.Time) []*state.Record {
	ended := slicesx.Filter(all, func(r *state.Record) bool { return r.Status(now).Ended() })
	active := slicesx.Filter(all, func(r *state.Record) bool { return !r.Status(now).Ended() })
	sorted := slices.Concat(ended, active)
	return sorted[max(0, len(sorted)-maxOwnCorrections):]
}

// isFilterOf reports whether the correction is a filter for a part's prompt.
func (r *restriction) isFilterOf(p *part) bool { return slices.Contains(r.filters, p) }

func encodeCorrection(c correction.Correction) ([]byte, error) {
	c = c.Ordered()
	c.Needs = nil
	return json.Marshal(&c)
}
