package filter

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

// script is a provider API whose event "data: N" has the pieces at index N.
type script struct {
	wire.Wire
	events [][]wire.Piece
}

func (s script) AppendPieces(dst []wire.Piece, _ wire.Route, data []byte, _ *[]byte) []wire.Piece {
	return append(dst, s.events[must(strconv.Atoi(string(data)))]...)
}

// startScript returns a stream, and the events in which it finds the given pieces.
func startScript(g *Guard, pieces ...[]wire.Piece) (s *Stream, events []string) {
	for i := range pieces {
		events = append(events, fmt.Sprintf("data: %d\n\n", i))
	}
	return g.Stream(script{events: pieces}, wire.Route{SSE: true}), events
}

// say returns a piece of a running text.
func say(group, text uint32, words string) []wire.Piece {
	return []wire.Piece{{Kind: wire.PieceText, Channel: wire.Channel{Group: group, Text: text}, Text: []byte(words)}}
}

func endText(group, text uint32) []wire.Piece {
	return []wire.Piece{{Kind: wire.PieceEnd, Channel: wire.Channel{Group: group, Text: text}}}
}

// nameTool returns a part of a function's name.
func nameTool(part string) []wire.Piece {
	return []wire.Piece{{Kind: wire.PieceToolName, Tool: correction.FunctionTools, Channel: wire.Channel{Text: 9}, Text: []byte(part)}}
}

func findCause(hit *Hit) Cause {
	if hit == nil {
		return ""
	}
	return hit.Cause
}

func TestStream_ReleasesAndForbids(t *testing.T) {
	t.Parallel()
	set := literals(t, "forbidden")
	block := Rule{Set: set}
	keepSearch := Rule{Tools: correction.FunctionTools, Keep: []string{"search"}}
	type events = [][]wire.Piece
	for name, tc := range map[string]struct {
		rule   Rule
		events events
		came   string
		cause  Cause
	}{
		"the text ends":                 {block, events{say(1, 1, "forb"), endText(1, 1)}, "- 01 -", ""},
		"its group ends":                {block, events{say(1, 1, "forb"), endText(1, 0)}, "- 01 -", ""},
		"another text ends":             {block, events{say(1, 1, "forb"), endText(1, 2), say(1, 1, "idden")}, "- - -", Pattern},
		"another group ends":            {block, events{say(1, 1, "forb"), endText(2, 0), say(1, 1, "idden")}, "- - -", Pattern},
		"its tokens are listed":         {block, events{say(1, 1, "forb"), say(1|wire.Besides, 1, "x"), say(1, 1, "idden")}, "- - -", Pattern},
		"the earlier match counts":      {block, events{say(1, 1, "forb"), append(say(2, 1, "forbidden"), say(1, 1, "idden")...)}, "- -", Pattern},
		"an earlier text is let go":     {block, events{say(1, 1, "forb"), say(2, 1, "forbidden")}, "- 0", Pattern},
		"a text without a place":        {Rule{Set: set, Action: Redact}, events{say(1, 1, "forbidden")}, "-", Pattern},
		"a running text is skipped":     {Rule{Set: set, SkipText: true}, events{say(1, 1, "forb"), say(1, 1, "idden")}, "0 1 -", ""},
		"a complete text is skipped":    {Rule{Set: set, SkipText: true}, events{say(1, 0, "forbidden")}, "0 -", ""},
		"an allowed name in parts":      {keepSearch, events{nameTool("sea"), nameTool("rch")}, "- 01 -", ""},
		"only the beginning of it":      {keepSearch, events{nameTool("sea")}, "- -", Tool},
		"a text is not a name":          {Rule{ToolNames: []string{"search"}}, events{say(1, 1, "search"), say(1, 0, "search")}, "0 1 -", ""},
		"a name as long as is recorded": {Rule{ToolNames: []string{strings.Repeat("x", maxName) + "y"}}, events{nameTool(strings.Repeat("x", maxName-1)), nameTool("xy")}, "- -", Tool},
	} {
		s, events := startScript(guard(t, tc.rule), tc.events...)
		came, hit := steps(t, s, events)
		if came != tc.came || findCause(hit) != tc.cause {
			t.Errorf("%s: %q came out with %+v, want %q and %q", name, came, hit, tc.came, tc.cause)
		}
	}
}

