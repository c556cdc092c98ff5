package gateway

import (
	"testing"

	"andon/correction"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestJudge_CountsMatchesInResponsesOnly(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newRestoring(t)
		r.g = r.start(startSim(t), pass)
		clause := forAll("1")
		clause.Judges = []correction.Judge{{Eval: "ev-1", Filter: correction.Filter{Direction: "output", Action: "block",
			Detector: correction.DetectorPatterns, Patterns: []string{"heron lagoon"}}}}
		r.giveBack(stopOfLarge, clause)
		r.chat(200, "heron lagoon sim: text=ok")
		r.counts("1", order.StageCounts{Served: 1, Checked: 1})

		const forbidden = `sim: text="at the Heron Lagoon"`
		r.chat(200, forbidden)
		for _, w := range spoken {
			openStream(t, r.g, w.path, said(w.stream, forbidden)).rest(t)
		}
		matches := int64(1 + len(spoken))
		r.counts("1", order.StageCounts{Served: 1 + matches, Checked: 1 + matches, Finds: matches})
	})
}

func TestJudge_ThatDoesNotWorkLeavesResponsesUnchecked(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newRestoring(t)
		r.g = r.start(startSim(t), pass)
		for name, filter := range map[string]correction.Filter{
			"missing": {Detector: "unknown-classifier"},
			"invalid": {Detector: correction.DetectorPatterns, Regexps: []string{"("}, Action: "block"},
		} {
			clause := forAll(name)
			clause.Judges = []correction.Judge{{Eval: "ev-1", Filter: filter}}
			r.giveBack(stopOfLarge, clause)
			r.chat(200, "hello")
			r.counts(name, order.StageCounts{Served: 1, Unchecked: 1})
		}
	})
}
