package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// gatewayPatience is how long a page waits for figures that come from the gateways. The API gives
// up on a silent gateway's counts a little earlier, so those of the other gateways still arrive.
const gatewayPatience = 700 * time.Millisecond

// memoryOnly is the budget of a search that must end within gatewayPatience.
const memoryOnly = "0"

// startReading sends a request in the background. The returned function waits for the result, but not
// beyond gatewayPatience.
func startReading[T any](v *visit, request ops.Request[T]) func() (*T, error) {
	background := *v
	background.r = v.r.Clone(v.r.Context()) // the read may outlive the handler
	var result *T
	ctx, cancel := context.WithTimeout(context.WithoutCancel(v.r.Context()), gatewayPatience)
	done := make(chan error, 1)
	go func() {
		defer cancel()
		defer func() { // a handler aborts by panicking, and no HTTP server catches that here
			if p := recover(); p != nil {
				done <- fmt.Errorf("the API aborted its response: %v", p)
			}
		}()
		var err error
		result, err = fetchPointer(&background, request)
		done <- err
	}()
	return func() (*T, error) {
		<-ctx.Done()
		select {
		case err := <-done:
			return result, err
		default:
			return nil, context.DeadlineExceeded
		}
	}
}

// explainUnavailable says why figures from the gateways are not shown.
func explainUnavailable(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "The gateways did not respond in time."
	}
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusForbidden {
		return "Your role cannot view this data."
	}
	return sentence(capital(err.Error()))
}

// trafficCard is a row of summary figures, and the chart of the selected one.
type trafficCard struct {
	Recent *api.RecentRequests // nil unless requests have gone wrong or were declined in the last five minutes

	Since, Selected string // the parameters since and chart
	Figures         []trafficFigure
	Chart           *timeChart // nil if its data is unavailable
	Corrections     []api.Correction
	Ended           []chartMarker // of corrections that are no longer active
	NameMarkers     bool          // the page has no table of corrections that explains the markers
	HideChart       bool          // the period is a single slot
	Warnings        []string
	Missing         []api.MissingRecord

	By         string            // the parameter by; see breakdownChoices
	Breakdowns []choice          // those that the page offers
	Breakdown  *trafficBreakdown // nil for the total

	hasMonths bool // ClickHouse has answered.

	now     time.Time
	start   time.Time
	traffic *api.Traffic
	filters map[string]string // other parameters of the page, which links keep
}

// trafficFigure is a summary figure. Its Value is empty if it is unknown.
type trafficFigure struct {
	Name, Label, Value, Note string
	Rating                   figureRating
}

// Ranges returns the values of since that the page offers.
func (card *trafficCard) Ranges() []string {
	ranges := []string{"15m", "1h", "6h", "24h", "7d"}
	if card.hasMonths {
		ranges = append(ranges, "30d", "90d")
	}
	return ranges
}

// MaxDays returns the length of the longest of Ranges.
func (card *trafficCard) MaxDays() int {
	if card.hasMonths {
		return 90
	}
	return 7
}

// Link returns the page's address with another time range or chart.
func (card *trafficCard) Link(since, chart string) string {
	return card.buildLink(since, chart, card.By)
}

// LinkToBreakdown returns the page's address with another breakdown.
func (card *trafficCard) LinkToBreakdown(by string) string {
	return card.buildLink(card.Since, card.Selected, by)
}

func (card *trafficCard) buildLink(since, chart, by string) string {
	query := url.Values{}
	if by != "" {
		query.Set("by", by)
	}
	for name, value := range card.filters {
		query.Set(name, value)
	}
	if since != card.Since {
		query.Del("until")
	}
	query.Set("since", since)
	query.Set("chart", chart)
	return "?" + query.Encode()
}

