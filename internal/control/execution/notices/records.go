package notices

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// Gateways are asked again whom a correction affects, less and less often: calls that it cut are
// recorded later, and other orgs begin to call.
const (
	askAgainAfter = 5 * time.Second
	askAtLeast    = 5 * time.Minute
)

// records has the organizations that the active corrections affect.
type records struct {
	mu      sync.Mutex
	of      map[string]*record            // by correction
	ended   map[string]map[string]float64 // Orgs.Shares of the corrections that have ended, for reviews
	version int                           // rises when an audience may have changed
}

type record struct {
	cor     correction.Correction
	changed time.Time
	orgs    *preview.Orgs // nil: the gateways have not been asked yet
	next    time.Time
	pause   time.Duration

	answeredAt time.Time // when orgs was read
	askedAbout time.Time // the value of changed when orgs was read
	unasked    []string  // the gateways that were disconnected when orgs was read
	hasFailed  bool      // the last question failed, so the next one waits for its turn
}

// inform tells a restriction whom it affects, if that is known.
func (all *records) inform(r *thread.Restriction) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if x := all.of[r.ID]; x != nil && x.orgs != nil {
		orgs, everyone := x.orgs, x.orgs.Unsure || !x.orgs.Complete && !r.Partial()
		r.Seen = func(org string) bool { return orgs.Has(org) || everyone && orgs.MayUse(org) }
		r.Hit = func(org string) bool { return orgs.Hit[org] }
		r.Uses = orgs.Uses
	}
}

// want has the gateways asked about a restriction for as long as it is in force.
func (all *records) want(r *thread.Restriction) *record {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.of == nil {
		all.of, all.ended = map[string]*record{}, map[string]map[string]float64{}
	}
	x := all.of[r.ID]
	if x == nil {
		x = &record{}
		all.of[r.ID] = x
	}
	if !x.changed.Equal(r.Changed) {
		x.cor, x.changed, x.next, x.pause = r.Correction, r.Changed, time.Time{}, askAgainAfter
	}
	return x
}

func (all *records) current() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.version
}

// runRecords asks the gateways about one correction at a time, so that no message to staff waits for it.
func (c *Service) runRecords(ctx context.Context) {
	if c.outbox == nil {
		return
	}
	core.Every(ctx, 4*pace, func(ctx context.Context) {
		var due []*record
		disconnected := c.registry.ListDisconnected()
		hasReturned := func(gateway string) bool { return !slices.Contains(disconnected, gateway) }
		c.records.mu.Lock()
		for id, x := range c.records.of {
			c.View(func(s *state.State) {
				if s.Correction(id).EndRecorded() {
					if delete(c.records.of, id); x.orgs != nil {
						c.records.ended[id] = x.orgs.Shares
						state.LimitEnded(s, c.records.ended)
					}
				} else if time.Now().After(x.next) || !x.hasFailed && slices.ContainsFunc(x.unasked, hasReturned) {
					due = append(due, x)
				}
			})
		}
		c.records.mu.Unlock()
		for _, x := range due {
			c.complain("cannot ask the gateways which customers a correction affects", c.ask(ctx, x))
		}
	})
}

func (c *Service) ask(ctx context.Context, x *record) error {
	all := &c.records
	all.mu.Lock()
	cor := x.cor
	changed := x.changed
	x.next, x.pause = time.Now().Add(x.pause), min(4*x.pause, askAtLeast)
	all.mu.Unlock()
	cor = *cor.Keeping(func(*correction.Clause) bool { return false }) // those whom a stage serves were affected, too
	cor.Mode, cor.StartsAt = "", time.Time{}
	unasked := c.registry.ListDisconnected()
	orgs, err := c.preview.AffectedOrgs(ctx, &cor)
	all.mu.Lock()
	defer all.mu.Unlock()
	x.hasFailed = cmp.Or(err, ctx.Err()) != nil
	if x.hasFailed {
		return cmp.Or(err, ctx.Err())
	}
	if x.orgs != nil {
		orgs.Keep(x.orgs, changed.Equal(x.askedAbout))
	}
	x.orgs = orgs
	x.answeredAt = time.Now()
	x.askedAbout = changed
	x.unasked = unasked
	all.version++
	return nil
}

