package cli

import (
	"encoding/json/v2"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

const reachOf = `{"coverage":{"basis":"recorded traffic","points":1,"answered":1,"recorded":200,"lost":0,"records":[],"dimensions":[],"notes":[]},"unknown":[],`

func TestAChangeIsPreviewed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		now := `"now":{"share":0.5,"expires_at":"2026-11-20T13:00:00Z","reach":` + reachOf + `"requests":50,"already":7,"users":4,"live_streams":1,"by_org":[{"name":"acme","requests":50,"of":100,"share":0.5}]}}`
		one := `{"id":"c-1","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"state":"active"}`
		for _, x := range []struct {
			args, answer string
			sent, says   []string
		}{
			{"lift c-1", `{"id":"c-1","state":"active",` + now + `,"command":{"outcome":"waits","approvals":2,"approvers":["approver"],"can_answer":["bea","cem"],"until":"2026-11-20T14:00:00Z"}}`,
				[]string{`"do":"lift"`}, []string{"Served again           43", "approval from 2...approver, due in 2h", "bea or cem"}},
			{"corrections extend c-1 --for 3h", `{"id":"c-1","state":"active",` + now + `,"next":{"share":0.5,"expires_at":"2026-11-20T15:00:00Z"},"command":{"outcome":"applied"}}`,
				[]string{`"do":"extend"`, `"for":"3h"`}, []string{"currently ends in 60m (", "would end in 3h (", "next: andon corrections extend c-1 --for 3h\n"}},
			{"corrections share c-1 0.9", `{"id":"c-1","state":"active",` + now + `,"next":{"share":0.9,"expires_at":"2026-11-20T13:00:00Z","reach":` + reachOf + `"requests":90,"users":6,"live_streams":1,"by_org":[{"name":"acme","requests":80,"of":100,"share":0.8},{"name":"globex","requests":10,"of":20,"share":0.5}]}},"command":{"outcome":"refused","problem":{"detail":"it is sealed","hint":"ask ann"}}}`,
				[]string{`"do":"share"`, `"share":0.9`}, []string{"Newly affected", "40  50 now, 90 after", "globex", "would refuse...it is sealed\nhint: ask ann"}},
		} {
			f := newFake(t).on("POST /corrections/c-1/preview", 200, x.answer).on("GET /corrections/c-1", 200, one).on("GET /corrections", 200, `{"corrections":[`+one+`]}`)
			args := append(strings.Fields(x.args), "--preview")
			r := f.run(t, args...)
			r.want(t, 0, append(x.says, "Nothing has changed")...)
			if strings.Contains(strings.ToLower(r.out), "still active") {
				t.Errorf("%s: it holds nothing against itself: %s", x.args, r.out)
			}
			data, _ := json.Marshal(f.sent("POST /corrections/c-1/preview")[0].body)
			for _, s := range x.sent {
				if !strings.Contains(string(data), s) {
					t.Errorf("%s sent %s", x.args, data)
				}
			}
			f.run(t, append(args, "-o", "json")...).want(t, 0, `"outcome"`, `"requests":50`)
			for _, r := range f.seen {
				if strings.HasPrefix(r.line, "POST") && !strings.HasSuffix(r.line, "/preview") {
					t.Errorf("%s --preview sent %s", x.args, r.line)
				}
			}
		}
	})
}
