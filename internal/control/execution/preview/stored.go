package preview

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/record"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/clickhouse"
	"andon/order"
)

// A preview describes today's traffic. Over all the days that ClickHouse keeps, a model that carries most traffic since
// yesterday would have a tiny share, and its stop would escape the rules for approvals.
const (
	storedPeriod = 24 * time.Hour // unless gateways keep their records for longer
	minStored    = 1 << 13        // as many records as a quiet gateway keeps beyond that period

	maxGrouped  = 1 << 20 // records that ClickHouse groups for one preview
	maxReplayed = 1 << 16 // records that are read one by one
)

// storedPart is ClickHouse's part of some previews. With the zero value, gateways answer for all their records.
type storedPart struct {
	split       *registry.Split    // nil unless ClickHouse has answered
	previews    []*order.Preview   // one for each correction
	isShortened bool               // The period had too many records.
	gap         *api.MissingRecord // why ClickHouse has not answered, although it is configured
}

// errNoPseudonyms is why ClickHouse's records cannot show whom a correction affects.
var errNoPseudonyms = errors.New("the control plane does not have the gateways' gateway.pseudonym_key, so it cannot find users or addresses in ClickHouse")

// readStored previews corrections on the recent records in ClickHouse. All get the same period, so that their figures
// can be compared. The caller holds no lock.
func (c *Service) readStored(ctx context.Context, all ...correction.Correction) storedPart {
	if !c.store.IsOn() || len(all) == 0 {
		return storedPart{}
	}
	period := max(storedPeriod, c.Cfg.Now().Sub(c.registry.FindKeptPeriod().Since))
	return c.readStoredRange(ctx, all, warehouse.PreviewRange{Since: c.Cfg.Now().Add(-period), MinRecords: minStored}, false)
}

// readStoredRange is readStored for any range. allOrgs is as in order.PreviewsAsk.
func (c *Service) readStoredRange(ctx context.Context, all []correction.Correction, within warehouse.PreviewRange, allOrgs bool) storedPart {
	if !c.store.IsOn() {
		return storedPart{}
	}
	// Gateways parse the same text. It also shares no memory with the caller, who may not wait for the result.
	texts := make([][]byte, len(all))
	for i := range all {
		var err error
		texts[i], err = c.encodeQuestion(&all[i])
		if err != nil {
			return storedPart{} // Asking the gateways fails with the same error.
		}
	}
	part, err := askStore(ctx, c, func(ctx context.Context, w *warehouse.Warehouse) (storedPart, error) {
		lists, findListError := c.lists.OpenAll()
		question, err := c.newStoredQuestion(texts, lists)
		if err != nil {
			return storedPart{}, err
		}
		question.Beside.AllOrgs = allOrgs
		part, err := c.previewStored(ctx, w, question, within)
		return part, cmp.Or(err, findListError())
	})
	if err != nil {
		return storedPart{gap: new(registry.NewStoreGap(err))}
	}
	return part
}

// previewStored answers a question from ClickHouse.
func (c *Service) previewStored(ctx context.Context, w *warehouse.Warehouse, question *record.PreviewQuestion, within warehouse.PreviewRange) (part storedPart, err error) {
	shared := core.Read(c.Core, func(*state.State) core.Pseudonyms { return c.registry.Pseudonyms() })
	question.Pseudonyms = record.PseudonymsOf(nil) // It matches no user.
	if shared != nil {
		question.Pseudonyms = record.PseudonymsOf(shared.Key())
	}
	preview, err := record.NewRowPreview(question)
	if err != nil {
		return part, err
	}
	if shared == nil && preview.NeedsPseudonyms() {
		return part, errNoPseudonyms
	}
	part.split = c.registry.SplitRecords()
	if preview.NeedsPseudonyms() {
		c.registry.ExcludeOtherKeys(part.split)
	}
	if preview.NeedsUserNames() {
		c.registry.MoveCutoffsToStarts(part.split)
	}
	within.Cutoffs = part.split.Cutoffs
	within.MaxRecords = c.pace.limitRecords(maxGrouped)
	within.MaxRows = c.pace.limitRecords(maxReplayed)
	part.isShortened, err = w.FillPreview(ctx, preview, within)
	if err == nil {
		part.previews = preview.Finish()
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) || clickhouse.KindOf(err) == clickhouse.KindLimit {
		c.pace.noteSlow()
	}
	return part, err
}

// newStoredQuestion gives corrections what a gateway knows when it previews them, except the pseudonyms.
func (c *Service) newStoredQuestion(texts [][]byte, lists correction.Lists) (*record.PreviewQuestion, error) {
	now := c.Cfg.Now()
	q := &record.PreviewQuestion{Lists: lists, Now: correction.At(now), Tariff: c.fleet.NewTariffFinder()}
	for _, text := range texts {
		cor, err := correction.Parse(text)
		if err != nil {
			return nil, err
		}
		q.Corrections = append(q.Corrections, cor)
	}
	q.Beside.Models = c.registry.Catalog()
	q.Beside.Unpriced = func(model, derivative string) bool {
		return q.Beside.Models[model] != nil && q.Tariff(model, derivative, "").Price == nil
	}
	var inForce []correction.Correction
	c.View(func(s *state.State) {
		q.Beside.HooksPrecheck = slices.ContainsFunc(c.fleet.ListHookChannels(), func(hook effect.Channel) bool { return hook.Precheck })
		for _, r := range s.Unended {
			if r.Status(now).EnforcedOrSuspended() {
				inForce = append(inForce, r.Correction)
			}
		}
	})
	for i := range inForce {
		inForce[i] = inForce[i].Ordered()
	}
	var err error
	q.Beside.Policy, err = correction.CompileWith(inForce, q.Lists)
	return q, err
}

// pick returns the part about one of the corrections.
func (part storedPart) pick(index int) storedPart {
	if part.split != nil {
		part.previews = part.previews[index : index+1]
	}
	return part
}

// addStored adds ClickHouse's answer to the counts. The gateways' answers must be added first.
func (m *Merged) addStored() {
	part := m.stored
	if part.gap != nil {
		m.gaps = registry.MergeGaps(append(m.gaps, *part.gap))
	}
	if part.split == nil || part.previews[0].Recorded == 0 {
		return
	}
	p := part.previews[0]
	p.Gateway = api.StoreName
	for id := range m.users { // The records have the gateways' pseudonyms.
		p.Pseudonyms = max(p.Pseudonyms, id)
	}
	m.Add(p)
	note := "These figures include the requests in ClickHouse since " + p.Since.Format("2006-01-02 15:04:05") + " UTC."
	if part.isShortened {
		note += " Earlier requests are left out to keep the preview fast."
	}
	m.Notes = append(m.Notes, note)
}
