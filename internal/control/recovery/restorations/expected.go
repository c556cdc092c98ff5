package restorations

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
	"andon/recovery/stage"
)

// maxCounts limits how often one forecast makes each gateway go through its records.
const maxCounts = 128

// fewKeys is the largest number of API keys that can explain why a stage gets no traffic.
const fewKeys = 50

// minUsersPerKey is how many users an API key must have on average before stages by their IDs are suggested.
const minUsersPerKey = 5

var validSeed = regexp.MustCompile(`^[0-9A-Za-z_-]{1,64}$`)

// seedFor returns the seed that draws the callers of a restoration. A preview gets the seed of the restoration that
// follows it, so that both are about the same callers.
func (c *Service) seedFor(id string) string {
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(c.seedSalt+id)))
}

// forecast is the traffic that one stage can expect.
type forecast struct {
	api.AffectedTraffic
	callers int64  // API keys that send the requests
	warning string // "" if the stage can expect the requests that it needs
	idle    string // the warning without its subject, if the stage may get no traffic at all

	sharesKeys bool // It gets too few requests, because the affected users share a few API keys.
}

// stageSample is what the gateways' records show about one stage.
type stageSample struct {
	requests          int64         // from the callers whom the stage adds
	addedKeys         int64         // that sent those requests
	period            time.Duration // in which they were recorded
	users, keys, orgs int64         // callers whom the corrections affect
}

// forecastStages estimates the traffic of each stage of a restoration. The gateways replay their recorded requests
// against each correction, first with no stage open and then with one more at a time. It returns nil if their
// records are incomplete. orgs are those that can get a stage of their own. The caller holds no lock.
func (c *Service) forecastStages(ctx context.Context, r *recovery.Record, steps []stage.Stage) (all []forecast, orgs []string) {
	var variants []correction.Correction
	for _, cor := range c.correct.WithoutStages(r.Corrections) {
		if cor.Kind == correction.Capability || cor.Kind == correction.Rate {
			// A stage counts every request in scope, but a preview names only the callers whose requests change.
			cor.Kind, cor.Params = correction.Access, correction.Params{Mode: "block"}
		}
		variants = append(variants, cor)
		for i := range steps {
			clause := steps[i].Clause(cor.ID, r.Seed)
			clause.Stage = fmt.Sprint("stage-", i+1)
			clause.Cap = nil
			clause.Proven = true
			cor.Returned = append(slices.Clip(cor.Returned), clause)
			variants = append(variants, cor)
		}
	}
	if len(variants) == 0 || len(variants) > maxCounts {
		return nil, nil
	}
	previews, samples := c.correct.CountRecorded(ctx, variants), make([]stageSample, len(steps))
	byOrg := map[string]int64{}
	for first := 0; first < len(previews); first += len(steps) + 1 {
		whole := &previews[first]
		for _, org := range whole.ByOrg {
			if org.Name != "" && org.Name != order.EvalOrg {
				byOrg[org.Name] = max(byOrg[org.Name], org.Requests)
			}
		}
		for i := range samples {
			before, after, s := &previews[first+i], &previews[first+i+1], &samples[i]
			if correct.LacksRecords(before) || correct.LacksRecords(after) {
				return nil, nil
			}
			// A request counts once even if several corrections apply to it, so the largest count is taken.
			s.requests = max(s.requests, *before.Reached-*after.Reached)
			s.addedKeys = max(s.addedKeys, *before.Keys-*after.Keys, min(1, s.requests, *before.Keys))
			s.users, s.keys, s.orgs = max(s.users, *whole.Users), max(s.keys, *whole.Keys), max(s.orgs, *whole.Orgs)
			s.period = max(time.Second, c.Cfg.Now().Sub(whole.Coverage.Since))
		}
	}
	for i := range steps {
		if i > 0 && repeatsUsers(&steps[i], &steps[i-1]) { // It adds nobody, and gets the requests of the stage before.
			samples[i] = samples[i-1]
		}
		all = append(all, forecastStage(steps, i, samples[i]))
	}
	if len(steps) == 0 {
		return all, nil
	}
	needed := float64(steps[0].Needs()) * samples[0].period.Seconds() / time.Duration(steps[0].Soak).Seconds()
	return all, sortOrgsForStages(byOrg, needed)
}

// sortOrgsForStages returns the organizations that have the requests needed to pass a stage, the least active first.
// The others belong in the last stage. They are named only as far as it takes to have two stages.
func sortOrgsForStages(requests map[string]int64, needed float64) []string {
	sorted := slices.SortedFunc(maps.Keys(requests), func(a, b string) int { return cmp.Or(cmp.Compare(requests[a], requests[b]), cmp.Compare(a, b)) })
	quiet := slices.IndexFunc(sorted, func(org string) bool { return float64(requests[org]) >= needed })
	switch {
	case quiet <= 0:
		return sorted
	case quiet == len(sorted)-1:
		return []string{sorted[quiet], sorted[quiet-1]}
	}
	return sorted[quiet:]
}

// repeatsUsers reports whether two stages return the same users by name, and nobody else.
func repeatsUsers(x, before *stage.Stage) bool {
	return x.Named != nil && x.Named.Only && before.Named != nil && slices.Equal(x.Named.Users, before.Named.Users)
}