func TestStream_LimitsItsRunningTexts(t *testing.T) {
	t.Parallel()
	var pieces []wire.Piece
	for group := range uint32(maxOpen) {
		pieces = append(pieces, say(group, 1, "x")...)
	}
	s, events := startScript(guard(t, Rule{ToolNames: []string{"search"}}), pieces, say(maxOpen, 1, "x"))
	if came, hit := steps(t, s, events); came != "0 -" || findCause(hit) != TooMuch {
		t.Errorf("%q came out with %+v", came, hit)
	}
}

func TestStream_LimitsWhatItHolds(t *testing.T) {
	t.Parallel()
	set := literals(t, "forbidden")
	for name, tc := range map[string]struct {
		rule  Rule
		whole bool
		size  int
		want  Cause
	}{
		"at the limit":        {Rule{Set: set}, false, maxHeld, ""},
		"beyond it":           {Rule{Set: set}, false, maxHeld + 1, TooMuch},
		"a complete body":     {Rule{Set: set}, true, maxHeld + 1, ""},
		"buffered tool calls": {Rule{Set: set, BufferCalls: true}, false, maxHeld + 1, ""},
	} {
		s, _ := startScript(guard(t, tc.rule))
		s.whole = tc.whole
		s.hold(make([]byte, tc.size))
		if got := findCause(s.due); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestStream_KeepsLittleOfALongAnswer(t *testing.T) {
	t.Parallel()
	// Two texts take turns, so that some event is always held.
	s, events := startScript(guard(t, Rule{Set: literals(t, "forbidden")}), say(1, 1, "some text and forb"), say(2, 1, "more forb"))
	for i := range 1000 {
		s.Write([]byte(events[i%2]))
	}
	if tail := len(s.channels[0].tail); len(s.held) > 4096 || len(s.events) > 64 || len(s.recs) > 64 || tail > 1024 {
		t.Errorf("it keeps %d bytes, %d events, %d pieces and %d bytes of text", len(s.held), len(s.events), len(s.recs), tail)
	}
	for size, kept := range map[int]bool{roomy: true, roomy + 1: false} {
		s.free = nil
		s.scratch = make([]byte, size)
		s.channels = []*channel{{tail: make([]byte, size)}}
		s.tidy()
		if (s.scratch != nil) != kept || (len(s.free) == 1) != kept {
			t.Errorf("buffers of %d bytes: want reused %t", size, kept)
		}
	}
}

func TestStream_ForbidsUnreadableComments(t *testing.T) {
	t.Parallel()
	for event, want := range map[string]Cause{": ping\n\n": "", ": \xff\n\n": Unreadable, ": \x00\n\n": Unreadable, "\x00\n\n": Unreadable} {
		s, _ := startScript(guard(t, Rule{Set: literals(t, "forbidden")}))
		if _, hit := s.Write([]byte(event)); findCause(hit) != want {
			t.Errorf("%q: got %+v, want %q", event, hit, want)
		}
	}
}

func TestStream_SendsNothingAfterAHit(t *testing.T) {
	t.Parallel()
	g := guard(t, Rule{Set: literals(t, "forbidden")}, Rule{Classifier: new(asked)})
	s, events := startScript(g, say(1, 1, "forbidden. "))
	_, first := s.Write([]byte(events[0]))
	s.Resume(new(Calls).With(nameTool("sea")))
	if first == nil || s.Waiting() || len(s.channels) > 0 {
		t.Fatalf("got %+v, and %d running texts", first, len(s.channels))
	}
	for name, call := range map[string]func() ([]byte, *Hit){
		"Write":  func() ([]byte, *Hit) { return s.Write([]byte(events[0])) },
		"Await":  func() ([]byte, *Hit) { return s.Await(t.Context()) },
		"Update": func() ([]byte, *Hit) { return s.Update(nil) },
		"End":    s.End,
	} {
		if out, hit := call(); out != nil || hit != first {
			t.Errorf("%s: got %q and %+v", name, out, hit)
		}
	}
}

func TestStream_WithoutAGuardPassesEverything(t *testing.T) {
	t.Parallel()
	var g *Guard
	calls := new(Calls).With(nameTool("search"))
	s, events := startScript(g, say(1, 1, "forbidden"))
	s.Resume(calls)
	out, hit := s.Await(t.Context())
	if out != nil || hit != nil || g.Denies(calls) || g.CheckToolName("search") != nil {
		t.Errorf("got %q and %+v", out, hit)
	}
	if came, _ := steps(t, s, events); came != "0 -" {
		t.Errorf("%q came out", came)
	}
}

func TestStream_ResumesWithTheWholeNameSoFar(t *testing.T) {
	t.Parallel()
	s, events := startScript(guard(t, Rule{ToolNames: []string{"search"}}), nameTool("ch"))
	s.Resume(new(Calls).With([]wire.Piece{{Kind: wire.PieceTool}}).With(nameTool("se")).With(nameTool("ar")))
	if len(s.channels) != 1 {
		t.Errorf("%d running texts, want 1", len(s.channels))
	}
	if _, hit := steps(t, s, events); findCause(hit) != Tool {
		t.Errorf("got %+v", hit)
	}
}

func TestUpdate_ContinuesOnlyTheTextsThatRun(t *testing.T) {
	t.Parallel()
	type events = [][]wire.Piece
	for name, tc := range map[string]struct {
		before events
		want   Cause
	}{
		"the text runs":                  {events{say(1, 1, "one two ")}, Pattern},
		"it has ended":                   {events{say(1, 1, "one two "), endText(1, 1)}, ""},
		"it has ended in a held event":   {events{say(1, 1, "one "), say(2, 1, "forb"), say(1, 1, "two three"), endText(1, 1)}, Pattern},
		"its beginning was a whole text": {events{say(1, 0, "one two ")}, ""},
	} {
		s, events := startScript(guard(t, Rule{Set: literals(t, "forbidden and longer")}), append(tc.before, say(1, 1, "three"))...)
		for _, event := range events[:len(tc.before)] {
			s.Write([]byte(event))
		}
		s.Update(guard(t, Rule{Set: literals(t, "one two three")}))
		if _, hit := s.Write([]byte(events[len(tc.before)])); findCause(hit) != tc.want {
			t.Errorf("%s: got %+v, want %q", name, hit, tc.want)
		}
	}

	s, list := startScript(guard(t, Rule{Set: literals(t, "forbidden")}), say(1, 1, "one two "), say(1, 1, "three"))
	s.Write([]byte(list[0]))
	s.Update(guard(t, Rule{Set: literals(t, "two ")}))
	if out, hit := s.Write([]byte(list[1])); hit != nil || string(out) != list[1] {
		t.Errorf("after a match in text that was sent: got %q and %+v", out, hit)
	}
}

func TestStream_AsksClassifiersAboutTheDecodedText(t *testing.T) {
	t.Parallel()
	for name, others := range map[string][]Rule{
		"alone":                        nil,
		"beside patterns that skip it": {{Set: literals(t, "other"), SkipText: true}},
	} {
		pieces := say(1, 1, `\u0066orbidden`)
		pieces[0].Coded = true
		s, events := startScript(guard(t, append(others, Rule{Classifier: new(asked)})...), pieces)
		if out, hit := judged(t, s, events); len(out) > 0 || findCause(hit) != Score {
			t.Errorf("%s: got %q and %+v", name, out, hit)
		}
	}
}

func TestStream_AsksClassifiersAfterASegment(t *testing.T) {
	t.Parallel()
	for size, want := range map[int]bool{segment - 1: false, segment: true} {
		s, events := startScript(guard(t, Rule{Classifier: new(asked)}), say(1, 1, strings.Repeat("x", size)))
		s.Write([]byte(events[0]))
		if s.Waiting() != want {
			t.Errorf("after %d bytes: want waiting %t", size, want)
		}
	}

	classifier := new(asked)
	s, events := startScript(guard(t, Rule{Classifier: classifier}), say(1, 1, strings.Repeat("€", shown)), say(1, 1, "end"))
	judged(t, s, events)
	if want := strings.Repeat("€", shown/3) + "end"; classifier.texts[1] != want {
		t.Errorf("the context has %d bytes, want the %d of whole characters", len(classifier.texts[1]), len(want))
	}

	for sum := range uint64(maxSeen + 1) {
		s.remember(sum)
	}
	if len(s.seen) != maxSeen {
		t.Errorf("%d texts are remembered", len(s.seen))
	}
}

func TestSentence(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"One. Two":   "One. ",
		"One.":       "One.",
		"One\n  two": "One\n  ",
		"3.14":       "",
		"one two":    "",
	} {
		if got := text[:sentence([]byte(text))]; got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestTrial_EndsAtItsFirstResult(t *testing.T) {
	t.Parallel()
	w, rt := target(t, "/v1/chat/completions")
	forbidden := chat("forbidden")[0]
	for name, tc := range map[string]struct {
		action  Action
		events  []string
		matches int
		unread  bool
	}{
		"nothing":          {Block, chat("hello"), 0, false},
		"two matches":      {Block, []string{forbidden, forbidden}, 1, false},
		"two redactions":   {Redact, []string{forbidden, forbidden}, 1, false},
		"unreadable first": {Block, []string{"data: {\n\n", forbidden}, 0, true},
		"no events":        {Block, nil, 0, false},
	} {
		trial := Trial{Guard: guard(t, Rule{Set: literals(t, "forbidden"), Action: tc.action})}
		matches := 0
		for _, event := range tc.events {
			if trial.Event(w, rt, []byte(event)) {
				matches++
			}
		}
		if trial.Event(w, rt, nil) || matches != tc.matches || trial.Unread() != tc.unread {
			t.Errorf("%s: %d matches, unread %t", name, matches, trial.Unread())
		}
	}

	for body, want := range map[string][2]bool{`{"a":"hello"}`: {false, true}, `{"a":"forbidden"}`: {true, true}, `{`: {false, false}} {
		for _, action := range []Action{Block, Redact} {
			found, read := guard(t, Rule{Set: literals(t, "forbidden"), Action: action}).Try(w, rt, false, []byte(body))
			if [2]bool{found, read} != want {
				t.Errorf("%s: found %t, read %t", body, found, read)
			}
		}
	}
}

func TestStream_DoesNotRedactAfterTokensThatRevealTheText(t *testing.T) {
	t.Parallel()
	tokens := wire.Piece{Kind: wire.PieceText, Spelled: true, Text: []byte("forbid")}
	text := wire.Piece{Kind: wire.PieceText, At: wire.Region{End: 1}, Text: []byte("forbidden")}
	s, events := startScript(guard(t, Rule{Set: literals(t, "forbidden"), Action: Redact}), []wire.Piece{tokens, text})
	if out, hit := s.Write([]byte(events[0])); len(out) > 0 || findCause(hit) != Pattern {
		t.Errorf("got %q and %+v", out, hit)
	}
}

func TestUpdate_ReturnsAMatchInAHeldEvent(t *testing.T) {
	t.Parallel()
	s, events := startScript(guard(t, Rule{Set: literals(t, "forbidden")}), say(1, 1, "other forb"), say(1, 1, "id"))
	for _, event := range events {
		s.Write([]byte(event))
	}
	if out, hit := s.Update(guard(t, Rule{Set: literals(t, "other")})); len(out) > 0 || findCause(hit) != Pattern {
		t.Errorf("got %q and %+v", out, hit)
	}
}

func TestPlain_AsksOnceAboutAForbiddenAnswer(t *testing.T) {
	t.Parallel()
	w, rt := target(t, "/v1/chat/completions")
	classifier := new(asked)
	_, hit, _ := guard(t, Rule{Classifier: classifier}).Plain(t.Context(), w, rt, []byte(`{"a":"forbidden"}`))
	if findCause(hit) != Score || len(classifier.texts) != 1 {
		t.Errorf("got %+v after asking about %q", hit, classifier.texts)
	}
}
