package paging

import (
	"slices"
	"strings"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/sim/sink"
)

// settleDelay is longer than the minute for which an urgent case waits for a roster's page.
const settleDelay = 2 * time.Minute

// expectOpenPages checks the severity and the status of each open page, such as "critical triggered".
func (w *world) expectOpenPages(want ...string) {
	w.t.Helper()
	time.Sleep(settleDelay)
	got := slicesx.Map(w.Pager.PagerDuty.ListOpen(), func(page sink.Page) string { return page.Severity + " " + string(page.Status) })
	if !slices.Equal(got, want) {
		w.t.Fatalf("the open pages are %q, want %q. PagerDuty has:\n%s", got, want, &w.Pager.PagerDuty)
	}
}

func (w *world) expectWakeUps(want waking) {
	w.t.Helper()
	got := w.Pager.PagerDuty.CountWakeUps()
	if got < want.least || got > want.most {
		w.t.Errorf("a person was woken %d times, want %d to %d. PagerDuty has:\n%s", got, want.least, want.most, &w.Pager.PagerDuty)
	}
}

func (w *world) setAnswer(receiver *sink.Sink, answer sink.Answer) {
	w.t.Helper()
	if err := receiver.Answer(answer); err != nil {
		w.t.Fatal(err)
	}
}

// expectChat checks that a chat has got one message for each text, and no other.
func (w *world) expectChat(chat *sink.Sink, texts ...string) {
	w.t.Helper()
	time.Sleep(settleDelay)
	got := slicesx.Map(chat.Taken(), func(m sink.Request) string { return string(m.Payload) })
	if !slices.EqualFunc(got, texts, strings.Contains) {
		w.t.Fatalf("the chat got these messages, want %q:\n%s", texts, strings.Join(got, "\n"))
	}
}
