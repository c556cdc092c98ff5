package console

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/order"
)

func TestChart(t *testing.T) {
	at := time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)
	traffic := &api.Traffic{Since: at, Until: at.Add(70 * time.Second), Slot: 10, Missing: []api.MissingRecord{{Gateway: "gw-1", Until: at.Add(35 * time.Second)}}}
	m := &order.ModelTraffic{Model: "m", Served: []int64{10, 10, 20, 0, 0, 0, 999}, Refused: []int64{0, 0, 0, 20, 1, 0, 999}, Failed: []int64{0, 0, 0, 0, 0, 3, 0}}
	if got := sums(traffic, m, 3, wereServed); len(got) != 3 || got[0] != 20 || got[1] != 20 || got[2] != 0 {
		t.Errorf("%v: the last slot is not over, and two make one point", got)
	}
	if got := sums(traffic, m, 4, wereServed); len(got) != 3 {
		t.Errorf("%v", got)
	}
	c := draw(traffic, m, 6, 36, 26)
	if c.Served != "M0 26V14H8V2H12V26H24V26Z" {
		t.Error("served:", c.Served)
	}
	if c.Restricted != "M12 27h3v9h-3zM16 27h3v2h-3z" || c.Failed != "M20 27h3v2h-3z" || c.Unknown != "M0 26H14" || c.Says != "40 served, 21 refused, cut or answered by a fallback, 3 failed" {
		t.Errorf("%+v", c)
	}
	c.mark(traffic, at.Add(35*time.Second), `<b>"`, "/corrections/c-1")
	c.mark(traffic, at.Add(-time.Second), "before", "")
	c.Says = `"><script>`
	svg, err := c.Large()
	if err != nil || len(c.Marks) != 1 || !strings.Contains(string(svg), `<path class="l2" d="M14 0V36"/>`) || strings.Contains(string(svg), "<script") {
		t.Errorf("%s: %v", svg, err)
	}
	m.Served[6] = 3
	if n := aMinute(traffic, m, at.Add(65*time.Second), wereServed...); n != 38 {
		t.Errorf("%d in the last minute, want half of the first slot, and the others", n)
	}
	if n := aMinute(traffic, m, at.Add(60*time.Second), wereServed...); n != 43 {
		t.Errorf("%d in the last minute, at the beginning of a slot", n)
	}
	if c := draw(&api.Traffic{Since: at, Until: at.Add(time.Minute), Slot: 60}, &order.ModelTraffic{}, 6, 36, 26); c.Served != "" || c.Says != "0 served" {
		t.Errorf("without a whole slot: %+v", c)
	}
}

func TestWhomALinkRestricts(t *testing.T) {
	for want, callers := range map[string][]order.RequestCaller{
		"":                                     {{User: "00aa"}, {}},
		"/stop?key=k-1&key=k-2&model=large":    {{Key: "k-1", Org: "acme"}, {Key: "k-2"}, {Key: "k-1"}},
		"/stop?model=large&org=%3Cb%3E%26a%3D": {{Org: "<b>&a="}},
	} {
		if got := restrict("large", callers); got != want {
			t.Errorf("%v: %s, want %s", callers, got, want)
		}
	}
}
