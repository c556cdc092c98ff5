package control

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// TestTheHeldGetTheirFallbackFirst checks that a stop is split if it affects a dependant on
// the hold-down list. That dependant's stop, with its fallback, is the earlier order, and
// no caller is restricted less than the stop requires.
func TestTheHeldGetTheirFallbackFirst(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules(house, func(p *plan.Plan) { p.Dependants[0].HoldDown = true })
		var pv api.Preview
		w.ok(200, "POST", "/corrections/preview", stopLarge, &pv)
		if len(pv.HoldDown) != 1 || pv.HoldDown[0].Model != "sim-small" || pv.HoldDown[0].Name != "support-customers" || len(pv.HoldDown[0].Contacts) == 0 {
			t.Fatalf("%s", jsonText(pv.HoldDown))
		}
		v := w.create(stopLarge)
		first := w.get("c-2")
		if v.ID != "c-1" || v.Except == nil || strings.Join(v.Except.Orgs, " ") != "globex" || v.Fallback != "" {
			t.Fatalf("%s", jsonText(v))
		}
		if strings.Join(first.Scope.Orgs, " ") != "globex" || first.Params.Level != "L3" || first.Fallback != "sim-small" || first.Revision >= v.Revision || first.Ratification == nil {
			t.Fatalf("%s", jsonText(first))
		}
		if !strings.Contains(jsonText(v.Warnings), "switches to the fallback model sim-small first") {
			t.Errorf("%s", jsonText(v.Warnings))
		}
		var list api.DependantList
		w.ok(200, "GET", "/dependants", "", &list)
		if len(list.Dependants) != 1 || !list.Dependants[0].OnFallback || strings.Join(list.Dependants[0].Corrections, " ") != "c-2" {
			t.Errorf("%s", jsonText(list))
		}

		// With an override, which is recorded, the stop excepts nobody.
		v = api.Correction{}
		firstEntry := w.log.Size()
		w.ok(201, "POST", "/corrections?hold_down=override", stopLarge, &v)
		if v.ID != "c-3" || v.Except != nil {
			t.Fatalf("%s", jsonText(v))
		}
		found := false
		for i := firstEntry; i < w.log.Size(); i++ { // Notices may have been written since.
			resp := w.do("GET", apiRoot+"/ledger/entries/"+entryNumber(i), "", nil)
			found = found || strings.Contains(bodyText(t, resp), `"hold_down_overridden":["support-customers"]`)
		}
		if !found {
			t.Error("that it was overridden is not in the record")
		}
		w.bad(400, "invalid_query", "POST", "/corrections?hold_down=yes", stopLarge)
		w.bad(400, "invalid_query", "POST", "/corrections?hold=override", stopLarge)

		// If the fallback is not possible, the stop is applied all the same, with a warning.
		for body, why := range map[string]string{
			`{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"r"}`:                                      "sim-small is also stopped",
			`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"except":{"users":["u"]},"reason":"r"}`: "its own exceptions",
			`{"kind":"stop","params":{"level":"L4"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"r"}`:        "permits no fallback",
		} {
			n := w.count()
			v := w.create(body)
			if !strings.Contains(jsonText(v.Warnings), why) || w.count() != n+1 {
				t.Errorf("%s: %s", body, jsonText(v.Warnings))
			}
		}
		// A stop that does not block, does not affect the dependant or is in shadow mode is a
		// single correction.
		for _, body := range []string{
			`{"kind":"stop","params":{"level":"L1"},"scope":{"models":["sim-large"]},"reason":"r"}`,
			`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`,
			`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"],"orgs":["acme"]},"reason":"r"}`,
			`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"except":{"orgs":["globex"]},"reason":"r"}`,
			`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"mode":"shadow","reason":"r"}`,
			`{"kind":"access","params":{"mode":"block"},"scope":{"models":["sim-large"]},"reason":"r"}`,
		} {
			n := w.count()
			if w.create(body); w.count() != n+1 {
				t.Errorf("split: %s", body)
			}
		}
		w.restart()
		if w.get("c-2").Fallback != "sim-small" {
			t.Error("after a restart")
		}
	})
}

func (w *world) count() int {
	var list api.CorrectionList
	w.ok(200, "GET", "/corrections", "", &list)
	return len(list.Corrections)
}

