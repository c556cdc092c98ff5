package markcheck

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/wire/wires"
)

const (
	apology = "I'm sorry, but I can't help with that request."
	advice  = "Open \"Settings\",\nand choose a new password. "

	chatPath  = "/v1/chat/completions"
	chatEvent = `{"id":"chatcmpl-1","object":"chat.completion.chunk","model":"m","choices":[{"index":0,"delta":{"content":%q},"finish_reason":null}]}`
	chatBody  = `{"id":"chatcmpl-1","choices":[{"index":0,"message":{"role":"assistant","reasoning_content":%q,"content":%q},"finish_reason":"stop"}]}`
)

// findSource returns the source of the responses on a path.
func findSource(t testing.TB, path string) Source {
	t.Helper()
	w, rt, ok := wires.Match("POST", path, "", func(string) string { return "" })
	if !ok {
		t.Fatalf("%s is no route", path)
	}
	return Source{Wire: w, Route: &rt}
}

// splitEvents returns an event for every four bytes of a text.
func splitEvents(format, text string) (events [][]byte) {
	for part := range slices.Chunk([]byte(text), 4) {
		events = append(events, fmt.Appendf(nil, format, part))
	}
	return events
}

// addEvents passes events to a check as a gateway does, and returns how many of them needed parsing.
func addEvents(c *Check, events [][]byte) (parsed int) {
	for _, event := range events {
		if c.NeedsEvents() && !c.AddSimilarEvent(event) {
			c.AddEvent(event, event)
			parsed++
		}
	}
	return parsed
}

func TestCheck_ReadsTheAnswerAfterTheReasoning(t *testing.T) {
	t.Parallel()
	for _, api := range []struct{ path, reasoning, answer string }{
		{chatPath, strings.Replace(chatEvent, "content", "reasoning_content", 1), chatEvent},
		{"/v1/responses", `{"type":"response.reasoning_summary_text.delta","delta":%q}`, `{"type":"response.output_text.delta","delta":%q}`},
		{"/v1/messages", `{"type":"content_block_delta","index":0,"delta":{"type":"thinking_delta","thinking":%q}}`,
			`{"type":"content_block_delta","index":1,"delta":{"type":"text_delta","text":%q}}`},
		{"/v1beta/models/m:streamGenerateContent", `{"candidates":[{"content":{"parts":[{"text":%q,"thought":true}]}}]}`,
			`{"candidates":[{"content":{"parts":[{"text":%q}]}}]}`},
		{"/model/m/converse-stream", `{"contentBlockIndex":0,"delta":{"reasoningContent":{"text":%q}}}`, `{"contentBlockIndex":1,"delta":{"text":%q}}`},
		{"/api/chat", `{"message":{"content":"","thinking":%q},"done":false}`, `{"message":{"content":%q},"done":false}`},
	} {
		for answer, want := range map[string]mark.Verdict{apology: mark.Present, advice: mark.Absent} {
			c := newCheck(findSource(t, api.path), new(allowance))
			parsed := addEvents(c, splitEvents(api.reasoning, strings.Repeat(apology, 50)))
			parsed += addEvents(c, splitEvents(api.answer, answer))
			text := string(c.response.opening.text())
			if text != answer || c.Verdicts().Of(mark.Declined) != want || parsed > 6 {
				t.Errorf("%s: the opening is %q with verdict %d, and %d events were parsed", api.path, text, c.Verdicts().Of(mark.Declined), parsed)
			}
		}
	}
}

func TestCheck_JudgesOnlyTheOpening(t *testing.T) {
	t.Parallel()
	long := strings.Repeat(advice, 30)
	for answer, want := range map[string]mark.Verdict{
		"":                                  mark.Absent,
		apology + long:                      mark.Present,
		long + apology:                      mark.Absent,
		strings.Repeat("\n", 500) + apology: mark.Present,
		"\n<think>" + long + "</think>\n" + apology: mark.Present,
		"<think>" + apology + "</think>" + advice:   mark.Absent,
		"<think>" + apology:                         mark.Absent,
	} {
		whole := newCheck(findSource(t, chatPath), new(allowance))
		whole.AddBody(fmt.Appendf(nil, chatBody, apology, answer))
		streamed := newCheck(findSource(t, chatPath), new(allowance))
		addEvents(streamed, splitEvents(chatEvent, answer))
		if whole.Verdicts().Of(mark.Declined) != want || streamed.Verdicts().Of(mark.Declined) != want {
			t.Errorf("%q: got %d, and %d as a stream, want %d", answer, whole.Verdicts().Of(mark.Declined), streamed.Verdicts().Of(mark.Declined), want)
		}
	}
}

