package counts

import (
	"bytes"
	"maps"
	"testing"
	"time"
)

func TestBook_AppendsOnlyWhatHasChanged(t *testing.T) {
	t.Parallel()
	model := Model{Target: "digest", Answered: 5}
	for name, tc := range map[string]struct {
		request Request
		lines   int
	}{
		"nothing":           {Request{}, 0},
		"a known model":     {Request{Models: []Model{model}}, 0},
		"a count":           {Request{Own: Records{count(1, 6)}}, 1},
		"a new model":       {Request{Models: []Model{{Target: "other", Answered: 5}}}, 1},
		"a session":         {Request{Sessions: []Session{{ID: 2}}}, 1},
		"the gateway's end": {Request{Final: true}, 1},
	} {
		b := NewBook()
		first := Request{Gateway: "gw-1", Boot: "first", Own: Records{count(1, 5)}, Models: []Model{model}, Sessions: []Session{{ID: 1}}}
		b.Apply(&first, start, nil)
		b.TakeChanges(true).Encode()
		tc.request.Gateway = first.Gateway
		tc.request.Boot = first.Boot
		b.Apply(&tc.request, start, nil)
		checkEqual(t, name, bytes.Count(b.TakeChanges(false).Encode(), []byte("\n")), tc.lines)
	}
}

func TestBook_RewriteKeepsEverything(t *testing.T) {
	t.Parallel()
	b := NewBook()
	b.Apply(&Request{Gateway: "gw-1", Own: Records{count(1, 5)}, Models: []Model{{Target: "digest", Answered: 5}}, Sessions: []Session{{ID: 1}}}, start, nil)
	b.TakeChanges(false).Encode()
	checkEqual(t, "a new book needs a rewrite", b.NeedsRewrite(), false)

	stored := DecodeBook(b.TakeChanges(true).Encode(), start)
	checkEqual(t, "total", loadTotal(stored, start), 5)
	checkEqual(t, "models", stored.Models, b.Models)
	checkEqual(t, "sessions", stored.sessions, b.sessions)

	stored.TakeChanges(false).Encode()
	checkEqual(t, "a rewrite is due after an append", stored.NeedsRewrite(), true)
	stored.TakeChanges(true).Encode()
	checkEqual(t, "a rewrite is due after a rewrite", stored.NeedsRewrite(), false)
	checkEqual(t, "a rewrite is due without a file", DecodeBook(nil, start).NeedsRewrite(), false)
}

func TestDecodeBook_ReportsDamage(t *testing.T) {
	t.Parallel()
	now := start.Add(time.Hour)
	for name, file := range map[string]string{
		"the only line is cut short":      `{"holder":"gw`,
		"a bad line before one cut short": "x\n" + `{"holder":"gw`,
	} {
		checkEqual(t, name, DecodeBook([]byte(file), now).ListLosses(), []Loss{{Cause: CauseDamaged, At: now}})
	}
}

func TestBook_StoresSessionsThatNeedSeveralLines(t *testing.T) {
	t.Parallel()
	b := NewBook()
	for id := range uint64(2*sessionsPerLine + 1) {
		b.putSession(Session{ID: id, Steps: int64(id)})
	}
	stored := DecodeBook(b.TakeChanges(true).Encode(), start)
	if !maps.Equal(stored.sessions, b.sessions) {
		t.Errorf("the %d stored sessions differ from the book's %d", len(stored.sessions), len(b.sessions))
	}
}
