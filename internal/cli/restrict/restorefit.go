package restrict

import (
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/recovery/stage"
)

// maxSuggestedSoak is the longest soak time to which a suggestion extends a stage.
const maxSuggestedSoak = 24 * time.Hour

// isExpectedToStall reports whether a stage cannot expect the requests that it needs. Users who return by name are left
// out, because a blocked user often sends nothing until access is back.
func isExpectedToStall(x api.RestorationStage) bool {
	if x.Concealed() || x.Named != nil {
		return false
	}
	return x.NoTraffic || x.Expected != nil && *x.Expected < x.Needs()
}

// estimateRate returns the requests per second that a stage can expect, or 0 if that is unknown.
func estimateRate(x *api.RestorationStage) float64 {
	if x.Expected == nil {
		return 0
	}
	return float64(*x.Expected) / time.Duration(x.Soak).Seconds()
}

// canFinishSooner reports whether to suggest one stage of a minute. That stage must be able to expect its requests,
// and must not bring a safety-critical system back earlier.
func canFinishSooner(v *api.Restoration) bool {
	rate, isKnown := 0.0, true
	for _, x := range v.Steps {
		if x.Concealed() || len(x.ExceptOrgs) > 0 {
			return false
		}
		rate += estimateRate(&x)
		isKnown = isKnown && x.Expected != nil
	}
	return !isKnown || rate*time.Minute.Seconds() >= float64(v.Steps[0].Needs())
}

// fitStagesToTraffic merges each stage that has too little traffic into a neighbor, and returns the remaining shares
// with their soak time. It extends that time only if a single stage would still have too little. It returns nil if no
// stages fit, or if --stages would lose a scope, cap or gate.
func fitStagesToTraffic(steps []api.RestorationStage) (shares []string, soak correction.Duration) {
	first, last := &steps[0], &steps[len(steps)-1]
	total := 0.0
	for _, x := range steps {
		if !isPlainShare(&x) || x.By != first.By || x.Pass != first.Pass || x.Breach != first.Breach || *x.Samples != *first.Samples {
			return nil, 0
		}
		soak = max(soak, x.Soak)
		total += estimateRate(&x)
	}
	needs := float64(first.Needs())
	if total == 0 || total*maxSuggestedSoak.Seconds() < needs {
		return nil, 0
	}
	for total*time.Duration(soak).Seconds() < needs {
		soak = min(2*soak, correction.Duration(maxSuggestedSoak))
	}
	expected := 0.0
	for _, x := range steps {
		expected += estimateRate(&x) * time.Duration(soak).Seconds()
		if expected >= needs && !x.NoTraffic {
			shares = append(shares, stage.Percent(*x.Share))
			expected = 0
		}
	}
	if len(shares) == 0 && *last.Share < 1 { // The only stage may still draw nobody.
		return nil, 0
	}
	return slices.Concat(shares[:max(0, len(shares)-1)], []string{stage.Percent(*last.Share)}), soak
}
