//go:build slow

package app

import (
	"strings"
	"testing"
)

// TestBlockingRelatedCallersInTheBrowser makes a list of related callers and blocks it. The page that
// follows the list has the true reach at once, although the gateway first has to load the list.
func TestBlockingRelatedCallersInTheBrowser(t *testing.T) {
	in := install(t)
	mallory := in.key(`{"org":"acme","user":"mallory","attributes":["device=d-1"]}`)
	trudy := in.key(`{"org":"acme","user":"trudy","attributes":["device=d-1"]}`)
	in.expect("a call", 200, trudy, "sim-small")
	first, _ := in.expect("a call", 200, mallory, "sim-small")
	in.recorded("model=sim-small", 2)

	in.team(nil, map[string]string{})
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink("lead-1", false))
	b.open("/related?common=true&like=" + first.Get("Andon-Request-Id"))
	b.clicks("Make the list…")
	b.reads("Block the callers on a list")
	if page := strings.Join(strings.Fields(b.says()), " "); !strings.Contains(page, "would have refused 2 recorded requests") {
		t.Fatal("the page does not have the reach: ", page)
	}
	b.clicks("Block them")
	b.reads("Undo")
	in.expect("after the block", 403, trudy, "sim-small")

	b.open("/gateways")
	b.reads("the last change of c-1")
}
