package filter

import (
	"slices"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

// The quick search for calls misses no function in a stream, and finds few other events.
func TestCallsInStreams(t *testing.T) { runOnStreams(t, testCallsInStreams) }

func testCallsInStreams(t *testing.T, c corpus) {
	events, read, found := 0, 0, 0
	for _, r := range c.responses {
		var all, quick Calls
		var scratch []byte
		seen, noted := &all, &quick
		framer := wire.NewFramer(r.rt)
		for _, e := range r.events {
			events++
			data, ok := framer.Data([]byte(e), nil)
			if !ok {
				continue
			}
			pieces := slices.DeleteFunc(r.w.AppendPieces(nil, r.rt, data, &scratch), func(p wire.Piece) bool {
				return p.Kind != wire.PieceUnreadable && p.Tool&correction.FunctionTools == 0
			})
			seen = seen.With(pieces)
			if MayCall([]byte(e)) {
				read++
				noted = noted.With(pieces)
			}
		}
		if !slices.Equal(seen.list, noted.list) || seen.any != noted.any {
			t.Errorf("%s: found %+v, want %+v", r.name, noted.list, seen.list)
		}
		found += len(seen.list)
	}
	if found < c.minimum(20) || read > events/2 {
		t.Errorf("%d calls found; %d of %d events were read", found, read, events)
	}
	t.Logf("%d calls; %d of %d events were read", found, read, events)
}

func TestCalls(t *testing.T) {
	name := func(text string, channel uint32) wire.Piece {
		return wire.Piece{Kind: wire.PieceToolName, Tool: correction.Tools | correction.FunctionTools, Text: []byte(text), Channel: wire.Channel{Text: channel}}
	}
	g := guard(t, Rule{ID: "r", ToolNames: []string{"delete_all"}})
	for _, c := range []struct {
		pieces []wire.Piece // one event each
		denies bool
	}{
		{nil, false},
		{[]wire.Piece{name("read", 0), name("delete", 0), name("delete_all2", 0)}, false},
		{[]wire.Piece{name("read", 0), name("delete_all", 0)}, true},
		{[]wire.Piece{name("delete_", 1), name("all", 1)}, true},
		{[]wire.Piece{name("delete_", 1), name("all", 2)}, false},
		{[]wire.Piece{name("read", 1), name("read", 1), name("delete_all", 1)}, true},
		{[]wire.Piece{{Kind: wire.PieceUnreadable}}, true},
		{[]wire.Piece{{Kind: wire.PieceText, Text: []byte("delete_all")}}, false},
	} {
		calls := new(Calls)
		for i := range c.pieces {
			before := calls.list
			calls = calls.With(c.pieces[i : i+1])
			if len(before) > 0 && len(calls.list) > 0 && before[0] != calls.list[0] {
				t.Errorf("%+v: calls that others read were changed", c.pieces)
			}
		}
		if g.Denies(calls) != c.denies {
			t.Errorf("%+v: denied %v, want %v", c.pieces, !c.denies, c.denies)
		}
	}
	many := new(Calls)
	for i := range 2 * mostCalls {
		many = many.With([]wire.Piece{name(string(rune('a'+i)), 0)})
	}
	if !g.Denies(many) || len(many.list) > mostCalls {
		t.Errorf("%d calls are recorded", len(many.list))
	}
}
