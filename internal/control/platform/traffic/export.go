package traffic

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/order"
)

const (
	exportRound  = 16384           // requests that are in memory at once, from all gateways together
	exportTime   = 5 * time.Second // for one page of a gateway
	maxGapHeader = 16              // More gaps might not fit through a proxy.

	progressInterval = time.Second
	maxClockLead     = time.Second // of a gateway over the control plane
)

// Export answers with all matching requests as JSON Lines. Gaps that are known at the start go into
// the header. If there are more, a last line {"missing": […]} lists them all and the connection is
// cut, so that no client takes the export for complete.
func (c *Service) Export(cl *core.Call) error {
	ask, err := c.readFilters(cl)
	if err == nil {
		err = c.recordExport(cl, &ask)
	}
	if err != nil {
		return err
	}
	ctx := cl.R.Context()
	x := c.newExport(ask)
	page, err := x.readRound(ctx)
	if err != nil {
		return err
	}
	told := x.gaps[:min(len(x.gaps), maxGapHeader)]
	for _, m := range told {
		cl.W.Header().Add(api.HeaderMissing, string(core.Body(m)))
	}
	// The server's timeout for reading must not end a long export.
	_ = http.NewResponseController(cl.W).SetReadDeadline(time.Time{})
	return c.Stream(cl, "application/x-ndjson", func(w io.Writer) error {
		for ; err == nil; page, err = x.readRound(ctx) {
			err = x.writeRound(cl, w, page)
			if err != nil || x.stored == nil && len(x.ask.Export) == 0 {
				break
			}
		}
		if err == nil && !slices.Equal(x.gaps, told) {
			writeLine(w, map[string][]api.MissingRecord{"missing": x.gaps})
			http.NewResponseController(cl.W).Flush()
			return fmt.Errorf("the export lacks requests of %d gateways", len(x.gaps))
		}
		return err
	})
}

// writeRound sends a round's requests at once, and the progress if the client has asked for it. It sends the response's
// header even if nothing has matched so far, because clients wait only a minute for that.
func (x *export) writeRound(cl *core.Call, w io.Writer, page []order.RecordedRequest) error {
	page = core.ConcealStoredIDs(cl.Op, page)
	x.concealRequests(cl.Op, page)
	for i := range page {
		if err := writeLine(w, &page[i]); err != nil {
			return err
		}
	}
	now := x.Cfg.Now()
	if cl.R.Header.Get(api.HeaderProgress) == "true" && now.Sub(x.reportedAt) >= progressInterval {
		x.reportedAt = now
		if err := writeLine(w, map[string]api.ExportProgress{"progress": x.progress}); err != nil {
			return err
		}
	}
	_, err := w.Write(nil) // Each write extends the connection's deadline.
	http.NewResponseController(cl.W).Flush()
	return err
}

func writeLine(w io.Writer, v any) error {
	line, err := json.Marshal(v)
	if err == nil {
		_, err = w.Write(append(line, '\n'))
	}
	return err
}

// recordExport ends the period no later than now, and writes the export into the ledger.
func (c *Service) recordExport(cl *core.Call, ask *order.RequestsAsk) error {
	if now := c.Cfg.Now().UTC(); ask.Until.IsZero() || ask.Until.After(now) {
		ask.Until = now
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if id := ask.Correction; id != "" && (s.Correction(id) == nil || s.HiddenFrom(cl.Op, id)) {
			return nil, core.BadQuery("correction", fmt.Sprintf("There is no correction %q whose requests you may export. Check the ID, or ask the lead of its incident.", api.Short(id)))
		}
		return []core.Draft{{Kind: disclosure.TypeExported, Body: disclosure.Exported{Since: ask.Since, Until: ask.Until, Model: api.Short(ask.Model),
			Org: api.Short(ask.Org), Outcomes: ask.Outcomes, Correction: ask.Correction, OneCaller: ask.Who != "" || ask.TraceID != ""}}}, nil
	})
	return err
}

// export is the state of one export.
type export struct {
	*Service
	ask  order.RequestsAsk // Export has the gateways that have more.
	gaps []api.MissingRecord

	split  *registry.Split    // nil: only gateways answer
	stored *order.ExportPlace // where ClickHouse's part continues; nil after its last page

	progress   api.ExportProgress
	reportedAt time.Time // when the client last got the progress
	hasBegun   bool
}

// newExport returns an export that starts with the oldest record of ClickHouse, or else of each gateway.
func (c *Service) newExport(ask order.RequestsAsk) *export {
	ask.Oldest = true
	ask.BudgetMS = 0 // A page reads at most one file.
	x := &export{Service: c, ask: ask}
	if c.UsesClickHouse() {
		x.split, x.gaps = c.splitRecords(&ask)
		x.stored = &order.ExportPlace{}
	}
	return x
}

// readRound returns the next page of ClickHouse, and after its last one those of the gateways. It gives way to
// commands first.
func (x *export) readRound(ctx context.Context) (page []order.RecordedRequest, err error) {
	x.Priority.Yield(ctx)
	if x.stored != nil {
		page = x.readStoredPage(ctx)
	}
	if x.ask.Export == nil {
		x.chooseGateways()
	}
	if x.stored != nil {
		return page, nil
	}
	rest, err := x.readGatewayPages(ctx)
	return append(page, rest...), err
}

