package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/testx/bubble"
)

func TestOlderRules_AFilterWithOnlyPatternsAsksForRenewal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, isOlder := range []bool{false, true} {
			filter := &correction.Filter{Direction: "output", Detector: correction.DetectorPatterns, Action: "block"}
			params := correction.Params{Filter: filter, Ready: []string{"sql"}}
			ready.Complete(&params)
			if isOlder {
				params = correction.Params{Filter: ready.Expand(&params)}
			}
			encoded, err := json.Marshal(params)
			if err != nil {
				t.Fatal(err)
			}
			view := `{"id":"c-5","kind":"capability","state":"active","scope":{"all":true},"params":` + string(encoded) + `}`
			f := newFake(t).on("GET /points", 200, `{"points":[]}`).on("GET /corrections", 200, `{"corrections":[`+view+`]}`).on("GET /corrections/c-5", 200, view)
			for _, args := range [][]string{{"status"}, {"corrections", "show", "c-5"}} {
				r := f.run(t, args...)
				if strings.Contains(r.out, "--ready") != isOlder {
					t.Errorf("%s prints for a filter with the rules %q:\n%s%s", args, params.Ready, r.out, r.err)
				}
			}
		}
	})
}
