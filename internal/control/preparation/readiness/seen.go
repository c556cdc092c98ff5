package readiness

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/lib/timex"
	"andon/order"
	"andon/plan"
)

// Observe returns all that a check of the plan needs. The caller must not hold a lock.
func (c *Service) Observe(ctx context.Context) plan.Observed { return c.observed(ctx, true) }

// observed returns the current state for a check of the plan. With traffic, it also asks
// the gateways for what they have recorded. The caller must not hold a lock.
func (c *Service) observed(ctx context.Context, traffic bool) plan.Observed {
	o := plan.Observed{Gateways: []plan.Gateway{}, Models: []plan.Served{}, Speeds: []plan.Speed{}, Accounts: []plan.Account{}}
	if traffic {
		o.Traffic, o.TrafficGap = c.traffic(ctx)
	}
	configured := core.Read(c.Core, func(*state.State) []api.Model {
		return c.Cfg.Models
	})
	names := c.registry.ModelNames()
	o.Bases = map[string]string{}
	for name, m := range names.Models {
		for _, called := range slices.Concat([]string{name}, m.Aliases, slices.Collect(maps.Keys(m.Versions))) {
			o.Bases[called] = names.FindBase(called)
		}
		o.Models = append(o.Models, plan.Served{Name: name, Version: m.Version, Fallback: m.Fallback, Upstream: m.Upstream,
			Configured: slices.ContainsFunc(configured, func(i api.Model) bool { return i.Name == name })})
	}
	slices.SortFunc(o.Models, func(a, b plan.Served) int { return strings.Compare(a.Name, b.Name) })
	o.ReviewDue = c.reviewDue()
	o.Setup = c.observeSetup()
	o.Orgs = c.observeOrgs()
	for _, id := range c.KeyIndex().ListValues(state.KeyID) {
		o.LastKey = max(o.LastKey, state.Number(id, "k-"))
	}
	return core.Read(c.Core, func(s *state.State) plan.Observed {
		now := c.Cfg.Now()
		if last := s.Plan.Last(); last != nil {
			o.PlanDigest = last.Digest
		}
		o.At = c.RecordTime(s)
		o.Verified = s.Notices.VerifiedAt()
		o.Received = map[string]time.Time{}
		for contact := range o.Verified {
			if at := s.Notices.ReceivedAt(contact); !at.IsZero() {
				o.Received[contact] = at
			}
		}
		o.FallbackDrills, o.Surfaces = s.Drills.FallbackDrills(), c.fleet.Probes().Surfaces(s)
		o.SurfaceUse = c.fleet.ObserveSurfaces(s)
		sources := c.fleet.UsageSources().FindSources()
		for i := range o.Models {
			o.Models[i].UsageSources = strings.Join(sources[o.Models[i].Name], ", ")
		}
		o.Watchers = c.observeWatchers(s, now)
		o.Bypasses = observeBypasses(s)
		o.Waivers = activeWaivers(s, o.At)
		for _, name := range slices.Sorted(maps.Keys(c.registry.Points)) {
			p := c.registry.Points[name]
			g := plan.Gateway{Name: name, State: p.State(now, s.Revision), Revision: p.Revision,
				IsUnheard: !p.HasDescription(), Models: slices.Clone(p.Models), Detectors: slices.Clone(p.Detectors), Versions: maps.Clone(p.Versions)}
			g.IsEphemeral = s.Join.Credentials[name].Ephemeral()
			g.AnswersHooks = slices.ContainsFunc(p.Endpoints, order.Endpoint.IsHook)
			if can := c.fleet.Abilities(s, p); can.MayHaveGaps() {
				g.Limits = can.DescribeSetupLimits()
				g.FindGap = func(cor *correction.Correction) string {
					gap := can.FindGap(cor)
					if cor.Kind == correction.Stop && !gap.LetsThrough { // A stop contains a threat even without its fallback.
						return ""
					}
					return gap.Text
				}
			}
			o.Gateways = append(o.Gateways, g)
		}
		for _, class := range slices.Sorted(maps.Keys(s.Effects)) {
			if v := fleet.ViewMeasured(s.Effects[class]); v != nil && strings.Contains(class, ".") {
				o.Speeds = append(o.Speeds, plan.Speed{Class: class, P50: v.P50, P99: v.P99, Count: v.Count, At: v.At})
			}
		}
		for _, v := range fleet.DrilledClasses(s) {
			if s.Effects[v.Class] == nil {
				o.Speeds = append(o.Speeds, plan.Speed{Class: v.Class, P50: v.P50, P99: v.P99, Count: v.Count, At: v.At})
			}
		}
		slices.SortFunc(o.Speeds, func(a, b plan.Speed) int { return strings.Compare(a.Class, b.Class) })
		o.Drills = drills(s)
		o.Held = s.Drills.Held()
		for _, id := range s.OperatorList {
			if op := s.Operators[id]; op.Active() {
				o.Accounts = append(o.Accounts, plan.Account{Name: op.Name, Roles: op.Roles.List()})
			}
		}
		return o
	})
}

