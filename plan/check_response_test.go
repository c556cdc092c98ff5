package plan

import (
	"strings"
	"testing"

	"andon/authority"
	"andon/correction"
)

func TestFindUnsentField(t *testing.T) {
	t.Parallel()
	const failed = "evaluation.failed"
	for name, tc := range map[string]struct {
		trigger Trigger
		want    string // the field at fault
	}{
		"the eval's name":     {Trigger{Signal: failed, Where: map[string]string{"evaluation": "weapons", "model": "large"}, Per: "model"}, ""},
		"a part of that name": {Trigger{Signal: failed, When: `data.evaluation.contains("data.weapons")`}, ""},
		"a method of data":    {Trigger{Signal: failed, When: `data.size() > 2`}, ""},
		"an open type":        {Trigger{Signal: "report.customer", Where: map[string]string{"domain": "weapons"}}, ""},
		"a declared field":    {Trigger{Signal: "report.public", Where: map[string]string{"desk": "a"}}, ""},
		"other data":          {Trigger{Signal: failed, Where: map[string]string{"domain": "weapons"}}, "where.domain"},
		"other data in when":  {Trigger{Signal: failed, When: `score > 1 && data["domain"] == "weapons"`}, "when"},
		"another source":      {Trigger{Signal: failed, Where: map[string]string{"source": "ci"}}, "where.source"},
		"a caller":            {Trigger{Signal: failed, Per: "key"}, "per"},
		"a report":            {Trigger{Signal: "report.researcher", When: `data.domain == "weapons"`}, "when"},
	} {
		p := &Plan{Signals: []SignalType{{Name: "report.public", Fields: []string{"desk"}}}}
		field, why := p.findUnsentField(&tc.trigger)
		if why == "" {
			field = ""
		}
		if field != tc.want {
			t.Errorf("%s: got %q (%s), want %q", name, field, why, tc.want)
		}
	}
}

func TestExplainWeakContainment(t *testing.T) {
	t.Parallel()
	prohibit := correction.Correction{Kind: correction.Use, Params: correction.Params{UseCase: "weapons"}, Scope: correction.Scope{Models: []string{"large", "preview"}}}
	inferred := prohibit
	inferred.Params.Basis = "inferred"
	stop := func(mode correction.Mode, models ...string) correction.Correction {
		return correction.Correction{Kind: correction.Stop, Mode: mode, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{Models: models}}
	}
	for name, tc := range map[string]struct {
		all  []correction.Correction
		want string
	}{
		"a declared use":         {[]correction.Correction{prohibit}, "almost nobody on large"},
		"one model is left":      {[]correction.Correction{prohibit, stop("", "preview")}, "almost nobody on large, because"},
		"shadow mode":            {[]correction.Correction{stop(correction.Shadow)}, "restricts nobody, because"},
		"both models are closed": {[]correction.Correction{prohibit, stop("", "preview", "large")}, ""},
		"a classifier":           {[]correction.Correction{inferred}, ""},
	} {
		got := explainWeakContainment(tc.all)
		if !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestLooksLikeAuthority(t *testing.T) {
	t.Parallel()
	for contact, want := range map[[2]string]bool{
		{"cal-oes", "desk@mailbox.test"}:             true,
		{"desk", "incidents@authority.example"}:      true,
		{"desk", "incidents@agency.gov.uk"}:          true,
		{"desk", "https://reports.ec.europa.eu/in"}:  true,
		{"mexico-office", "governance@mailbox.test"}: false,
		{"authors", "desk@gov.mailbox.test"}:         false,
	} {
		k := Contact{Name: contact[0], Channels: []Channel{{Address: contact[1]}}}
		if got := looksLikeAuthority(&k); got != want {
			t.Errorf("%v: got %v", contact, got)
		}
	}
}

func TestFrontierExample_OnCallStopsAndAnotherConfirms(t *testing.T) {
	t.Parallel()
	p := load(t, "frontier")
	for _, level := range []string{"L3", "L4"} {
		answer := authority.Ask(p.Authority, true, authority.Question{Act: authority.Tighten, Kind: "stop", Level: level, TermsForbid: true})
		if !answer.May(authority.SetOf(authority.Responder)) || answer.Approvals == 0 {
			t.Errorf("%s: %+v", level, answer)
		}
	}
	if got := p.Audiences()["authority-desk"]; got != "authorities" {
		t.Errorf("the authority's audience is %q", got)
	}
}
