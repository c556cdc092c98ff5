package traffic

import (
	"context"
	"regexp"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/record"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/timex"
	"andon/order"
)

// How long ClickHouse may take.
const (
	summaryTime    = 400 * time.Millisecond // for figures that a page waits for less than a second
	periodBudget   = 5 * time.Second        // the default budget of a search whose period has a start
	storeGraceTime = 4 * time.Second        // for a search, after its budget is used up
	storePageTime  = 45 * time.Second       // for a page of an export; clients wait a minute for the first one
)

// sessionLead is how long before its first report an agent session is searched for its totals.
const sessionLead = 24 * time.Hour

// RequestID matches the ID of a request.
var RequestID = regexp.MustCompile(`^r-[0-9a-f]{8}-[0-9a-z]+$`)

// UsesClickHouse reports whether control.requests.store is set.
func (c *Service) UsesClickHouse() bool { return c.store.IsOn() }

// isSummary reports whether a question is for figures beside a page's main content, which cannot wait for long.
func isSummary(ask *order.RequestsAsk) bool { return ask.BudgetMS < defaultBudgetMS }

// splitRecords decides which records ClickHouse answers for, and returns a gap if it cannot search some of them.
func (c *Service) splitRecords(ask *order.RequestsAsk) (*registry.Split, []api.MissingRecord) {
	split := c.registry.SplitRecords()
	_, isName := c.findUser(ask.Who)
	if !isName || !c.registry.ExcludeOtherKeys(split) {
		return split, nil
	}
	const why = "the control plane lacks the key of some gateways' pseudonyms, so search by the user's pseudonym instead of the name"
	return split, []api.MissingRecord{{Gateway: api.StoreName, Kind: api.GapOther, Why: why}}
}

// findUser returns the pseudonym of the user whom the filter who means, or "", and whether who may be a user's name.
func (c *Service) findUser(who string) (pseudonym string, isName bool) {
	isKey := core.Read(c.Core, func(s *state.State) bool { return s.MayHaveKey(who) })
	folded := correction.FoldUser(strings.TrimPrefix(who, "~"))
	switch {
	case folded == "" || isKey || RequestID.MatchString(who):
		return "", false
	case correction.IsPseudonym("~" + folded):
		return "~" + folded, false
	case c.Cfg.Pseudonyms == nil:
		return "", true
	}
	return c.Cfg.Pseudonyms.Of(folded), true
}

// openStore returns a reader of ClickHouse's part of the records. It fails at once if ClickHouse is known to be down.
// hasEdit is for a question about a change, and may be nil.
func (c *Service) openStore(cutoffs order.Cutoffs, hasEdit map[order.PromptHash]bool) (*warehouse.Reader, error) {
	store, err := c.store.Warehouse()
	if err != nil {
		return nil, err
	}
	view := warehouse.View{Cutoffs: cutoffs, Tariff: c.fleet.NewTariffFinder(), HasEdit: hasEdit}
	if c.Cfg.Pseudonyms != nil {
		view.Pseudonyms = record.PseudonymsOf(c.Cfg.Pseudonyms.Key())
	}
	return store.NewReader(view), nil
}

// classifyPrompts says for each known system prompt whether it has a change, which may be nil. Only gateways know the
// other prompts of the change's API keys. They get a quarter of the remaining time, and a prompt that none has
// classified by then counts as uncertain.
func (c *Service) classifyPrompts(ctx context.Context, change *order.ChangeFilter) map[order.PromptHash]bool {
	if change == nil || change.Edit.IsEmpty() {
		return nil
	}
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/4)
		defer cancel()
	}
	hasEdit := change.ClassifyPrompts()
	_, err := c.fleet.AskAboutPrompts(ctx, &order.PromptsAsk{Classify: change}, func(_ string, answer *order.Prompts) {
		for prompt, isChanged := range answer.HasEdit {
			hasEdit[prompt] = hasEdit[prompt] || isChanged
		}
	})
	if err != nil {
		c.Log.Warn("cannot ask the gateways which system prompts have a change", "error", err)
	}
	return hasEdit
}

