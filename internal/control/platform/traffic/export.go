package traffic

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/order"
)

const (
	exportRound  = 16384           // requests that are in memory at once, from all gateways together
	exportTime   = 5 * time.Second // for one page of a gateway
	maxGapHeader = 16              // More gaps might not fit through a proxy.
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
	live, missing := c.recording()
	ask.Oldest, ask.Export = true, map[string]order.ExportPlace{}
	for _, name := range live {
		ask.Export[name] = order.ExportPlace{}
	}
	x := &export{Service: c, ask: ask, live: live, gaps: map[string]api.MissingRecord{}, recordsSince: map[string]time.Time{}}
	for _, m := range missing {
		x.gaps[m.Gateway] = m
	}
	page, err := x.readRound(ctx)
	if err != nil {
		return err
	}
	x.addDeparted()
	told := x.listGaps()[:min(len(x.gaps), maxGapHeader)]
	for _, m := range told {
		cl.W.Header().Add(api.HeaderMissing, string(core.Body(m)))
	}
	return c.Stream(cl, "application/x-ndjson", func(w io.Writer) error {
		for ; err == nil; page, err = x.readRound(ctx) {
			c.concealRequests(cl.Op, page)
			for i := 0; i < len(page) && err == nil; i++ {
				err = writeLine(w, &page[i])
			}
			if err != nil || len(x.ask.Export) == 0 {
				break
			}
		}
		if gaps := x.listGaps(); err == nil && !slices.Equal(gaps, told) {
			writeLine(w, map[string][]api.MissingRecord{"missing": gaps})
			http.NewResponseController(cl.W).Flush()
			return fmt.Errorf("the export lacks requests of %d gateways", len(gaps))
		}
		return err
	})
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
	live []string          // the gateways that answer
	gaps map[string]api.MissingRecord

	recordsSince map[string]time.Time // by gateway that has answered
}

// addDeparted notes the gateways that have left during the period. Without a start, that is all time.
func (x *export) addDeparted() {
	p := x.findPeriod(&x.ask)
	if p.since.IsZero() {
		p.since = time.Unix(0, 0)
	}
	for _, gap := range x.findDeparted(p, x.recordsSince) {
		if _, known := x.gaps[gap.Gateway]; !known {
			x.gaps[gap.Gateway] = gap
		}
	}
}

func (x *export) listGaps() []api.MissingRecord {
	return slices.SortedFunc(maps.Values(x.gaps), byGateway)
}

// readRound returns the next page of every gateway. It gives way to commands first.
func (x *export) readRound(ctx context.Context) (page []order.RecordedRequest, err error) {
	x.Priority.Yield(ctx)
	waiting, next := x.ask.Export, map[string]order.ExportPlace{}
	x.ask.Limit = max(256, exportRound/max(1, len(waiting)))
	var answered []string
	_, err = askRecords(ctx, x.Service, exportTime, order.SubjectRequests, &x.ask, x.live, time.Time{}, func(a *order.Requests) answer {
		answered = append(answered, a.Gateway)
		x.recordsSince[a.Gateway] = a.Since
		if _, asked := waiting[a.Gateway]; asked {
			delete(waiting, a.Gateway)
			page = append(page, x.takePage(a)...)
			if a.Next != nil {
				next[a.Gateway] = *a.Next
			}
		}
		return answer{}
	})
	for name := range waiting {
		x.gaps[name] = api.MissingRecord{Gateway: name, Why: "the gateway did not respond"}
	}
	x.ask.Export, x.live = next, answered
	slices.SortFunc(page, func(a, b order.RecordedRequest) int { return a.Place().Compare(b.Place()) })
	return page, err
}

// takePage returns the requests of a gateway's page, and notes what that gateway lacks.
func (x *export) takePage(a *order.Requests) []order.RecordedRequest {
	gap := api.MissingRecord{Gateway: a.Gateway, Why: a.Why}
	switch {
	case a.Until.IsZero():
		gap.Why, a.Requests = "the gateway runs an older version of Andon that does not record response IDs", nil
	case ignoresChange(&x.ask, a):
		gap.Why = tooOldForChanges
		a.Requests = nil
	case !x.ask.Start().IsZero() && a.Since.After(x.ask.Start()):
		gap.Why, gap.Until = "the gateway's complete records start at that time", a.Since.UTC()
	case a.Lost > 0:
		gap.Why = "the gateway was too busy to record some requests"
	}
	if gap.Why != "" && !gap.Until.Before(x.gaps[a.Gateway].Until) {
		x.gaps[a.Gateway] = gap
	}
	for i := range a.Requests {
		a.Requests[i].Gateway, a.Requests[i].User = a.Gateway, order.Pseudonym(a.Requests[i].User)
	}
	return a.Requests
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
			if r.At.Before(erased[r.User]) {
				r.User, r.TraceID, r.ProviderID = "", "", ""
				r.SystemPrompt = "" // A personal prompt would link the requests.
			}
		}
	})
}
