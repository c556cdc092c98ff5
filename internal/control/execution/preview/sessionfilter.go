package preview

import (
	"slices"
	"strconv"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/lib/slicesx"
)

const detectorField = "params.filter.detector"

// checkReviewer returns an error if gateways have a session filter's detector, but none can review sessions with it.
func checkReviewer(name string, live []*registry.Point) error {
	var reviewers []string
	isConfigured := false
	for _, p := range live {
		reviewers = append(reviewers, p.Reviewers...)
		isConfigured = isConfigured || p.HasDetector(name)
	}
	if !isConfigured || slices.Contains(reviewers, name) {
		return nil
	}
	p := api.NewProblem("invalid_field", "The detector "+strconv.Quote(api.Short(name))+
		" cannot review sessions. Name a detector that has the type chat and no format.")
	p.Field = detectorField
	p.Allowed = slicesx.SortUnique(reviewers)
	return p
}

// warnOfMissingReviewer names the gateways on which every review of a session filter fails.
func warnOfMissingReviewer(f *correction.Filter, live []*registry.Point) []api.Warning {
	names := gatewaysWithout(live, func(p *registry.Point) bool {
		return slices.Contains(p.Reviewers, f.Detector)
	})
	if names == "" {
		return nil
	}
	outcome := "be refused"
	if f.OnError == "pass" {
		outcome = "go ahead unreviewed"
	}
	return []api.Warning{warn("unknown_detector", detectorField,
		"Every tool call in scope will %s on %s, which has no chat detector %q without a format. Add it to gateway.detectors.",
		outcome, names, api.Short(f.Detector))}
}

// warnOfUnreviewedTools says which tool calls a session filter cannot review.
func warnOfUnreviewedTools(cor *correction.Correction) []api.Warning {
	if !cor.Params.Filter.ReviewsSessions() {
		return nil
	}
	text := "Tools that the provider runs itself, such as web search and code execution, act before a review, so their requests count as unreviewed. " +
		"To prevent that, disable those tools."
	if cor.Mode != correction.Shadow {
		text += " Realtime sessions and batches with tools cannot be reviewed, and are refused."
	}
	return []api.Warning{warn("unreviewed_tools", "params.filter.in", "%s", text)}
}