// observeSetup returns what the installation has prepared apart from its plan. The caller must not hold a lock.
func (c *Service) observeSetup() *plan.Setup {
	setup := &plan.Setup{Paging: c.ObservePaging(), EmergencyKeys: len(c.Cfg.Emergency)}
	if c.Cfg.LastBackup != nil {
		setup.LastBackup = c.Cfg.LastBackup()
	}
	held := core.Read(c.Core, func(s *state.State) []plan.DrillHeld { return s.Drills.Held() })
	for _, drill := range held {
		if drill.What == plan.DrillRestore && drill.Passed { // Unlike the data folder, the ledger outlasts a failover.
			setup.LastBackup = timex.Later(setup.LastBackup, drill.At)
		}
	}
	return setup
}

// observeOrgs returns the orgs with valid keys or a token issuer, each with the highest criticality of its keys.
// The caller must not hold a lock.
func (c *Service) observeOrgs() []plan.OrgSeen {
	now := c.Cfg.Now()
	byName := map[string]*plan.OrgSeen{}
	for k := range c.KeyIndex().All() {
		if !k.IsValid(now) {
			continue
		}
		o := byName[k.Org]
		if o == nil {
			o = &plan.OrgSeen{Name: k.Org}
			byName[k.Org] = o
		}
		o.Keys++
		for _, a := range k.Attributes {
			if v, ok := strings.CutPrefix(a, "criticality="); ok && slices.Index(plan.Criticalities, v) > slices.Index(plan.Criticalities, o.Criticality) {
				o.Criticality = v
			}
		}
	}
	for _, org := range core.Read(c.Core, (*state.State).ListIssuers).ListOrgs() {
		if byName[org] == nil && org != order.AnyOrg {
			byName[org] = &plan.OrgSeen{Name: org}
		}
	}
	out := []plan.OrgSeen{}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		c.View(func(s *state.State) { byName[name].AcceptedTerms = s.Plan.Accepted[name].Version })
		out = append(out, *byName[name])
	}
	return out
}

// drills returns when each playbook was last completed in an exercise.
func drills(s *state.State) []plan.Drill {
	last := s.Playbook.Drilled
	out := []plan.Drill{}
	for _, name := range slices.Sorted(maps.Keys(last)) {
		out = append(out, plan.Drill{Playbook: name, At: last[name]})
	}
	return out
}

// trafficTime bounds how long gateways may take to answer.
const trafficTime = 3 * time.Second

// noOrg is an org that does not exist. With it as an exception, a preview counts the
// requests without a known org.
const noOrg = "readiness.invalid"

// peaksSeen is what a check reads of an order.Preview. The rest, which says who is reached, is most of it.
type peaksSeen struct {
	Recorded int64         `json:"recorded"`
	Since    time.Time     `json:"since"`
	Until    time.Time     `json:"until"`
	Peaks    []order.Peak  `json:"peaks"`
	Known    []order.Known `json:"known"`
}

// traffic asks every live gateway for the peak rate of each model, and for how many
// requests the org is unknown, by previewing a limit that is never reached. It returns nil
// if no gateway answers or has recorded traffic. gap says why the traffic is incomplete, if it is.
func (c *Service) traffic(ctx context.Context) (t *plan.Traffic, gap string) {
	limit := int64(1) << 40
	unreached := correction.Correction{Kind: correction.Rate, Scope: correction.Scope{All: true}, Except: &correction.Scope{Orgs: []string{noOrg}}, Reason: "readiness",
		Params: correction.Params{Metric: "requests", Limit: &limit, Window: correction.Window(time.Second), Per: "model"}}
	question := registry.Question{Subject: order.SubjectLive, Body: unreached, Within: trafficTime, Period: c.registry.FindKeptPeriod()}
	answers, err := registry.Ask[peaksSeen](ctx, c.registry, question, nil)
	if err != nil {
		return nil, "the control plane could not ask its gateways"
	}
	gap = recordgap.Summarize(answers.Gaps)
	t = &plan.Traffic{Peaks: []plan.Peak{}, Unknown: []plan.Unknown{}}
	peaks, unknown := map[string]int64{}, map[string]int64{}
	for _, p := range answers.All {
		if p.Recorded <= 0 {
			continue
		}
		t.Requests += p.Recorded
		if t.Since.IsZero() || p.Since.Before(t.Since) {
			t.Since = p.Since
		}
		t.Until = timex.Later(t.Until, p.Until)
		for _, x := range p.Peaks {
			peaks[x.Model] += x.Requests
		}
		for _, k := range p.Known {
			unknown[k.Dimension] += k.Unknown
		}
	}
	if t.Requests == 0 {
		return nil, gap
	}
	for _, m := range slices.Sorted(maps.Keys(peaks)) {
		t.Peaks = append(t.Peaks, plan.Peak{Model: m, Second: peaks[m]})
	}
	for _, d := range slices.Sorted(maps.Keys(unknown)) {
		t.Unknown = append(t.Unknown, plan.Unknown{Dimension: d, Share: preview.Part(unknown[d], t.Requests)})
	}
	return t, gap
}
