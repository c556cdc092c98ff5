package console

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/lib/words"
)

// impactView formats a preview for the part "impact".
type impactView struct{ *api.Preview }

func newImpactView(p *api.Preview) impactView { return impactView{p} }

// listUnknownReasons leaves out the fields of the API that a preview names as unknown, because a page shows
// each of those figures as "Unknown".
func listUnknownReasons(unknown []string) []string {
	fields := []string{"requests", "share_of_traffic", "dependants", "live_streams", "users", "orgs", "keys"}
	return slices.DeleteFunc(slices.Clone(unknown), func(entry string) bool { return slices.Contains(fields, entry) })
}

// Outcome labels the requests that the correction would have affected.
func (p impactView) Outcome() string {
	if p.Rules != nil && p.Rules.Action == "hold" {
		return "Held"
	}
	if n := whole(p.Requests); n > 0 && n == p.countRefused() {
		return "Refused"
	}
	return "Affected"
}

func (p impactView) countRefused() int64 { return whole(p.Refused) + whole(p.Limited) }

// Figure returns text, which states the count n. It marks a lower bound, and returns "Unknown" instead of a doubtful 0.
func (p impactView) Figure(n *int64, text string) string {
	switch {
	case !p.Known(n):
		return "Unknown"
	case p.Partial():
		return "≥ " + text
	}
	return text
}

// Volume returns the affected requests per minute, or their number if there are too few for a rate.
func (p impactView) Volume() string {
	n, span := whole(p.Requests), p.Coverage.Until.Sub(p.Coverage.Since)
	if span > 2*time.Minute && float64(n) >= span.Minutes() {
		return rate(float64(n)/span.Minutes()) + "/min"
	}
	return words.Number(n)
}

// Estimates reports whether the count of "users" or "keys" is approximate.
func (p impactView) Estimates(name string) bool { return slices.Contains(p.Estimated, name) }

// LimitedPercent returns the part of the requests in scope that exceed the rate limit.
func (p impactView) LimitedPercent() int64 { return 100 * whole(p.Limited) / max(1, whole(p.Reached)) }

// ShareInScope returns the part of all traffic that is affected or may be. Approval rules use this figure.
func (p impactView) ShareInScope() *float64 {
	if p.ShareOfTraffic == nil {
		return nil
	}
	return new(min(1, *p.ShareOfTraffic+float64(whole(p.Undecided))/float64(max(1, p.Coverage.Recorded))))
}

// SessionIDs returns the known sessions of the agents that the correction names.
func (p impactView) SessionIDs() (ids []string) {
	for _, session := range p.Sessions {
		ids = append(ids, words.Shorten(session.ID, 60))
	}
	return ids
}

// EndsRequests reports whether the correction would end a running request.
func (p impactView) EndsRequests() bool { return whole(p.LiveStreams) > 0 }

// DescribeWideEffect returns a sentence if the correction refuses more than half of the traffic, and otherwise "".
func (p impactView) DescribeWideEffect() string {
	refusals := p.CountRefusals()
	if !refusals.IsWide() {
		return ""
	}
	return "This correction refuses more than half of all traffic. It would have refused " + refusals.Describe() + "."
}

// Cautions returns everything that the reader must know before confirming.
func (p impactView) Cautions() (all []string) {
	switch c := p.Coverage; {
	case c.Answered == 0 && p.Requests == nil:
		all = append(all, "The impact is unknown, because no gateway responded.")
	case p.OtherTraffic != "": // Gateways count only the running requests of an agent.
	case p.Requests == nil:
		all = append(all, "The impact is unknown, because gateways have no recorded requests.")
	case slices.ContainsFunc(p.Warnings, api.Warning.IsPinUnderStop): // The stop refuses these requests, as that warning says.
	case p.CountRefusals().IsWide():
		all = append(all, p.DescribeWideEffect())
	case p.Rules != nil && p.Rules.Checked > 0: // No match is no sign of a mistake, because dangerous calls are rare.
	case p.Known(p.Requests) && *p.Requests == 0 && whole(p.LiveStreams) == 0 && p.DescribeJobs() == nil:
		all = append(all, "No recent request would have been affected. Check the values and the scope.")
	}
	all = append(all, p.DescribeJobs()...)
	all = append(all, p.Notices.Describe()...)
	if c := p.Coverage; c.Answered > 0 && c.Answered < c.Points {
		all = append(all, "The figures cover only "+words.Number(int64(c.Answered))+" of "+words.Plural(int64(c.Points), "gateway")+".")
	}
	if p.Rules != nil {
		all = append(all, p.Rules.ListGaps()...)
	}
	for _, h := range p.HoldDown {
		switch {
		case slices.ContainsFunc(p.Warnings, func(w api.Warning) bool { return w.Code == "hold_down" && w.Dependant == h.Name }):
		case h.Model != "":
			all = append(all, h.Name+" depends on this model and gets "+h.Model+" first.")
		default:
			all = append(all, sentence(h.Name+" depends on this model and gets no fallback: "+h.Why))
		}
	}
	for _, w := range p.Warnings {
		all = append(all, sentence(w.Detail))
	}
	return words.FewItems(all, 20)
}