func TestTermsAreAQuestionOfTheirOwn(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(append([]authority.Rule{
			{Name: "against terms", Acts: []authority.Act{authority.Tighten}, TermsForbid: true, Roles: []authority.Role{authority.Commander, authority.Administrator}, Approvals: 2, Within: anHour},
		}, house[0], house[2], house[4]), func(p *plan.Plan) {
			p.Terms[0].Clauses = []plan.TermClause{
				{Kinds: []string{"use"}, Word: plan.Forbidden, Section: "7.1"},
				{Kinds: []string{"rate"}, Word: plan.WithNotice, Notice: anHour, Section: "7.2"},
			}
			p.Org = "acme"
		})
		use := `{"kind":"use","params":{"use_case":"coding","basis":"declared","action":"block"},"scope":{"models":["sim-large"]},"reason":"r"}`
		var pv api.Preview
		w.ok(200, "POST", "/corrections/preview", use, &pv)
		if len(pv.Terms) != 1 || pv.Terms[0].Org != "globex" || pv.Terms[0].Word != "forbidden" || pv.Terms[0].Section != "7.1" || !strings.Contains(jsonText(pv.Warnings), "do not permit this correction") {
			t.Fatalf("%s", jsonText(pv))
		}
		// A responder may tighten, but not in breach of a customer's terms.
		w.token = tok["res"]
		if p := w.bad(403, "not_authorised", "POST", "/corrections", use); !strings.Contains(p.Detail, "against terms") {
			t.Errorf("%+v", p)
		}
		w.create(strings.Replace(use, `"models":["sim-large"]`, `"orgs":["acme"]`, 1)) // affects no customer whose terms forbid it
		w.create(strings.Replace(use, `},"reason"`, `},"except":{"orgs":["globex"]},"reason"`, 1))
		w.token = tok["com"]
		if v := w.create(use); v.Ratification == nil || v.Ratification.Approvals != 2 {
			t.Fatalf("%s", jsonText(v))
		}
		// It is allowed after the notice period of the terms.
		w.token = tok["res"]
		rate := `{"kind":"rate","params":{"metric":"requests","limit":10,"window":"1m"},"scope":{"orgs":["globex"]},"reason":"r"%s}`
		for starts, permitted := range map[string]bool{"": false, "30m": false, "61m": true} {
			extra := ""
			if starts != "" {
				extra = `,"starts_at":"` + in(t, starts) + `"`
			}
			body := strings.Replace(rate, "%s", extra, 1)
			status, p, _ := w.by(w.token, "POST", "/corrections", body)
			if permitted != (status == 201) {
				t.Errorf("%s: %d %v", starts, status, p)
			}
		}
	})
}

func TestThePolicyThatCustomersRead(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		var v api.CorrectionPolicy
		if _, p := w.anyone("GET", "/correction-policy", "", &v); p != nil || len(v.Kinds) < 8 || v.Yours != nil || v.Refusal.Code != "andon_correction" {
			t.Fatal(p, jsonText(v))
		}
		w.rules(house, nil)
		key := w.secretOf(`{"org":"globex"}`)
		resp := w.do("GET", apiRoot+"/correction-policy", "", &v, "Authorization", "Bearer "+key)
		if resp.StatusCode != 200 || v.Yours == nil || v.Yours.Org != "globex" || v.Yours.Terms != "globex-agreement" || len(v.Yours.Dependants) != 1 || v.Yours.Dependants[0].Fallback != "sim-small" {
			t.Fatalf("%s", jsonText(v))
		}
		seen := ""
		for _, k := range v.Yours.Kinds {
			seen += k.Kind + k.Level + "=" + k.Word + " "
		}
		if !strings.Contains(seen, "stopL3=permitted") || !strings.Contains(seen, "stopL4=notice") {
			t.Error(seen)
		}
		if s := jsonText(v); strings.Contains(s, "acme-") || strings.Contains(s, "globex-desk") {
			t.Error("it shows contacts or other customers")
		}
		other := api.CorrectionPolicy{}
		w.do("GET", apiRoot+"/correction-policy", "", &other, "Authorization", "Bearer "+w.secretOf(`{"org":"acme"}`))
		if other.Yours == nil || other.Yours.Terms != "" || len(other.Yours.Dependants) != 0 {
			t.Errorf("%s", jsonText(other.Yours))
		}
		for _, bad := range []string{"Bearer ak_nonsense", "Bearer " + w.token, "Basic x", "Bearer"} {
			if resp := w.do("GET", apiRoot+"/correction-policy", "", nil, "Authorization", bad); resp.StatusCode != 401 {
				t.Errorf("%.12s: %d", bad, resp.StatusCode)
			}
		}
	})
}

func entryNumber(n uint64) string { return strconv.FormatUint(n, 10) }

func bodyText(t *testing.T, resp *http.Response) string {
	t.Helper()
	data, err := io.ReadAll(resp.Body)
	must(t, err)
	return string(data)
}

func in(t *testing.T, d string) string {
	t.Helper()
	x, err := time.ParseDuration(d)
	must(t, err)
	return time.Now().Add(x).UTC().Format(time.RFC3339)
}

// secretOf creates a caller's key and returns its secret.
func (w *world) secretOf(body string) string {
	w.t.Helper()
	var v api.Key
	w.ok(201, "POST", "/keys", body, &v)
	return v.Secret
}

func TestADependantIsNotOnAFallbackThatRefusesIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules(house, func(p *plan.Plan) { p.Dependants[0].HoldDown = true })
		w.create(stopLarge)
		for _, x := range []struct {
			then string
			on   bool
			ids  string
		}{
			{`"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"],"models":["sim-small"]}`, true, "c-2"},
			{`"kind":"access","params":{"mode":"block"},"scope":{"users":["u-1"],"models":["sim-small"]}`, true, "c-2 c-4"},
			{`"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]}`, false, "c-2 c-4 c-5"},
		} {
			w.create(`{` + x.then + `,"reason":"r"}`)
			var list api.DependantList
			if w.ok(200, "GET", "/dependants", "", &list); list.Dependants[0].OnFallback != x.on || strings.Join(list.Dependants[0].Corrections, " ") != x.ids {
				t.Errorf("after %s: %s", x.then, jsonText(list))
			}
		}
	})
}