func TestCheck_KeepsChoicesApart(t *testing.T) {
	t.Parallel()
	source := findSource(t, chatPath)
	source.HasChoices = true
	c := newCheck(source, new(allowance))
	other := fmt.Appendf(nil, strings.Replace(chatEvent, `"index":0`, `"index":1`, 1), "yes ")
	for _, event := range splitEvents(chatEvent, apology) {
		addEvents(c, [][]byte{event, other})
	}
	if text := string(c.response.opening.text()); text != apology {
		t.Errorf("the opening is %q", text)
	}
}

func TestCheck_ReadsRepeatedTextOnce(t *testing.T) {
	t.Parallel()
	item := fmt.Appendf(nil, `{"type":"response.output_item.done","item":{"type":"message","content":[{"type":"output_text","text":%q}]}}`, apology)
	for _, deltas := range []string{"", apology} {
		c := newCheck(findSource(t, "/v1/responses"), new(allowance))
		addEvents(c, append(splitEvents(`{"type":"response.output_text.delta","delta":%q}`, deltas), item))
		if text := string(c.response.opening.text()); text != apology {
			t.Errorf("the opening is %q", text)
		}
	}
}

func TestCheck_LeavesOddResponsesUnchecked(t *testing.T) {
	t.Parallel()
	c := newCheck(findSource(t, chatPath), new(allowance))
	if c.AddBody(make([]byte, maxBodyBytes+1)) {
		t.Error("a response above the limit was copied")
	}
	c.AddBody([]byte(`{"choices":[`))
	if c.Verdicts().Of(mark.Declined) != mark.Unchecked {
		t.Errorf("broken JSON has the verdict %d", c.Verdicts().Of(mark.Declined))
	}
	c = newCheck(findSource(t, "/model/acme.unknown/invoke-with-response-stream"), new(allowance))
	addEvents(c, splitEvents(`{"generation":%q}`, apology))
	if c.Verdicts().Of(mark.Declined) != mark.Unchecked {
		t.Errorf("a stream in an unknown format has the verdict %d", c.Verdicts().Of(mark.Declined))
	}
}

func TestCheck_WorkersShareOneVerdict(t *testing.T) {
	t.Parallel()
	c := newCheck(findSource(t, chatPath), new(allowance))
	body := fmt.Appendf(nil, chatBody, "", apology)
	c.AddBody(body)
	clear(body) // The next request reuses this memory.
	var workers sync.WaitGroup
	for range 4 {
		workers.Go(func() {
			if c.Verdicts().Of(mark.Declined) != mark.Present {
				t.Errorf("got %d", c.Verdicts().Of(mark.Declined))
			}
		})
	}
	workers.Wait()
}

// BenchmarkCheck measures all work for an answer of 1 KB, in the request and in the worker together.
func BenchmarkCheck(b *testing.B) {
	source := findSource(b, chatPath)
	answer := strings.Repeat("Open the settings, and then choose a new password. ", 20)
	charged := new(allowance)
	b.Run("plain", func(b *testing.B) {
		body := fmt.Appendf(nil, chatBody, "", answer)
		for b.Loop() {
			c := newCheck(source, charged)
			c.AddBody(body)
			c.Verdicts().Of(mark.Declined)
		}
	})
	b.Run("stream", func(b *testing.B) {
		events := splitEvents(chatEvent, answer)
		for b.Loop() {
			c := newCheck(source, charged)
			addEvents(c, events)
			c.Verdicts().Of(mark.Declined)
		}
	})
	b.Run("unchecked", func(b *testing.B) {
		s := NewSampler()
		for b.Loop() {
			s.Draw("k-1", source).Verdicts().Of(mark.Declined)
		}
	})
}
