// Package oversight writes the readiness report: how this installation would contain a model, and what has been
// measured. It also writes a short version for a board, the oversight report. Both state bad news first, and
// the oversight report begins with the account of its gravest incidents.
//
// Every measured figure cites ledger entries that the report's checkpoint covers. What someone typed into the plan is
// labeled as declared. The public report is built only from counts, measurements and Andon's own words, so that no text
// from a plan or an operator can reach it.
package oversight

import (
	"net/http"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/filings"
	"andon/internal/control/execution/legalorders"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/preparation/readiness"
	"andon/internal/control/recovery/afteractions"
	"andon/internal/control/recovery/measures"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet       *fleet.Service
	registry    *registry.Service
	readiness   *readiness.Service
	measures    *measures.Service
	postmortems *afteractions.Service
	filings     *filings.Service
	legalOrders *legalorders.Service

	incidentMemo   state.Memo[*incidentRow]
	correctionMemo state.Memo[correctionRow]
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, readiness *readiness.Service, measures *measures.Service,
	postmortems *afteractions.Service, filings *filings.Service, legalOrders *legalorders.Service) *Service {
	return &Service{Core: c, fleet: fleet, registry: registry, readiness: readiness, measures: measures, postmortems: postmortems, filings: filings, legalOrders: legalOrders}
}

// Module returns the package's route.
func (c *Service) Module() core.Module {
	return core.Module{Routes: []core.Route{
		core.HandleRaw(ops.GetReadinessReport.Spec, c.getReadinessReport),
	}}
}

func (c *Service) getReadinessReport(cl *core.Call) error {
	q, now := cl.Query(), c.Cfg.Now().UTC()
	since, err := parseSince(q.Get("since"), now)
	if err != nil {
		return err
	}
	r := &report{At: now, Since: since, Public: q.Get("public") == "true", Service: c, op: cl.Op}
	r.Board = q.Get("board") == "true"
	if r.Board && r.Public {
		return core.BadQuery("board", "The report for a board is confidential, so it has no public version. Ask for either the board's report or the public summary.")
	}
	if err := r.build(cl); err != nil {
		return err
	}
	checkpoint, err := c.Cfg.Log.Checkpoint(cl.R.Context()) // It is read last, so that it covers every cited entry.
	if err != nil {
		return err
	}
	r.Checkpoint = string(checkpoint)
	switch q.Get("format") {
	case "json":
		return cl.Reply(http.StatusOK, r.ReadinessReport)
	case "html":
		cl.W.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'")
		page, err := renderHTML(&r.ReadinessReport)
		return cl.Raw("text/html; charset=utf-8", page, err)
	}
	return cl.Raw("text/markdown; charset=utf-8", renderMarkdown(&r.ReadinessReport), nil)
}

func parseSince(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return now.AddDate(0, 0, -90), nil
	}
	if d, err := correction.ParseDuration(text); err == nil && d > 0 {
		return now.Add(-time.Duration(d)), nil
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil && !at.After(now) {
		return at.UTC(), nil
	}
	return time.Time{}, core.BadQuery("since", words.QuoteInput(text)+" is neither a duration nor a time in the past. Use a value such as 90d or 2026-11-20T12:00:00Z.")
}
