package legalorder

import (
	"encoding/json/jsontext"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
)

var deadline = time.Date(2027, 1, 15, 12, 0, 0, 0, time.UTC)

func newOrder() api.NewLegalOrder {
	return api.NewLegalOrder{Text: "Not in Italy.", Issuer: "Example Authority", Reference: "2026/114", Basis: "Example Act",
		Scope: correction.Scope{Countries: []string{"IT"}}, Deadline: deadline}
}

func TestCheckNamesTheField(t *testing.T) {
	for field, change := range map[string]func(*api.NewLegalOrder){
		"issuer":    func(x *api.NewLegalOrder) { x.Issuer = "" },
		"basis":     func(x *api.NewLegalOrder) { x.Basis = "a\nb" },
		"text":      func(x *api.NewLegalOrder) { x.Text = strings.Repeat("x", MaxText+1) },
		"document":  func(x *api.NewLegalOrder) { x.Document = "abcd" },
		"beyond[0]": func(x *api.NewLegalOrder) { x.Beyond = []string{""} },
		"deadline":  func(x *api.NewLegalOrder) { x.Deadline = time.Time{} },
		"until":     func(x *api.NewLegalOrder) { x.Until = deadline },
	} {
		x := newOrder()
		change(&x)
		if err := Check(&x, deadline); err == nil || api.AsProblem(err).Field != field {
			t.Errorf("%s: %v", field, err)
		}
	}
}

func recorded(t *testing.T) Recorded {
	x := newOrder()
	if err := Check(&x, deadline); err != nil {
		t.Fatal(err)
	}
	return Recorded{ID: "lo-1", LegalOrderTerms: x.LegalOrderTerms}
}

func TestTheCorrectionOfAnOrderIsValidAndCitesIt(t *testing.T) {
	o, now := recorded(t), deadline.Add(-time.Hour)
	c := o.Correction(api.Comply{Unknown: "include", AtDeadline: true}, now)
	if err := c.Validate(now); err != nil || c.Status() != 451 || c.LegalOrder != "Example Authority, 2026/114" || !c.StartsAt.Equal(deadline) || c.Scope.Unknown != "include" {
		t.Errorf("%v %+v", err, c)
	}
	if c := o.Correction(api.Comply{AtDeadline: true}, deadline.Add(time.Hour)); !c.StartsAt.IsZero() {
		t.Errorf("after the deadline it begins at %s, not at once", c.StartsAt)
	}
}

func TestFeasibilityIsNeverBetterThanWhatIsKnown(t *testing.T) {
	countries := func(unknown int64) []api.DimensionView {
		return []api.DimensionView{{Dimension: "countries", Unknown: unknown, Rule: "excluded"}}
	}
	for _, c := range []struct {
		want     string
		coverage api.Coverage
		beyond   []string
	}{
		{Fully, api.Coverage{Points: 2, Answered: 2, Recorded: 9, Dimensions: countries(0)}, nil},
		{Partly, api.Coverage{Points: 2, Answered: 2, Recorded: 9, Dimensions: countries(1)}, nil},
		{Partly, api.Coverage{Points: 2, Answered: 2, Recorded: 9}, []string{"users under 18"}},
		{Not, api.Coverage{Points: 2, Answered: 1, Recorded: 9, Dimensions: countries(9)}, nil},
		{Unknown, api.Coverage{Points: 2, Answered: 1, Recorded: 9, Dimensions: countries(0)}, nil},
		{Unknown, api.Coverage{Points: 2, Answered: 2}, nil},
	} {
		f := Assess(&api.LegalOrderTerms{Beyond: c.beyond}, &api.Preview{Coverage: c.coverage})
		if f.Enforceable != c.want || (len(f.Gaps) == 0) != (c.want == Fully) {
			t.Errorf("%+v: %s, want %s: %q", c.coverage, f.Enforceable, c.want, f.Gaps)
		}
	}
}

