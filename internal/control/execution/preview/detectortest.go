package preview

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// AddDetectorTest has the gateways test the classifier that a correction depends on, and adds a failure to the
// correction's preview. Recorded requests cannot show that a classifier would refuse them all. The caller holds no lock.
func (c *Service) AddDetectorTest(ctx context.Context, v *api.Preview, cor *correction.Correction) {
	detector, field := findClassifier(cor)
	if detector == "" || !c.isConfiguredDetector(detector) {
		return
	}
	question := registry.Question{
		Subject: order.SubjectPreviews,
		Body:    &order.PreviewsAsk{TestDetector: detector},
		Within:  order.DetectorTestTime + time.Second,
	}
	answers, err := registry.Ask[order.Previews](ctx, c.registry, question, nil)
	if err != nil {
		c.Log.Warn("cannot ask the gateways to test a detector", "detector", detector, "error", err)
		return
	}
	var gateways, causes []string
	for i, answer := range answers.All {
		if answer.DetectorFailure != "" {
			gateways = append(gateways, answers.From[i])
			causes = slicesx.AppendUnique(causes, api.Short(answer.DetectorFailure))
		}
	}
	if len(gateways) == 0 {
		return
	}
	slices.Sort(gateways)
	slices.Sort(causes)
	passesUnchecked := cor.Params.Filter != nil && cor.Params.Filter.OnError == "pass"
	v.DetectorFailure = &api.DetectorFailure{
		Detector:   detector,
		Gateways:   gateways,
		RefusesAll: !passesUnchecked && len(gateways) == v.Coverage.Points,
	}
	consequence := "every request in scope is refused there"
	if passesUnchecked {
		consequence = "every request in scope passes unchecked there"
	}
	v.Warnings = append(v.Warnings, warn("detector_failing", field,
		"Detector %s did not answer a test on %s (%s). Until it answers, %s. Check its url and key in gateway.detectors.",
		detector, words.Few(gateways, maxNamedGateways), words.Few(causes, maxNamedGateways), consequence))
}

// maxNamedGateways limits the gateways that the warning about a detector names.
const maxNamedGateways = 3

// findClassifier returns the detector that scores a correction's texts, and the field that names it. It returns "" for
// a session filter, whose detector reviews tool calls and is tested by probes.
func findClassifier(cor *correction.Correction) (detector, field string) {
	filter := cor.Params.Filter
	switch {
	case filter == nil:
		return cor.Params.Detector, "params.detector"
	case filter.ReviewsSessions():
		return "", ""
	}
	return filter.Detector, "params.filter.detector"
}

// isConfiguredDetector reports whether a live gateway has a classifier of this name. Patterns and built-in detectors
// cannot fail.
func (c *Service) isConfiguredDetector(name string) bool {
	return core.Read(c.Core, func(*state.State) bool {
		return slices.ContainsFunc(c.registry.Live(), func(p *registry.Point) bool { return slices.Contains(p.Detectors, name) })
	})
}