// chooseGateways decides which gateways the export asks, and notes the gaps that are known without asking.
func (x *export) chooseGateways() {
	question := registry.Question{Split: x.split}
	if x.split != nil {
		question.Period = x.findPeriod(recordQuery{ask: &x.ask, split: x.split})
	}
	sources, gaps := x.registry.ListAskable(question)
	x.gaps = registry.MergeGaps(slices.Concat(x.gaps, gaps))
	x.ask.Export = map[string]order.ExportPlace{}
	for _, name := range sources {
		x.ask.Export[name] = order.ExportPlace{}
	}
}

// readStoredPage returns the next page of ClickHouse. If the first page fails, the gateways export all that they have.
func (x *export) readStoredPage(ctx context.Context) []order.RecordedRequest {
	isFirst := x.ask.Export == nil
	a, err := x.exportFromStore(ctx, x.ask, x.split, *x.stored)
	if err != nil {
		x.stored = nil
		gap := registry.NewStoreGap(err)
		gap.Since = x.progress.Reached
		x.gaps = registry.MergeGaps(slices.Concat([]api.MissingRecord{gap}, x.gaps))
		if isFirst {
			x.split = nil
		}
		return nil
	}
	if isFirst {
		x.gaps = append(x.gaps, listStoreGaps(a, x.ask.Start())...)
	}
	for i := range a.Requests {
		a.Requests[i].User = order.Pseudonym(a.Requests[i].User)
	}
	x.stored = a.Next
	x.progress.Reached = a.Reached
	return a.Requests
}

// readGatewayPages returns the next page of every gateway.
func (x *export) readGatewayPages(ctx context.Context) (page []order.RecordedRequest, err error) {
	waiting := slices.AppendSeq([]string{}, maps.Keys(x.ask.Export))
	x.ask.Limit = max(256, exportRound/max(1, len(waiting)))
	next := map[string]order.ExportPlace{}
	var reached []time.Time
	gaps, err := x.askGateways(ctx, recordQuery{ask: &x.ask, only: waiting, within: exportTime, split: x.split}, func(a *order.Requests) {
		for _, r := range a.Requests {
			r.User = order.Pseudonym(r.User)
			page = append(page, r)
		}
		if a.Next != nil {
			next[a.Gateway] = *a.Next
			reached = append(reached, a.Reached)
		}
	})
	if x.hasBegun { // A gateway that leaves after its last page takes nothing from the export.
		gaps = slices.DeleteFunc(gaps, func(gap api.MissingRecord) bool { return !slices.Contains(waiting, gap.Gateway) })
	}
	x.hasBegun = true
	x.gaps = registry.MergeGaps(slices.Concat(x.gaps, gaps))
	x.ask.Export = next
	if len(reached) > 0 {
		x.progress.Reached = slices.MinFunc(reached, time.Time.Compare)
	}
	slices.SortFunc(page, func(a, b order.RecordedRequest) int { return a.Place().Compare(b.Place()) })
	return page, err
}

// mayLackEarlierRequests reports whether the time before a gateway's records is a gap. It is none if the gateway had not
// joined yet, except for the first gateway, whose gap says that a period starts before Andon recorded anything.
func (c *Service) mayLackEarlierRequests(gateway string, recordsSince time.Time) bool {
	return core.Read(c.Core, func(s *state.State) bool {
		joined, isLater := s.Fleet.FindJoining(gateway)
		return !isLater || recordsSince.After(joined.Add(maxClockLead))
	})
}

// findExportExtent returns what a gateway lacks, by a page of its export.
func findExportExtent(ask *order.RequestsAsk, a *order.Requests) registry.Extent {
	extent := registry.Extent{Since: a.Since}
	switch {
	case a.Deleted && !ask.Start().IsZero() && a.Since.After(ask.Start()):
		extent.Kind = api.GapNotKept
		extent.Why = "the gateway's complete records start at that time"
		extent.Until = a.Since.UTC()
	case a.Lost > 0:
		extent.Why = "the gateway was too busy to record some requests"
	}
	return extent
}

// concealRequests removes the corrections of incidents that the operator may not see, and applies
// erasures that a gateway has not received yet.
func (c *Service) concealRequests(op *state.Operator, page []order.RecordedRequest) {
	c.View(func(s *state.State) {
		erased := s.Disclosures.MapErasures()
		hidden := map[string]bool{}
		isHidden := func(id string) bool {
			if _, known := hidden[id]; !known {
				hidden[id] = s.HiddenFrom(op, id)
			}
			return hidden[id]
		}
		for i := range page {
			r := &page[i]
			r.Corrections, r.Shadows = slices.DeleteFunc(r.Corrections, isHidden), slices.DeleteFunc(r.Shadows, isHidden)
			concealErased(r, erased)
		}
	})
}

// concealErased removes what identifies the user of a request, if that user has since been erased.
func concealErased(r *order.RecordedRequest, erased order.ErasedUsers) {
	if !erased.Covers(r.Org, r.User, r.At) {
		return
	}
	r.User = ""
	r.TraceID = ""
	r.ProviderID = ""
	r.Session = ""
	r.SystemPrompt = "" // A personal prompt would link the requests.
}
