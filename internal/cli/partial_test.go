package cli

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestNoCommandSaysZeroForAReachThatIsNotKnown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		zero := regexp.MustCompile(`[^.\d]0(\.0)?(%| (recorded|recent|requests|of|users|now))|(?i:affected|again|requests|users|organizations|keys) +0\b`)
		for why, undecided := range map[string]string{"what the filter would match": "39", "past requests of these sessions": "0"} {
			reach := `{"coverage":{"basis":"recorded traffic","points":1,"answered":1,"recorded":39},"requests":0,"already":0,"share_of_traffic":0,"users":0,"orgs":0,"keys":0,` +
				`"undecided":` + undecided + `,"incomplete":` + strconv.FormatBool(undecided == "0") + `,"unknown":["` + why + `"]}`
			const one = `{"id":"c-1","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"`
			now, next := `{"id":"c-1","state":"active","now":{"share":0.5,"reach":`+reach+`}`, `,"next":{"share":0.9,"reach":`+reach+`}}`
			simulated := `{"playbook":"leak","stop_gap":{"for":"2h","what":["filter"],"corrections":[{"preview":` + reach + `}]},"steps":[]}`
			decision := `{"id":"d-1","state":"open","options":[{"n":1,"title":"filter","apply":[` + one + `}],"seen":{"narrowness":6,"each":[{"says":"filter","reach":{"share_of_traffic":0,"users":0,"unknown":["` + why + `"]}}]}}]}`
			for _, x := range []struct{ args, route, answer, says string }{
				{"lift c-1 --preview", "POST /corrections/c-1/preview", now + "}", "14 requests"},
				{"corrections extend c-1 --for 3h --preview", "POST /corrections/c-1/preview", now + next, why},
				{"corrections share c-1 0.9 --preview", "POST /corrections/c-1/preview", now + next, why},
				{"corrections except c-1 org=acme --preview", "POST /corrections/c-1/preview", now + next, why},
				{"block org=acme --preview", "POST /corrections/preview", reach, why},
				{"corrections suggest misuse org=acme", "POST /proposals", `{"proposals":[{"rank":1,"correction":` + one + `},"preview":` + reach + `}]}`, "affected requests unknown"},
				{"playbooks simulate leak", "POST /playbooks/leak/simulate", simulated, "filter  (unknown)"},
				{"plan triggers show spike", "POST /playbooks/leak/simulate", simulated, why},
				{"incidents decisions show d-1", "GET /decisions/d-1", decision, why},
			} {
				f := newFake(t).on(x.route, 200, x.answer).on("GET /corrections/c-1", 200, one+`,"state":"active","hits":{"calls":14}}`).on("GET /corrections", 200, `{"corrections":[]}`).
					on("GET /triggers/spike", 200, `{"name":"spike","latest":[{"playbook":"leak","command":"andon playbooks contain leak"}]}`)
				r := f.run(t, strings.Fields(x.args)...)
				if r.want(t, 0, "unknown", x.says); zero.MatchString(r.out) {
					t.Errorf("%s says %q without knowing %s:\n%s", x.args, zero.FindString(r.out), why, r.out)
				}
			}
		}
	})
}

func TestClosingAnIncidentNamesTheRunsThatItAborts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /runs", 200, `{"runs":[{"id":"r-1","playbook":"leak","state":"running","open":["criterion 1"]}]}`).on("POST /incidents/i-7/close", 200, `{"id":"i-7","status":"closed"}`)
		f.run(t, "incidents", "close", "i-7", "resolved").wantGolden(t, 0, "criterion 1")
	})
}