// askNow has the gateways asked about the corrections in force of a thread, and waits for them. The
// caller holds no lock.
func (c *Service) askNow(ctx context.Context, root string, again bool) error {
	var wanted []*thread.Restriction
	c.View(func(s *state.State) {
		ids, _ := members(s, root)
		for _, id := range ids {
			if r := s.Correction(id); restricts(r, s.InExercise(root)) && !r.EndRecorded() && r.With == "" {
				wanted = append(wanted, restriction(s, r, false))
			}
		}
	})
	for _, r := range wanted {
		if c.records.inform(r); again || r.Seen == nil {
			if err := c.ask(ctx, c.records.want(r)); err != nil {
				return err
			}
		}
	}
	return nil
}

// untold returns the orgs that corrections affect and that have no contact; nil if none is known. told has the orgs
// that get notices at an address that an operator has named.
func (all *records) untold(dir *directory, corrections, told []string) *api.UntoldOrgs {
	shares := map[string]float64{}
	all.mu.Lock()
	for _, id := range corrections {
		if x := all.of[id]; x != nil && x.orgs != nil {
			for org, share := range x.orgs.Shares {
				shares[org] = max(shares[org], share)
			}
		}
	}
	all.mu.Unlock()
	dir.dropKnown(shares)
	for _, org := range told {
		delete(shares, org)
	}
	if len(shares) == 0 {
		return nil
	}
	names := slices.SortedFunc(maps.Keys(shares), func(a, b string) int { return cmp.Or(cmp.Compare(shares[b], shares[a]), cmp.Compare(a, b)) })
	v := &api.UntoldOrgs{Count: len(names), Names: names[:min(len(names), 20)]}
	for _, name := range names {
		v.Share = min(1, v.Share+shares[name])
	}
	return v
}

// describeAudienceGap says why a notice about some corrections may leave out affected customers, or returns "" if no
// reason is known. The caller holds no lock.
func (c *Service) describeAudienceGap(kind, audience string, corrections []string) string {
	if audience != notice.Customers || kind == notice.Last || len(corrections) == 0 { // The last notice goes to those who were told.
		return ""
	}
	disconnected := c.registry.ListDisconnected()
	var gaps []api.MissingRecord
	c.records.mu.Lock()
	for _, id := range corrections {
		if x := c.records.of[id]; x != nil && x.orgs != nil {
			disconnected = slicesx.AppendUnique(disconnected, x.unasked...)
			gaps = append(gaps, x.orgs.Gaps...)
		}
	}
	c.records.mu.Unlock()
	var others []string
	for _, gap := range registry.MergeGaps(gaps) {
		if !slices.Contains(disconnected, gap.Gateway) {
			others = append(others, gap.Gateway)
		}
	}
	var causes []string
	advice := "Send their customers a notice by name."
	if len(disconnected) > 0 {
		causes = append(causes, "cannot see the requests at disconnected gateways ("+words.Few(disconnected, 3)+")")
		advice = "Reconnect those gateways, or send their customers a notice by name."
	}
	if len(others) > 0 {
		causes = append(causes, "lacks some requests of gateways that have left or could not report them ("+words.Few(others, 3)+")")
	}
	if len(causes) == 0 {
		return ""
	}
	return "Affected customers may be missing, because Andon " + words.And(causes) + ". " + advice
}

// NoContact returns the orgs without a contact that corrections name, or whose calls
// gateways have reported as affected since the control plane started. The caller holds no lock.
func (c *Service) NoContact(corrections []*correction.Correction) []string {
	if c.outbox == nil {
		return nil
	}
	dir, err := c.directory()
	if err != nil {
		return nil // who has a contact is not known
	}
	affected := map[string]float64{}
	c.records.mu.Lock()
	for _, cor := range corrections {
		if maps.Copy(affected, c.records.ended[cor.ID]); c.records.of[cor.ID] != nil && c.records.of[cor.ID].orgs != nil {
			maps.Copy(affected, c.records.of[cor.ID].orgs.Shares)
		}
		if cor.Mode != correction.Shadow && cor.Action() != correction.ActionAllowOnly {
			for _, org := range cor.Scope.Orgs {
				affected[org] = 0
			}
		}
	}
	c.records.mu.Unlock()
	dir.dropKnown(affected)
	return slices.Sorted(maps.Keys(affected))
}

// dropKnown deletes the orgs that have a contact, or need none.
func (dir *directory) dropKnown(shares map[string]float64) {
	delete(shares, order.EvalOrg) // its calls are Andon's own
	for _, orgs := range dir.orgs {
		for _, org := range orgs {
			delete(shares, org)
		}
	}
}
