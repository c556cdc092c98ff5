package console

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"andon/api"
	"andon/order"
)

func TestHolds_NoOtherRequestTakesThePlaceOfADecidedOne(t *testing.T) {
	a := answers{"/overview": api.Overview{}, "/holds": api.HoldList{Holds: []order.Hold{{ID: "h-2", Correction: "c-1"}, {ID: "h-3", Correction: "c-1"}}}}
	for path, want := range map[string]string{"/holds?decided=release": "You allowed the request", "/holds?hold=h-1": "no longer held"} {
		says(t, a.page(t, path), want, "Review 2 held requests")
		if strings.Contains(a.markup(t, path), "<form") {
			t.Errorf("%s has the buttons of another request", path)
		}
	}
	// A live update tells rows apart by their first link, so that it does not replace the one under the pointer.
	links := regexp.MustCompile(`(?s)<li id="hold-.*?href="([^"]+)"`).FindAllStringSubmatch(a.markup(t, "/holds"), -1)
	if len(links) != 2 || links[0][1] == links[1][1] {
		t.Errorf("two rows need two different links: %q", links)
	}
}

func TestRequest_OffersToRestrictTheKeyOfAUser(t *testing.T) {
	if page := traffic().markup(t, "/requests/r-0a1b2c3d-1"); !strings.Contains(page, `href="/corrections/new?key=k-1">Restrict this API key`) {
		t.Errorf("no link restricts the key on all models: %s", page)
	}
}

func TestCase_FoldsAllButThreeSignals(t *testing.T) {
	var k api.TriageCase
	k.ID = "t-1"
	for i := range 5 {
		var s api.Signal
		s.ID, s.Text = fmt.Sprint("s-", i), "unusual usage"
		k.Signals = append(k.Signals, s)
	}
	a := answers{"/overview": api.Overview{}, "/cases/t-1": k, "/requests": api.RequestList{}}
	shown, folded, _ := strings.Cut(a.markup(t, "/triage/t-1"), "2 more signals")
	if !strings.Contains(shown, "s-2,") || !strings.Contains(folded, "s-3,") {
		t.Errorf("shown: %s\nfolded: %s", shown, folded)
	}
}

func TestLayout_IconIsAllowedByThePolicy(t *testing.T) {
	layout, err := pages.ReadFile("pages/layout.html")
	if err != nil {
		t.Fatal(err)
	}
	icon := regexp.MustCompile(`rel="icon" href="/(static/[^?"]+)`).FindSubmatch(layout)
	if icon == nil {
		t.Fatal("the policy allows only images from the console's own address")
	}
	if _, err := static.ReadFile(string(icon[1])); err != nil {
		t.Error(err)
	}
}
