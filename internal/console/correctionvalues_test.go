package console

import (
	"net/url"
	"reflect"
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
)

func TestCorrectionValues_LongListIsMarkedAsPartial(t *testing.T) {
	c := silentFleet().Corrections[0]
	c.Kind, c.Params = correction.Capability, correction.Params{Filter: &correction.Filter{Patterns: slices.Repeat([]string{"a secret phrase"}, 10_000)}}
	a := answers{"/overview": silentFleet(), "/corrections/c-38": c, "/corrections/c-38/preview": api.ChangePreview{}}
	page := a.markup(t, "/corrections/c-38/ratify")
	if says(t, page, "This is only the beginning", `href="/api/v1/corrections/c-38"`); len(page) > 20_000 {
		t.Errorf("the page has %d bytes", len(page))
	}
}

func TestSpendLimit_ChangeAmount(t *testing.T) {
	c := correction.Correction{ID: "c-4", Kind: correction.Rate, Scope: correction.Scope{Keys: []string{"k-1", "k-2"}}, ExpiresAt: night.Add(time.Hour - time.Second),
		Params: correction.Params{Metric: correction.MetricSpend, Amount: "0.5", Window: correction.Window(time.Hour), Per: "key", OnExceed: "queue"}}
	link, err := url.Parse(linkToReplacement(&c, night))
	if err != nil {
		t.Fatal(err)
	}
	f := parseCorrectionLink(link.Query())
	n, ok := f.buildRequest()
	if !ok || !reflect.DeepEqual(n.Params, c.Params) || !reflect.DeepEqual(n.Scope, c.Scope) || n.For != correction.Duration(time.Hour) {
		t.Errorf("%s gives %+v", link, n)
	}
	s := correctionSummary{NewCorrection: n, Preview: &api.Preview{}}
	if all := s.Consequences(); !slices.Contains(all, "This limit replaces c-4 and keeps the amount already spent.") {
		t.Error(all)
	}
	if c.Except = (&correction.Scope{Orgs: []string{"acme"}}); linkToReplacement(&c, night) != "" {
		t.Error("the link drops the exception")
	}
}