// newTrafficCard returns a card without figures for the page's parameters since, chart and by.
func (v *visit) newTrafficCard(corrections []api.Correction) (*trafficCard, error) {
	given := v.r.URL.Query()
	card := &trafficCard{Corrections: corrections, Selected: cmp.Or(given.Get("chart"), "requests"), Figures: []trafficFigure{
		{Name: "requests", Label: "Requests"}, {Name: "errors", Label: "Error rate"},
		{Name: "latency", Label: "Latency (p95)"}, {Name: "tokens", Label: "Tokens"}, {Name: "spend", Label: "Spend"},
	}}
	if !slices.ContainsFunc(card.Figures, func(f trafficFigure) bool { return f.Name == card.Selected }) {
		return nil, problem("invalid_query", "The chart must be requests, errors, latency, tokens or spend.")
	}
	card.now = v.Now()
	card.By = given.Get("by")
	if !slices.ContainsFunc(breakdownChoices, func(c choice) bool { return c.Value == card.By }) {
		return nil, problem("invalid_query", "Traffic can be broken down only by model or by org.")
	}
	since := cmp.Or(given.Get("since"), "1h")
	if card.Since, card.start = periodOf(since, v.Now().UTC()); card.Since != since {
		return nil, problem("invalid_query", "The time range must be a duration such as 6h, or a time in the past.")
	}
	return card, nil
}

// readTrafficCard reads the traffic of a model, or of all models if model is empty. It fails only if
// the page's parameters are invalid: the card itself reports figures that could not be read.
func (v *visit) readTrafficCard(model string, corrections []api.Correction) (*trafficCard, error) {
	card, err := v.newTrafficCard(corrections)
	if err != nil {
		return nil, err
	}
	query := v.newTrafficQuery(model, card.start)
	awaitTraffic := startReading(v, ops.Call(ops.GetTraffic).WithQuery(query))
	awaitUsage := startReading(v, ops.Call(ops.GetUsage).WithQuery(query).With("budget", memoryOnly))
	if traffic, err := awaitTraffic(); err != nil {
		card.Warnings = append(card.Warnings, "Requests and errors are unavailable. "+explainUnavailable(err))
	} else {
		card.addTraffic(traffic)
		if model == "" && len(traffic.Models) == 0 && len(traffic.Missing) == 0 {
			card.mentionChecks(v)
		}
	}
	if usage, err := awaitUsage(); err != nil {
		card.Warnings = append(card.Warnings, "Latency, tokens and spend are unavailable. "+explainUnavailable(err))
	} else {
		card.addUsage(usage)
	}
	if card.Chart != nil {
		for range maxZooms {
			card.zoomToData(v, model)
		}
		card.linkChart(url.Values{"model": {model}})
	}
	card.addBreakdown(v, query)
	return card, nil
}

// mentionChecks points to the checks from hooks in a period without traffic, because the card leaves them out.
func (card *trafficCard) mentionChecks(v *visit) {
	request := ops.Call(ops.ListRequests).With("since", card.start.Format(time.RFC3339)).With("limit", "1").With("brief", "true")
	list, err := startReading(v, request.With("budget", memoryOnly))()
	if err != nil || len(list.Requests) == 0 || list.Requests[0].Hook == "" { // Not every role may list requests.
		return
	}
	card.setFigure("requests", "0", words.Plural(list.Total, "hook check")+" on the Requests page")
}

// chooseTrafficSlot returns the length of the slots for a chart of the time since start.
func (v *visit) chooseTrafficSlot(start time.Time) time.Duration {
	slot := min(time.Hour, roundUpInterval(v.Now().Sub(start)/(maxBars-1)))
	if slot > 10*time.Second { // the only slot below a minute that the API has
		return max(slot, time.Minute)
	}
	return slot
}

func (v *visit) newTrafficQuery(model string, start time.Time) url.Values {
	slot := v.chooseTrafficSlot(start)
	query := url.Values{"since": {start.Truncate(slot).Format(time.RFC3339)}, "slot": {strconv.Itoa(int(slot.Seconds()))}, "max_age": {"4"}}
	if model != "" {
		query.Set("model", model)
	}
	return query
}

// maxZooms leads from slots of hours to those of minutes, and from there to seconds.
const maxZooms = 2

