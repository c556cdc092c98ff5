package preview

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/record/warehouse"
	"andon/order"
)

// Orgs are the organizations that a correction affects. They come from the table of who used what, and from the
// records of gateways and ClickHouse, which alone have the details of requests.
type Orgs struct {
	Shares map[string]float64  // of every affected one: its affected requests as a part of all requests, or 0 if unknown
	Hit    map[string]bool     // those with a recorded request that the correction has refused, ended or changed
	Gaps   []api.MissingRecord // why some may be missing

	Complete bool // Shares can be relied on, apart from Gaps. Otherwise, anyone for whom MayUse is true may be affected.
	Unsure   bool // only Hit can tell whom it affects, and there are more callers than a gateway lists

	scopeModels []string
	used        map[string][]string // the table's users of the scope's models, each with the names that it used
	knowsUsers  bool                // The table was read, and is not empty.
}

// Has reports whether an organization is known to be affected.
func (o *Orgs) Has(org string) bool {
	_, found := o.Shares[org]
	return found
}

// MayUse reports false if the table shows that an organization has not used the models of the correction.
func (o *Orgs) MayUse(org string) bool {
	_, found := o.used[org]
	return found || !o.knowsUsers
}

// Uses reports whether an affected organization has sent requests to one model of the correction's scope.
func (o *Orgs) Uses(org, model string) bool {
	return o.Has(org) && (slices.Equal(o.scopeModels, []string{model}) || slices.Contains(o.used[org], model))
}

// Keep adds what an earlier answer about the same correction knew, because gateways delete records and leave.
// isSameScope is false if the correction has changed since.
func (o *Orgs) Keep(earlier *Orgs, isSameScope bool) {
	maps.Copy(o.Hit, earlier.Hit)
	hasLostSight := earlier.Complete && !o.Complete
	for org, share := range earlier.Shares {
		if !o.Has(org) && (earlier.Hit[org] || hasLostSight || isSameScope && len(o.Gaps) > 0) {
			o.Shares[org] = share
		}
	}
	o.Complete = o.Complete || earlier.Complete // A gateway that is away for a moment widens no audience.
}

// AffectedOrgs finds the organizations that a correction affects. The caller must not hold mu.
func (c *Service) AffectedOrgs(ctx context.Context, cor *correction.Correction) (*Orgs, error) {
	since := cmp.Or(cor.AppliedAt, c.Cfg.Now()).Add(-audiencePeriod)
	stored := c.readStoredRange(ctx, []correction.Correction{*cor}, warehouse.PreviewRange{Since: since}, true)
	m, err := c.countWith(ctx, cor, c.askForAllOrgs, stored)
	if err != nil {
		return nil, err
	}
	o := &Orgs{Shares: map[string]float64{}, Hit: map[string]bool{}, scopeModels: cor.WidenScope().Models}
	o.addCounts(&m)
	if stored.isShortened { // The gateways' own records may reach further back.
		recent, err := c.countWith(ctx, cor, c.askForAllOrgs, storedPart{})
		if err != nil {
			return nil, err
		}
		o.addCounts(&recent)
	}
	if err := c.addHit(ctx, o, cor, &m); err != nil {
		return nil, err
	}
	o.Complete = m.live > 0 && !m.unrecorded && !slices.ContainsFunc(o.Gaps, isUnanswered)
	c.addUsers(ctx, o, cor, since)
	delete(o.Shares, "")
	o.Gaps = registry.MergeGaps(o.Gaps)
	return o, nil
}

// addCounts adds the organizations of a preview, and its gaps. An outage of ClickHouse widens no audience.
func (o *Orgs) addCounts(m *Merged) {
	for name, r := range m.orgs {
		o.Shares[name] = cmp.Or(o.Shares[name], Part(r.Requests, m.Recorded))
	}
	o.Gaps = slices.DeleteFunc(append(o.Gaps, m.gaps...), isOnlyInStore)
}

// isUnanswered reports whether a gap is that of a connected gateway.
func isUnanswered(gap api.MissingRecord) bool {
	return !gap.Kind.IsLoss() && gap.Kind != api.GapDisconnected
}

// askForAllOrgs is the asker that gets the names of all affected organizations, or a gap.
func (c *Service) askForAllOrgs(ctx context.Context, question []byte, split *registry.Split) (registry.Answers[order.Preview], error) {
	together, err := c.askTogether(ctx, [][]byte{question}, order.PreviewsAsk{Brief: true, AllOrgs: true}, split)
	answers := pickPreviews(together, 0)
	for i, p := range answers.All {
		counted, _ := p.Orgs.Count()
		if len(p.ByOrg) == order.MaxReach && counted > order.MaxReach || len(p.ByOrg) >= order.MaxNamedOrgs {
			answers.Gaps = append(answers.Gaps, api.MissingRecord{Gateway: answers.From[i], Kind: api.GapOther, Why: "the gateway names only the most affected organizations"})
		}
	}
	return answers, err
}

// hitTime bounds the wait for gateways that do not answer about requests.
const hitTime = 2 * time.Second

// addHit adds the orgs whose calls a correction has really affected. A preview misses those for which that
// depends on what is not recorded, such as texts and sessions.
func (c *Service) addHit(ctx context.Context, o *Orgs, cor *correction.Correction, m *Merged) error {
	ask := registry.Question{Subject: order.SubjectRequests, Body: order.RequestsAsk{Correction: cor.ID, Limit: 1}, Within: hitTime}
	answers, err := registry.Ask(ctx, c.registry, ask, func(_ string, a *order.Requests) registry.Extent { return registry.Extent{Why: a.Why} })
	o.addCallers(m, answers.All...)
	if m.Undecided > 0 {
		o.Gaps = append(o.Gaps, answers.Gaps...)
	}
	if m.stored.split != nil {
		c.addStoredHit(ctx, o, cor, m)
	}
	return err
}

// addStoredHit is addHit for the records in ClickHouse.
func (c *Service) addStoredHit(ctx context.Context, o *Orgs, cor *correction.Correction, m *Merged) {
	const clockSkew = time.Minute
	question := &order.RequestsAsk{Correction: cor.ID, Limit: 1, Since: cmp.Or(cor.AppliedAt, c.Cfg.Now()).Add(-clockSkew)}
	answer, err := askStore(ctx, c, func(ctx context.Context, w *warehouse.Warehouse) (*order.Requests, error) {
		return w.NewReader(warehouse.View{}).Search(ctx, question)
	})
	if err == nil {
		o.addCallers(m, answer)
	}
	if m.Undecided > 0 && (err != nil || answer.Unread) { // Then the records of departed gateways are missing after all.
		period := c.registry.FindKeptPeriod()
		c.View(func(s *state.State) {
			o.Gaps = append(o.Gaps, c.registry.ListLosses(s, registry.RequestRecords, period)...)
		})
	}
}

// addCallers adds the organizations in answers about the requests that a correction has affected. A later call may
// repeat the same requests.
func (o *Orgs) addCallers(m *Merged, answers ...*order.Requests) {
	calls := map[string]int64{}
	for _, a := range answers {
		o.Unsure = o.Unsure || m.Undecided > 0 && a.Distinct > int64(len(a.Callers))
		for _, caller := range a.Callers {
			calls[caller.Org] += caller.Requests
		}
	}
	delete(calls, "")
	for org, n := range calls {
		o.Hit[org] = true
		o.Shares[org] = max(o.Shares[org], min(1, Part(n, m.Recorded)))
	}
}
