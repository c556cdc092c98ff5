package cli

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestLog(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /log", 200, `{"entries":[{"seq":7,"at":"2026-11-20T11:00:00Z","type":"correction.lifted","actor":"op-1","name":"ann","text":"c-1 lifted (over)"},
		{"seq":6,"at":"2026-11-20T10:00:00Z","type":"incident.note","actor":"op-2"}],"next":"6"}`)
		f.run(t, "ledger", "log", "--by", "ann", "--since", "2h").wantGolden(t, 0, "ann", "c-1 lifted (over)")
		q := f.sent("GET /log")[0].query
		if q.Get("actor") != "ann" || q.Get("since") != "2026-11-20T10:00:00Z" || q.Get("limit") != "50" {
			t.Error(q)
		}
		f.run(t, "ledger", "log", "--since", "soon").want(t, 2, "--since")
		f.run(t, "ledger", "log", "--since", "yesterday 18:00").want(t, 0)
		if q := f.sent("GET /log")[1].query; q.Get("since") != "2026-11-19T18:00:00Z" {
			t.Error(q)
		}
	})
}