// findZoomStart returns an earliest time for a finer chart, if the data fills only the last few slots. It reports
// false while a gateway is silent, because another query would wait for it again.
func (c *timeChart) findZoomStart() (time.Time, bool) {
	first := c.firstData
	isGatewaySilent := slices.ContainsFunc(c.Missing, func(m api.MissingRecord) bool { return m.Until.IsZero() })
	if isGatewaySilent || first == 0 || c.slots-first >= minShownSlots || c.slot <= 10*time.Second {
		return time.Time{}, false
	}
	return timex.Later(c.since, c.startOf(first).Add(-minShownSlots*10*time.Second)), true
}

// zoomToData redraws the chart with shorter slots if the data begins late, as in a new installation. If that fails,
// the first chart stays.
func (card *trafficCard) zoomToData(v *visit, model string) {
	start, ok := card.Chart.findZoomStart()
	if !ok || v.chooseTrafficSlot(start) >= card.Chart.slot {
		return
	}
	query := v.newTrafficQuery(model, start)
	if card.Selected == "requests" || card.Selected == "errors" {
		if traffic, err := startReading(v, ops.Call(ops.GetTraffic).WithQuery(query))(); err == nil {
			card.drawTraffic(traffic)
		}
	} else if usage, err := startReading(v, ops.Call(ops.GetUsage).WithQuery(query).With("budget", memoryOnly))(); err == nil {
		card.drawUsage(usage)
	}
}

// linkChart links the chart's slots to the requests that they count.
func (card *trafficCard) linkChart(filter url.Values) {
	if card.Selected == "errors" {
		filter.Set("outcome", order.OutcomeFailed)
	}
	card.Chart.linkToRequests(filter)
}

// markEnded adds markers for corrections that have ended, which explain earlier refusals.
func (card *trafficCard) markEnded(ended []api.Correction) {
	if card.Chart == nil {
		return
	}
	card.Chart.markCorrections(slices.Concat(card.Corrections, ended))
	for _, m := range card.Chart.Markers {
		if slices.ContainsFunc(ended, func(c api.Correction) bool { return c.ID == m.ID }) {
			card.Ended = append(card.Ended, m)
		}
	}
}

// findFigure returns the figure with a name, which must exist.
func (card *trafficCard) findFigure(name string) *trafficFigure {
	return &card.Figures[slices.IndexFunc(card.Figures, func(f trafficFigure) bool { return f.Name == name })]
}

func (card *trafficCard) setFigure(name, value, note string) {
	figure := card.findFigure(name)
	figure.Value = value
	figure.Note = note
}

func (card *trafficCard) addTraffic(t *api.Traffic) {
	card.traffic, card.Missing = t, t.Missing
	if total, failed := everyOutcome.count(t), failedGroup.count(t); total > 0 {
		value := words.Number(total)
		if total >= 1e6 {
			value = abbreviateCount(float64(total))
		}
		card.setFigure("requests", value, capital(percent(float64(refusedGroup.count(t))/float64(total)))+" refused")
		card.setFigure("errors", percent(float64(failed)/float64(total)), words.Plural(failed, "provider error"))
		card.findFigure("errors").Rating = rateErrors(failed, total)
	} else if len(t.Missing) == 0 {
		card.setFigure("requests", "0", "No traffic")
	}
	if t.Lost > 0 {
		card.Warnings = append(card.Warnings, "Gateways could not count "+words.Plural(t.Lost, "request")+" since they started.")
	}
	card.drawTraffic(t)
}

// drawTraffic sets the chart if that of requests or errors is selected.
func (card *trafficCard) drawTraffic(t *api.Traffic) {
	switch card.Selected {
	case "requests":
		card.Chart = newTrafficChart(t, card.Corrections)
	case "errors":
		card.Chart = newOutcomeChart("Provider errors", t, []outcomeGroup{failedGroup}, card.Corrections)
	}
}

