package sieve

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"andon/internal/wire"
	"andon/internal/wire/sse"
	"andon/internal/wire/wires"
)

func hasName(event []byte) bool { return bytes.Contains(event, []byte(`"name"`)) }

// randomStream returns similar events, some of which are changed at a random place.
func randomStream(rnd *rand.Rand) []byte {
	const delta = `data: {"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":"WORD"}  }` + "\n\n"
	forms := []string{chunk, delta, "event: content_block_delta\n" + delta, ": comment,\n" + delta, "data: 1,\n" + delta,
		"event: a,b\n" + delta, strings.ReplaceAll(chunk, "\n", "\r\n"), strings.Replace(chunk, `"id"`, `"name"`, 1)}
	insertions := []string{`"refusal"`, `"error"`, `"content_filter"`, `"blockReason"`, `"usage":{"output_tokens":1,"total_tokens":1},`,
		"usage", `"name"`, `"`, ",", "\n", "\n\n", "\r", "\r\r", "\ndata: ", strings.Repeat("long ", 900)}
	form := forms[rnd.IntN(len(forms))]
	var stream []byte
	for range rnd.IntN(60) {
		event := []byte(strings.Replace(form, "WORD", strings.Repeat("ab", rnd.IntN(9)), 1))
		if rnd.IntN(15) == 0 {
			event = slices.Insert(event, rnd.IntN(len(event)), []byte(insertions[rnd.IntN(len(insertions))])...)
		}
		stream = append(stream, event...)
	}
	return stream[:len(stream)-rnd.IntN(min(len(stream), 50)+1)]
}

func TestFindRun_AgreesWithReadingEachEvent(t *testing.T) {
	for _, w := range wires.All {
		rnd := rand.New(rand.NewPCG(3, 4))
		inRuns := 0
		for range 300 {
			inRuns += compareRuns(t, w, randomStream(rnd))
		}
		if inRuns < 500 {
			t.Errorf("%s: only %d events were in a run", w.Name(), inRuns)
		}
	}
}

// compareRuns checks each event of each run in a stream, and returns their number.
func compareRuns(t *testing.T, w wire.Wire, stream []byte) (inRuns int) {
	var s Sieve
	var framer sse.Framer
	var run Run
	for {
		if !run.HasNext() {
			run, _ = s.FindRun(w, stream, hasName)
		}
		event := stream[:framer.Frame(stream)]
		stream = stream[len(event):]
		if !run.HasNext() {
			if len(event) == 0 {
				return inRuns
			}
			s.Notable(w, event)
			continue
		}
		inRuns++
		size, data := run.Next()
		want, _ := sse.Data(event, nil)
		if size != len(event) || !bytes.Equal(data, want) {
			t.Fatalf("%s: got %d bytes with the data %q for %q", w.Name(), size, data, event)
		}
		if notable(w, event) || hasName(event) || w.Usage(wire.Route{}, data, new(wire.Usage)) {
			t.Fatalf("%s: a run has the event %q", w.Name(), event)
		}
	}
}

func FuzzFindRun(f *testing.F) {
	f.Add(chunk, chunk)
	f.Add("event: a\n"+chunk, "event: a\n"+strings.Replace(chunk, `"id"`, `"usage":{"total_tokens":1},"id"`, 1))
	f.Add(chunk, strings.Replace(chunk, "\n", "\r", 1))
	f.Fuzz(func(t *testing.T, usual, other string) {
		const repeats = 8 // A run is only looked for among several similar events.
		run := strings.Repeat(usual, repeats)
		for _, w := range wires.All {
			compareRuns(t, w, []byte(run+other+run))
		}
	})
}