// forecastStage scales a sample to the soak time of steps[i].
func forecastStage(steps []stage.Stage, i int, s stageSample) forecast {
	x := &steps[i]
	soak := time.Duration(x.Soak).Seconds()
	estimate := float64(s.requests) * soak / s.period.Seconds()
	if k := x.Cap; k != nil && k.Metric == "requests" && (k.Per == "" || k.Per == "global") {
		estimate = min(estimate, float64(k.Limit)*max(1, soak/time.Duration(k.Window).Seconds()))
	}
	expected := int64(math.Round(estimate))
	says := fmt.Sprintf("Stage %d of the restoration can expect about %s in %s, and needs %d to pass.", i+1, words.Plural(expected, "request"), x.Soak, x.Needs())
	f := forecast{Stage: i + 1, Requests: &expected, Says: says, callers: s.addedKeys}

	// Records have only pseudonyms of users, so a draw by user has the right size but other members.
	added := *x.Share
	if i > 0 && steps[i-1].Scope().All && *steps[i-1].Share < added {
		added -= *steps[i-1].Share
	}
	drawsUsers := correction.DrawsUsers(x.By) && s.users > 0 && added < 1
	f.sharesKeys = x.By == correction.ByUser && x.Named == nil && *x.Share < 1 && s.requests == 0 && s.users >= minUsersPerKey*max(s.keys, 1)
	mayDrawNobody := drawsUsers && math.Pow(1-added, float64(max(s.users, s.keys, s.orgs))) >= 0.1
	if x.Named != nil && s.requests > 0 {
		mayDrawNobody = false
	}
	switch {
	case s.requests == 0 && x.Named != nil && x.Named.Only:
		f.idle = "may have to wait, because " + (&stage.Stages{Steps: steps}).DescribeAdded(i) + " sent no recent requests."
	case s.requests == 0 && !drawsUsers && s.keys > 0 && s.keys <= fewKeys && x.Scope().All:
		f.idle = "would get no traffic, because the corrections affect only " + words.Plural(s.keys, "API key") + "."
	case s.requests == 0 && !drawsUsers:
		f.idle = "would get no traffic, because the callers who would get access back sent no recent requests."
		if s.keys > 0 {
			f.idle += " The corrections affect " + words.Plural(s.keys, "API key") + "."
		}
	case s.requests == 0, mayDrawNobody:
		f.idle = fmt.Sprintf("may get no traffic, because the corrections affect only %s and %s.", words.Plural(s.users, "user"), words.Plural(s.keys, "API key"))
		if s.users > s.keys && x.By != correction.ByClaimedUser {
			f.idle += ` Users named only in requests get access back together with their API key, unless the stages are drawn by claimed_user.`
		}
	case expected < x.Needs():
		f.warning = says
	}
	if f.idle != "" {
		f.warning = fmt.Sprintf("Stage %d %s", i+1, f.idle)
	}
	return f
}

// addForecast adds the expected traffic to the preview of a restoration. The caller holds no lock.
func (c *Service) addForecast(ctx context.Context, v *api.Restoration, r *recovery.Record) {
	v.Traffic = c.correct.AffectedTraffic(ctx, r.Corrections)
	all, orgs := c.forecastStages(ctx, r, r.Stages.Steps)
	v.Orgs = orgs
	idle := map[string][]string{}
	for _, f := range all {
		idle[f.idle] = append(idle[f.idle], strconv.Itoa(f.Stage))
	}
	for i, f := range all {
		v.Steps[i].Expected, v.Steps[i].NoTraffic = f.Requests, f.idle != "" && v.Steps[i].Needs() > 0
		v.Steps[i].ExpectedCallers = &f.callers
		v.SuitsClaimedUsers = v.SuitsClaimedUsers || f.sharesKeys
		if same := idle[f.idle]; f.idle != "" && len(same) > 1 {
			f.warning = "Stages " + words.And(same) + " " + f.idle
		}
		if f.warning != "" {
			v.Warnings = slicesx.AppendUnique(v.Warnings, f.warning)
		}
	}
}

// AddStageTraffic adds to a request to start or resume a restoration what traffic its remaining stages can expect, what
// they cannot see, and when dependent systems return. The caller holds no lock.
func (c *Service) AddStageTraffic(ctx context.Context, op *state.Operator, request *state.PendingAct, v *api.PendingAct) {
	a, err := api.Read[agreement](request.What)
	r := core.Read(c.Core, func(s *state.State) *recovery.Record {
		return s.Restorations.Get(a.ID)
	})
	if err != nil || r == nil {
		return
	}
	kept := core.Read(c.Core, func(s *state.State) []api.KeptStop { return c.viewKept(s, op, r) })
	if a.Stages == nil { // It is an advance or an override.
		c.View(func(s *state.State) { v.Warnings = append(v.Warnings, c.warnOfKnownFaults(s, op, r, kept)...) })
		return
	}
	if len(v.Changes) > 0 && v.Changes[0].What != api.ChangeNone {
		v.Changes = append(describeKeptChanges(kept), v.Changes...)
	}
	asked := *r
	asked.Stages = *a.Stages
	asked.Proven = min(r.Proven, len(a.Stages.Steps)) // More stages may have passed since the request.
	c.View(func(s *state.State) {
		v.Warnings = append(v.Warnings, c.warnOfCoverage(s, op, &asked, kept)...)
		for _, system := range listDependentReturns(s, &asked) {
			v.Changes = append(v.Changes, api.ActChange{What: api.ChangeChanges, Subject: system.Name,
				Now: "a dependent system with criticality " + system.Criticality, Then: system.Says})
		}
	})
	all, _ := c.forecastStages(ctx, r, a.Stages.Steps)
	for _, f := range all {
		if f.Stage <= r.Proven {
			continue
		}
		if v.Traffic = append(v.Traffic, f.AffectedTraffic); f.warning != "" {
			v.Warnings = append(v.Warnings, api.Warning{Code: "stage_traffic", Detail: f.warning})
		}
	}
}