func (card *trafficCard) addUsage(u *api.Usage) {
	total := &u.Total
	if total.P95MS > 0 {
		card.setFigure("latency", abbreviateLatency(float64(total.P95MS)), "Median "+abbreviateLatency(float64(total.P50MS)))
	}
	if total.Requests > 0 {
		card.setFigure("tokens", abbreviateCount(float64(total.InputTokens+total.OutputTokens)), abbreviateCount(float64(total.OutputTokens))+" output")
	}
	switch {
	case total.Cost != nil && total.Unpriced > 0:
		card.setFigure("spend", dollars(total.Cost), "Excludes "+words.Plural(total.Unpriced, "unpriced request"))
	case total.Cost != nil && total.Estimated > 0:
		card.setFigure("spend", dollars(total.Cost), "Estimated for "+words.Plural(total.Estimated, "request"))
	case total.Cost != nil:
		card.setFigure("spend", dollars(total.Cost), "At current prices")
	case total.Unpriced > 0:
		card.setFigure("spend", "", "Price unknown")
	}
	for _, gap := range lacks(subtractMissing(u.Missing, card.Missing), card.now) {
		card.Warnings = append(card.Warnings, "Latency, tokens and spend are missing "+gap.Gateways+": "+sentence(gap.Why))
	}
	card.drawUsage(u)
}

// drawUsage sets the chart if that of latency, tokens or spend is selected.
func (card *trafficCard) drawUsage(u *api.Usage) {
	if chart := newUsageChart(card.Selected, u, card.Corrections); chart != nil {
		chart.Missing = u.Missing
		card.Chart = chart
	}
}

// subtractMissing returns the records that say more than the known ones do.
func subtractMissing(records, known []api.MissingRecord) []api.MissingRecord {
	return slices.DeleteFunc(slices.Clone(records), func(m api.MissingRecord) bool {
		return slices.ContainsFunc(known, func(k api.MissingRecord) bool {
			return k.Gateway == m.Gateway && (k.Until.IsZero() || k.Until.Equal(m.Until))
		})
	})
}

// newUsageChart returns the chart of latency, tokens or spend, and nil for any other name.
func newUsageChart(name string, u *api.Usage, corrections []api.Correction) *timeChart {
	slot := time.Duration(max(1, u.Slot)) * time.Second
	// idle is the value of a slot without requests.
	series := func(label string, idle float64, value func(*api.UsageRow) float64) chartSeries {
		values := slices.Repeat([]float64{idle}, int(u.Until.Sub(u.From)/slot))
		for i := range u.Rows {
			if at := int(u.Rows[i].At.Sub(u.From) / slot); at >= 0 && at < len(values) {
				values[at] = value(&u.Rows[i])
			}
		}
		return chartSeries{label, values}
	}
	unknown, idle := math.NaN(), 0.0
	if len(u.Missing) > 0 || name == "spend" && u.Total.Cost == nil {
		idle = unknown
	}
	switch name {
	case "latency":
		return newLineChart("Latency", u.From, slot, abbreviateLatency, corrections,
			series("p95", unknown, func(r *api.UsageRow) float64 { return cmp.Or(float64(r.P95MS), unknown) }),
			series("Median", unknown, func(r *api.UsageRow) float64 { return cmp.Or(float64(r.P50MS), unknown) }))
	case "tokens":
		return newLineChart("Tokens per "+nameSlot(slot), u.From, slot, abbreviateCount, corrections,
			series("Output", idle, func(r *api.UsageRow) float64 { return float64(r.OutputTokens) }),
			series("Input", idle, func(r *api.UsageRow) float64 { return float64(r.InputTokens) }))
	case "spend":
		chart := newLineChart("Spend per "+nameSlot(slot), u.From, slot, func(n float64) string { return "$" + abbreviateCount(n) }, corrections,
			series("", idle, func(r *api.UsageRow) float64 {
				if r.Cost == nil && r.Unpriced == 0 { // No request was billable, as during an outage.
					return idle
				}
				return *cmp.Or(r.Cost, &unknown)
			}))
		chart.formatExact = func(n float64) string { return dollars(&n) }
		return chart
	}
	return nil
}

func abbreviateLatency(ms float64) string {
	if ms < 1000 {
		return abbreviateCount(ms) + " ms"
	}
	return abbreviateCount(math.Round(ms/100)/10) + " s"
}
