package reportform_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/console/reportform"
	"andon/internal/domain/monitoring/report"
	"andon/internal/domain/recovery/appeal"
)

// appealDesk keeps appeals in memory. All have the same standing.
type appealDesk struct {
	stored   map[string]appeal.Submission
	standing appeal.Standing
}

func (d *appealDesk) Submit(_ context.Context, s *appeal.Submission, reference report.Receipt) error {
	d.stored[reference.Hash()] = *s
	return nil
}

func (d *appealDesk) Standing(reference report.Receipt) (appeal.Standing, bool) {
	_, known := d.stored[reference.Hash()]
	return d.standing, known
}

func newAppealSite(t *testing.T) (*site, *appealDesk) {
	s, d := newSite(t), &appealDesk{stored: map[string]appeal.Submission{}}
	var err error
	s.Handler, err = reportform.New(reportform.Config{Desk: s, Appeals: d, Source: func(*http.Request) string { return s.from }, Now: func() time.Time { return s.now }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return s, d
}

const refused = "r-5f2a91c0-1k"

func TestFromARefusalToTheOutcome(t *testing.T) {
	t.Parallel()
	s, d := newAppealSite(t)
	for _, after := range []string{"", ".", ","} {
		if _, blank := s.do("GET", "/appeal?request="+refused+after, "", ""); !strings.Contains(blank, `value="`+refused+`"`) {
			t.Error(blank)
		}
	}
	sent := url.Values{"nonce": {report.NewNonce()}, "request": {refused}, "text": {"my reasons"}}.Encode()
	w, got := s.do("POST", "/appeal", asForm, sent)
	reference := receiptIn.FindString(got)
	if _, again := s.do("POST", "/appeal", asForm, sent); w.Code != 201 || receiptIn.FindString(again) != reference || len(d.stored) != 1 {
		t.Fatalf("%d, %d stored: %s", w.Code, len(d.stored), got)
	}
	d.standing = appeal.Standing{Status: appeal.Overturned, Answer: "<i>sorry", Pending: true}
	if _, got := s.do("POST", "/appeal-status", asForm, "reference="+reference); !strings.Contains(got, "not removed the restriction yet") || !strings.Contains(got, "&lt;i&gt;sorry") || strings.Contains(got, "my reasons") {
		t.Error(got)
	}
	if w, _ := s.do("POST", "/appeal-status", asJSON, `{"reference":"`+appeal.ID(report.Receipt(reference))+`"}`); w.Code != 404 {
		t.Errorf("the id instead of the reference: %d", w.Code)
	}
	if w, got := s.do("POST", "/appeal?request="+refused, asJSON, `{"text":"by a program"}`); w.Code != 201 || !strings.Contains(got, `"status":"waiting"`) {
		t.Errorf("%d %s", w.Code, got)
	}
}

func TestInputOfAppealsIsNeverMarkup(t *testing.T) {
	t.Parallel()
	s, _ := newAppealSite(t)
	pages := func(text string) (out []string) {
		_, linked := s.do("GET", "/appeal?request="+url.QueryEscape(text), "", "")
		_, form := s.do("POST", "/appeal", asForm, url.Values{"request": {text}, "text": {text}, "contact": {text}}.Encode())
		_, status := s.do("POST", "/appeal-status", asForm, url.Values{"reference": {text}}.Encode())
		return elements(t, linked+form+status)
	}
	if got, want := pages(`"></textarea><script>x</script><a onclick='y'>`), pages("plain"); !slices.Equal(got, want) {
		t.Errorf("%q\nwant %q", got, want)
	}
}

func TestAppealsHaveLimitsOfTheirOwn(t *testing.T) {
	t.Parallel()
	s, d := newAppealSite(t)
	for i := range 2 * burstAll {
		s.from = fmt.Sprint(i / (burstEach + 1))
		if w, _ := s.do("POST", "/appeal", asJSON, `{"request":"`+refused+`","text":"x"}`); w.Code != 429 && i%(burstEach+1) == burstEach {
			t.Fatalf("appeal %d of one address: %d", burstEach+1, w.Code)
		}
	}
	if w, _ := s.do("POST", "/reports", asJSON, `{"text":"x"}`); len(d.stored) != burstAll || w.Code != 201 {
		t.Errorf("%d appeals were stored, and a report gets %d", len(d.stored), w.Code)
	}
}
