package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func blockOf(scope string) string {
	return `{"kind":"access","params":{"mode":"block"},"scope":` + scope + `,"reason":"r"}`
}

func TestAKeyInTheWrongCaseIsRefused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.ok(201, "POST", "/keys", `{"org":"acme"}`, new(api.Key))
		for _, tc := range [][3]string{
			{"/corrections", blockOf(`{"keys":["K-1"]}`), "scope.keys[0]"},
			{"/corrections/preview", blockOf(`{"when":"key == 'K-1'"}`), "scope.when"},
			{"/corrections", blockOf(`{"all":true},"except":{"keys":["K-1"]}`), "except.keys[0]"},
			{"/proposals", `{"threat":"account_misuse","scope":{"keys":["K-1"]}}`, "scope.keys[0]"},
			{"/signals", `{"type":"misuse","title":"t","subject":{"keys":["K-1"]}}`, "subject.keys[0]"},
			{"/incidents", `{"title":"t","subject":{"keys":["K-1"]}}`, "subject.keys[0]"},
		} {
			if p := w.bad(422, "invalid_field", "POST", tc[0], tc[1]); p.Field != tc[2] || !strings.Contains(p.Detail, "k-1") {
				t.Errorf("%s: %+v", tc[0], p)
			}
		}
		var list api.ProposalList
		w.ok(200, "POST", "/proposals", `{"threat":"account_misuse","scope":{"keys":["k-1"]},"preview":false}`, &list)
		if orgs := list.Proposals[1].Correction.Scope.Orgs; len(orgs) != 1 || orgs[0] != "acme" {
			t.Errorf("after the key comes %+v", list.Proposals[1])
		}
	})
}

func TestAVerdictWarnsWhileNoKeyExists(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.ok(201, "POST", "/keys", `{"org":"acme"}`, new(api.Key))
		w.ok(201, "POST", "/incidents", `{"title":"t"}`, new(api.Incident))
		id := w.create(blockOf(`{"keys":["k-2"]},"incident":"i-1"`)).ID
		for _, warns := range []bool{true, false} {
			var v api.Correction
			var in api.Incident
			w.ok(200, "GET", "/corrections/"+id, "", &v)
			w.ok(200, "GET", "/incidents/i-1", "", &in)
			if strings.Contains(v.Verified.Warning, "k-2") != warns || in.Corrections[0].Warning != v.Verified.Warning {
				t.Errorf("%+v %+v", v.Verified, in.Corrections)
			}
			w.ok(201, "POST", "/keys", `{"org":"acme"}`, new(api.Key))
		}
	})
}

func TestAKeyOfAnotherOrgIsWarnedOfAndProposedAlone(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.ok(201, "POST", "/keys", `{"org":"acme"}`, new(api.Key))
		w.ok(201, "POST", "/keys", `{"org":"globex"}`, new(api.Key))
		const scope = `{"keys":["k-1","k-2"],"orgs":["acme"]}`
		var v api.Correction
		w.ok(200, "GET", "/corrections/"+w.create(blockOf(scope)).ID, "", &v)
		if !strings.Contains(v.Verified.Warning, "k-2 never matches, because it belongs to organization globex") {
			t.Errorf("%+v", v.Verified)
		}
		var list api.ProposalList
		w.ok(200, "POST", "/proposals", `{"threat":"account_misuse","scope":`+scope+`,"preview":false}`, &list)
		for i, want := range []string{"key k-1 or k-2", "org acme or globex"} {
			if got := list.Proposals[i+1].Correction.Scope.String(); got != want {
				t.Errorf("%q, want %q", got, want)
			}
		}
	})
}

func TestTheNextStepCoversEachSignal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for second, want := range map[string]string{`{"users":["eve"]}`: "restrict user=eve): andon block user=bob org=acme", `{"keys":["k-4"]}`: "user=bob org=acme): andon block key=k-4"} {
			w := newWorld(t, nil)
			var cases []string
			for _, subject := range []string{`{"users":["bob"],"orgs":["acme"]}`, second} {
				var x api.Signal
				w.ok(201, "POST", "/signals", `{"type":"report.customer","source":"desk","topic":"misuse","title":"a","subject":`+subject+`}`, &x)
				if id := `"` + x.Case + `"`; len(cases) == 0 || cases[0] != id {
					cases = append(cases, id)
				}
			}
			var in api.Incident
			w.ok(201, "POST", "/incidents", `{"title":"t","cases":[`+strings.Join(cases, ",")+`]}`, &in)
			if !strings.Contains(in.NextStep, want) {
				t.Errorf("%q lacks %q", in.NextStep, want)
			}
		}
	})
}