func TestEveryShortfallIsListed(t *testing.T) {
	hour := func(n time.Duration) time.Time { return deadline.Add(n * time.Hour) }
	for want, change := range map[string]func(*Statement, *Measure){
		"": func(*Statement, *Measure) {},
		"no correction enforced the legal order from 2027-01-15T12:00:00Z to 2027-01-15T13:00:00Z": func(_ *Statement, m *Measure) { m.From = hour(1) },
		"no correction enforced the legal order from 2027-01-15T14:00:00Z to 2027-01-15T17:00:00Z": func(_ *Statement, m *Measure) { m.State, m.Until = "lifted", hour(2) },
		"no correction enforced the legal order from 2027-01-15T12:00:00Z to 2027-01-15T17:00:00Z": func(s *Statement, _ *Measure) { s.Measures = nil },
		"no correction enforced the legal order from 2027-01-15T13:00:00Z to 2027-01-15T14:00:00Z": func(s *Statement, m *Measure) {
			second := *m
			m.State, m.Until, second.From = "lifted", hour(1), hour(2)
			s.Measures = append(s.Measures, second)
		},
		"no correction enforced the legal order from 2027-01-15T15:00:00Z to 2027-01-15T16:00:00Z": func(_ *Statement, m *Measure) {
			m.Changes = []string{"lifted at 2027-01-15T15:00:00Z, entry 5", "restored at 2027-01-15T16:00:00Z, entry 6"}
		},
		"c-1 temporarily applied to only a percentage": func(_ *Statement, m *Measure) {
			m.Share, m.Changes = 1, []string{"shared at 2027-01-15T15:00:00Z, entry 5"}
		},
		"temporarily exempted some callers": func(_ *Statement, m *Measure) {
			m.Changes = []string{"excepted at 2027-01-15T15:00:00Z, entry 5", "set back at 2027-01-15T16:00:00Z, entry 6"}
		},
		"no correction enforces the legal order yet":          func(s *Statement, m *Measure) { s.At, m.State, m.From = hour(-1), "scheduled", deadline },
		"gateway gw-1 has not confirmed":                      func(_ *Statement, m *Measure) { m.Effect.Points[0].State = "stale" },
		"no known gateway":                                    func(_ *Statement, m *Measure) { m.Effect = api.Effect{} },
		"no probe (test request) has verified correction c-1": func(_ *Statement, m *Measure) { m.Verified = nil },
		"for correction c-1 is bypassed":                      func(_ *Statement, m *Measure) { m.Verified = jsontext.Value(`{"state":"bypassed"}`) },
		"different scope":                                     func(_ *Statement, m *Measure) { m.Scope.Orgs = []string{"acme"} },
		"different exceptions":                                func(_ *Statement, m *Measure) { m.Except = &correction.Scope{Orgs: []string{"acme"}} },
		"different restriction":                               func(_ *Statement, m *Measure) { m.Params.Mode = "allow_only" },
		"applies to only 10%":                                 func(_ *Statement, m *Measure) { m.Share = 0.1 },
		"c-1 expires at":                                      func(_ *Statement, m *Measure) { m.Until = hour(6) },
		"a gap":                                               func(s *Statement, _ *Measure) { s.Feasibility.Gaps = []string{"a gap"} },
	} {
		o := recorded(t)
		s := &Statement{Order: o, At: hour(5), Measures: []Measure{{ID: "c-1", State: "active", Kind: o.Kind, Params: o.Params, Scope: o.Scope, From: hour(-2),
			Effect: api.Effect{Desired: 1, Points: []api.PointEffect{{Name: "gw-1", State: "synced"}}}, Verified: jsontext.Value(`{"state":"effective"}`)}}}
		change(s, &s.Measures[0])
		s.upgradeLegacyMeasures()
		if got := s.shortfalls(); want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.Contains(got[0], want)) {
			t.Errorf("%q, want only %q", got, want)
		}
	}
}
