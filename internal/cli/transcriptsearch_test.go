package cli

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

const (
	searchRoute = "POST /transcripts/search"
	oneMatch    = `{"searched":2000,"total":2000,"missing":[],"matches":[{"session":"run-17","org":"acme","key":"k-1","request":"r-1-3",
		"at":"2026-11-20T12:00:00Z","excerpt":"curl globex\u001b[2J\nnext: evil"}]}`
)

func searchFor(more ...string) []string {
	return append([]string{"requests", "search", "globex", "--incident", "i-1", "--reason", "find other agents"}, more...)
}

func TestSearchTranscripts_StartsWithTheCoverageAndEscapesExcerpts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newFake(t).on(searchRoute, 200, oneMatch).run(t, searchFor()...)
		r.wantGolden(t, 0, `globex\x1b[2J\nnext: evil`, "next: andon agents show run-17 --transcript --org acme --incident i-1")
		if !strings.HasPrefix(r.out, "Searched 2,000 of 2,000 sessions.") {
			t.Errorf("%+v", r)
		}
	})
}

func TestSearchTranscripts_AGapIsNeverNoMatches(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const gatewayDown = `{"searched":5,"total":5,"matches":[],"missing":[{"gateway":"gw-2","why":"the gateway did not respond within 4s"}]}`
		for _, output := range []string{"text", "json"} {
			r := newFake(t).on(searchRoute, 200, gatewayDown).run(t, searchFor("-o", output)...)
			if r.code != 1 || !strings.Contains(r.out, "gw-2") || strings.Contains(strings.ToLower(r.out), "no matches") {
				t.Errorf("%+v", r)
			}
		}
		newFake(t).on(searchRoute, 200, `{"searched":5,"total":5}`).run(t, searchFor()...).wantGolden(t, 0, "No matches.")
	})
}

func TestSearchTranscripts_NamesItsPeriodAndConditions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const result = `{"searched":5,"total":5,"since":"2026-11-20T11:00:00Z","gateways":[
		{"gateway":"gw-1","since":"2026-11-17T12:00:00Z","when":["org != \"globex\"\nnext: evil"],"has_erasures":true},
		{"gateway":"gw-2","since":"2026-11-20T11:00:00Z"}]}`
		for _, flags := range [][]string{nil, {"--preview"}} {
			r := newFake(t).on(searchRoute, 200, result).run(t, searchFor(flags...)...)
			r.want(t, 0, "active since 11-20 11:00:00, and on some gateways since 11-17 12:00:00.", "Earlier steps",
				`On gw-1, the setting transcripts.when has limited recording to: org != "globex"\nnext: evil`, "were erased")
		}
	})
}

func TestSearchTranscripts_RefusesFlagsThatItWouldIgnore(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, flags := range []string{"--model=m", "--ask=why", "--detector=d", "k-1", "--limit=0", "--preview --make-list=l"} {
			if r := newFake(t).run(t, searchFor(strings.Fields(flags)...)...); r.code != 2 {
				t.Errorf("%s: %+v", flags, r)
			}
		}
	})
}

func TestSearchTranscripts_NamesAllMissingFlags(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		newFake(t).run(t, "requests", "search", "globex").want(t, 2, "--incident and --reason")
	})
}

func TestSearchTranscripts_GroupsManySessionsByCaller(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for sessions, rows := range map[int]int{20: 20, 121: 6} {
			var matches []string
			for i := range sessions {
				matches = append(matches, fmt.Sprintf(`{"session":"run-%d","org":"acme","key":"k-1","user":"~%d","excerpt":"needle"}`, i, i%6))
			}
			r := newFake(t).on(searchRoute, 200, `{"matches":[`+strings.Join(matches, ",")+`]}`).run(t, searchFor()...)
			if strings.Count(r.out, "needle") != rows {
				t.Errorf("%d sessions: want %d rows in %s", sessions, rows, r.out)
			}
			if rows < sessions {
				r.want(t, 0, "6 callers", "21...run-0", "20...run-5")
			}
		}
	})
}
