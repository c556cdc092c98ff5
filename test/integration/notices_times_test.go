package integration

import (
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

// findLastLine returns the line of a text that has some words.
func findLastLine(text, words string) (found string) {
	for line := range strings.Lines(text) {
		if strings.Contains(line, words) {
			found = line
		}
	}
	return found
}

func TestTheLastMessageHasTheReadersTimes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.apply("orgs: [globex], models: [large], criticality: high, notice: 15m, contacts: [globex-desk]}", "orgs: [globex], models: [large], criticality: high, notice: 15m, contacts: [globex-desk]},"+
			" {name: b, orgs: [initech], models: [large], criticality: high, notice: 15m, contacts: [initech-desk]}, {name: c, orgs: [acme], models: [large], criticality: high, notice: 15m, contacts: [press]}")
		day := func() string { // lets a day pass
			w.ahead.Add(int64(24 * time.Hour))
			return "until " + w.cfg.Now().UTC().Format("2 Jan 2006")
		}
		w.do(201, "POST /incidents", `{"title":"t","severity":"SEV-2"}`, nil)
		w.pull(`,"incident":"i-1","fallback":"none"`)
		w.hears("globex-desk", "first")
		day()
		w.do(201, "POST /corrections", `{"kind":"capability","params":{"disable":["tools"]},"scope":{"models":["large"]},"reason":"r","incident":"i-1"}`, nil)
		w.hears("globex-desk", "first", "update")
		excepted := day()
		w.do(200, "POST /corrections/c-1/except", `{"except":{"orgs":["globex"]},"reason":"r"}`, nil)
		w.hears("globex-desk", "first", "update", "update")
		day()
		w.do(200, "POST /corrections/c-1/except", `{"except":{"orgs":["acme"],"users":["u"]},"reason":"r"}`, nil)
		lifted := day()
		w.lift("c-1")
		w.hears("initech-desk", "first", "update", "update")
		w.hears("press", "first", "update", "update")
		day()
		w.lift("c-2")
		for contact, want := range map[string]struct {
			until string
			exact bool
		}{"globex-desk": {excepted, true}, "initech-desk": {lifted, true}, "press": {lifted, false}} {
			line := findLastLine(w.hears(contact, "first", "update", "update", "last").Text, "stopped")
			if !strings.Contains(line, want.until) || strings.Contains(line, "some or all") == want.exact {
				t.Errorf("%s: want %+v: %s", contact, want, line)
			}
		}
	})
}