// searchStore searches ClickHouse within the time that a question allows.
func (c *Service) searchStore(ctx context.Context, q recordQuery, split *registry.Split) (*order.Requests, error) {
	ask := *q.ask
	if q.isPatient {
		ask.BudgetMS = periodBudget.Milliseconds()
	}
	within := time.Duration(ask.BudgetMS)*time.Millisecond + storeGraceTime
	if isSummary(&ask) {
		within = summaryTime
		ask.BudgetMS = evidenceBudgetMS
	}
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline { // The gateways need their turn, too.
		within = min(within, time.Until(deadline)/2)
		ask.BudgetMS = min(ask.BudgetMS, within.Milliseconds()*3/4)
	}
	if !q.since.IsZero() {
		ask.Since = q.since.Add(-sessionLead)
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	a, err := c.readStore(ctx, &ask, split, func(store record.Store) (*order.Requests, error) { return store.Search(ctx, &ask) })
	if err == nil && q.isBrief {
		a.Callers = nil
		a.AllCallers = nil
		a.Distinct = 0
	}
	return a, err
}

// exportFromStore returns a page of ClickHouse's part of an export.
func (c *Service) exportFromStore(ctx context.Context, ask order.RequestsAsk, split *registry.Split, at order.ExportPlace) (*order.Requests, error) {
	ctx, cancel := context.WithTimeout(ctx, storePageTime)
	defer cancel()
	ask.Limit = exportRound
	return c.readStore(ctx, &ask, split, func(store record.Store) (*order.Requests, error) { return store.ExportPage(ctx, &ask, at) })
}

// readStore completes a question, has read answer it, and applies the erasures that ClickHouse may not have finished.
func (c *Service) readStore(ctx context.Context, ask *order.RequestsAsk, split *registry.Split, read func(record.Store) (*order.Requests, error)) (*order.Requests, error) {
	store, err := c.openStore(split.Cutoffs, c.classifyPrompts(ctx, ask.Change))
	if err != nil {
		return nil, err
	}
	erased := c.mapErasures()
	user, _ := c.findUser(ask.Who)
	ask.Cutoff = erased.FindLast(ask.Org, order.ParsePseudonym(user))
	ask.FilesSince = c.findStart(recordQuery{ask: ask})
	a, err := read(store)
	if err != nil {
		return nil, err
	}
	for i := range a.Requests {
		concealErased(&a.Requests[i], erased)
	}
	for i, caller := range a.Callers {
		if erased.Covers(caller.Org, caller.User, caller.Last) {
			a.Callers[i].User = ""
		}
	}
	a.Gateway = api.StoreName
	c.setStoreExtent(a)
	return a, nil
}

// mapErasures returns when each pseudonym was last erased.
func (c *Service) mapErasures() order.ErasedUsers {
	return core.Read(c.Core, func(s *state.State) order.ErasedUsers { return s.Disclosures.MapErasures() })
}

// setStoreExtent says in an answer of ClickHouse from when it is complete, unless its search has stopped early.
func (c *Service) setStoreExtent(a *order.Requests) {
	if a.Unread {
		return
	}
	began := core.Read(c.Core, func(s *state.State) time.Time { return s.Fleet.FindFirstJoining() })
	a.Since = timex.Later(began, c.store.DeletedBefore()).UTC()
	a.Deleted = a.Since.After(began)
}

// listStoreGaps returns what an answer of ClickHouse lacks of the time since start, which may be zero.
func listStoreGaps(a *order.Requests, start time.Time) []api.MissingRecord {
	gap := api.MissingRecord{Gateway: api.StoreName, Until: a.Since}
	switch {
	case !a.Since.After(start):
		return nil
	case a.Unread:
		gap.Kind = api.GapOther
		gap.Why = "ClickHouse has older records, but could not search them within the time limit"
	case a.Deleted && !start.IsZero():
		gap.Kind = api.GapNotKept
		gap.Why = "the retention period of those request records has ended"
	default:
		return nil
	}
	return []api.MissingRecord{gap}
}

// countInStore returns ClickHouse's counts of the requests before some cutoffs.
func (c *Service) countInStore(ctx context.Context, ask *order.TrafficAsk, cutoffs order.Cutoffs) ([]order.ModelTraffic, error) {
	store, err := c.openStore(cutoffs, nil)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, summaryTime)
	defer cancel()
	return store.CountTraffic(ctx, ask)
}

// FindStored returns the record that ClickHouse has of a request, or nil. The caller holds no lock.
func (c *Service) FindStored(ctx context.Context, id string) (*order.RecordedRequest, error) {
	if !RequestID.MatchString(id) {
		return nil, nil
	}
	store, err := c.openStore(nil, nil)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, storeGraceTime)
	defer cancel()
	request, err := store.FindRequest(ctx, id)
	if request != nil {
		concealErased(request, c.mapErasures())
	}
	return request, err
}
