package control

import (
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

const breachIncident = `{"title":"Project Zebra leaks","harm":[{"harm":"cyber_breach"}]}`

func (w *world) listRegimes(names ...string) map[string]string {
	return w.rules(nil, func(p *plan.Plan) {
		p.Regimes = nil
		for _, name := range names {
			p.Regimes = append(p.Regimes, plan.Regime{Name: name, Owner: "leads"})
		}
	})
}

func (w *world) expectFiling(id, state string) (v api.Filing) {
	w.t.Helper()
	if w.ok(200, "GET", "/filings/"+id, "", &v); v.State != state {
		w.t.Fatalf("want the state %s: %+v", state, v)
	}
	return v
}

func (w *world) exportFiling(id, query string) string {
	data, err := io.ReadAll(w.do("GET", apiRoot+"/filings/"+id+"/document"+query, "", nil).Body)
	must(w.t, err)
	return string(data)
}

func TestFilings_FromDraftToAmendment(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		tok := w.listRegimes("eu-nis2")
		w.open(breachIncident)
		finalize := func() api.PendingAct { return w.asked(tok["com"], "/filings/f-2/finalize", "") }
		w.ok(200, "POST", "/filings/f-1/fields", `{"name":"malicious","text":"PROJECT zebra was attacked"}`, nil)
		w.bad(409, "out_of_order", "POST", "/filings/f-2/sent", `{}`)
		w.bad(409, "out_of_order", "POST", "/filings/f-2/amend", "")
		w.fails("not_authorised", tok["res"], "POST", "/filings/f-2/finalize", "")
		first := finalize()
		w.ok(200, "POST", "/filings/f-2/fields", `{"name":"cross_border","text":"None"}`, nil)
		second := finalize()
		if w.act(first.ID).State != "failed" || !strings.Contains(second.Document, "PROJECT zebra was attacked") {
			t.Fatalf("%+v\n%+v", w.act(first.ID), second)
		}
		if _, _, data := w.by(w.token, "GET", "/overview", ""); strings.Count(string(data), "needs approval ("+second.ID+")") != 1 {
			t.Errorf("the overview does not say which filing waits for approval: %s", data)
		}
		w.approve(tok["ap1"], second.ID)
		w.good(w.token, "POST", "/incidents/i-1/redactions", `{"text":"leaks","category":"security","recipients":["eu-gdpr"],"reason":"r"}`, nil)
		w.expectFiling("f-2", "approved")
		w.good(w.token, "POST", "/incidents/i-1/redactions", `{"text":"project zebra","category":"trade_secret","reason":"r"}`, nil)
		w.expectFiling("f-2", "draft")
		third := finalize()
		w.step("i-1/severity", `{"severity":"SEV-1"}`)
		w.restart()
		w.approve(tok["ap1"], third.ID)
		if doc := w.exportFiling("f-2", ""); doc != third.Document || strings.Contains(strings.ToLower(doc+w.exportFiling("f-2", "?format=json")), "zebra") {
			t.Errorf("the document is not the approved one, or not redacted:\n%s", doc)
		}
		if v := w.expectFiling("f-2", "approved"); w.sealed(v.Evidence).SHA256 != v.SHA256 || !strings.Contains(w.exportFiling("f-2", "?unredacted=true"), "Project Zebra") {
			t.Errorf("the evidence is incomplete: %+v", v)
		}
		w.bad(422, "invalid_field", "POST", "/filings/f-2/sent", `{"at":"2199-01-01T00:00:00Z"}`)
		w.bad(422, "invalid_field", "POST", "/filings/f-2/sent", `{"attachment":"a-9"}`)
		w.bad(422, "invalid_field", "POST", "/filings/f-2/sent", `{"at":"2020-08-31T10:00:00Z"}`) // before anyone knew of the incident
		w.step("i-1/times", `{"name":"discovered_at","value":"2020-08-31T10:00:30Z","reason":"r"}`)
		w.ok(200, "POST", "/filings/f-2/sent", `{"at":"2020-08-31T10:00:00Z"}`, nil)
		if v := w.expectFiling("f-3", "draft"); v.DueAt.Format(time.DateOnly) != "2020-09-30" || !v.Late || len(w.waiting("filing")) != 3 {
			t.Errorf("%+v\n%+v", v, w.waiting("filing"))
		}
		w.ok(200, "POST", "/filings/f-2/sent", `{"reference":"R-1"}`, nil)
		w.bad(409, "out_of_order", "POST", "/filings/f-2/fields", `{"name":"malicious","text":"No"}`)
		w.step("i-1/severity", `{"harm":[{"harm":"cyber_breach","status":"ruled_out"}],"reason":"r"}`)
		in := w.step("i-1/close", `{"reason":"benign","text":"over"}`)
		if len(w.waiting("filing")) != 2 || in.NextFiling.ID != "f-3" || in.Tasks[0].Owner != "leads" || in.Tasks[1].Status != "done" {
			t.Errorf("%+v", in)
		}
		w.ok(201, "POST", "/filings/f-2/amend", "", nil)
		if v := w.expectFiling("f-4", "draft"); !v.DueAt.IsZero() || !strings.Contains(w.exportFiling("f-4", ""), "[redacted: trade_secret] was attacked") {
			t.Errorf("%+v", v)
		}
	})
}

func TestFilings_OnlyAnApprovedNoStopsTheAlerts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pager := newReceived(t, "pager", "filing", "overdue", "approval")
		w := timed(t, pager)
		tok := w.listRegimes("eu-gpai-code")
		w.open(`{"title":"Drill","kind":"exercise","harm":[{"harm":"death"}]}`)
		w.refused(w.token, "/filings/f-1/sent", `{}`, "out_of_order", "exercise")
		w.approve(tok["ap1"], w.asked(tok["com"], "/incidents/i-1/regimes/eu-gpai-code", `{"answer":"no","reason":"r"}`).ID)
		w.open(breachIncident)
		w.step("i-2/severity", `{"harm":[{"harm":"cyber_breach","status":"ruled_out"}],"reason":"r"}`)
		w.restart()
		pager.awaitAlert(t, "alert.filing", "filing:f-2")
		w.clock.advance(16 * 24 * time.Hour)
		pager.awaitAlert(t, "alert.overdue", "overdue:f-2")
		asked := w.asked(tok["com"], "/incidents/i-2/regimes/eu-gpai-code", `{"answer":"no","reason":"r"}`)
		w.expectFiling("f-2", "draft")
		w.approve(tok["ap1"], asked.ID)
		w.expectFiling("f-2", "not_required")
		pager.awaitAlert(t, "alert.overdue.over", "overdue:f-2")
		w.step("i-2/severity", `{"harm":[{"harm":"rights"}]}`)
		if v := w.expectFiling("f-2", "draft"); v.Applicability != "undecided" {
			t.Errorf("%+v", v)
		}
		if alerts := append(pager.typesOf(t, "filing:f-1"), pager.typesOf(t, "approval:a-1")...); len(alerts) > 0 || !strings.HasPrefix(w.exportFiling("f-1", ""), "# EXERCISE") {
			t.Errorf("the exercise is not marked, or has alerts: %v", alerts)
		}
	})
}

func TestFilings_BadInputAndNeedToKnow(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		tok := w.listRegimes("us-ca-sb53-internal")
		w.open(`{"title":"Project Zebra leaks","marking":{"need_to_know":{"roles":["commander"]}}}`)
		const yes, no = `{"answer":"yes","reason":"r"}`, `{"answer":"no","reason":"r"}`
		w.ok(200, "POST", "/incidents/i-1/regimes/oecd", yes, nil)
		for _, x := range [][4]string{
			{"/incidents/i-1/regimes/mars", yes, "not_found", "mars"},
			{"/incidents/i-9/regimes/oecd", yes, "not_found", "i-9"},
			{"/incidents/i-1/regimes/us-ca-sb53-internal", yes, "invalid_field", "periodic"},
			{"/incidents/i-1/regimes/oecd", `{"answer":"maybe","reason":"r"}`, "invalid_field", "maybe"},
			{"/incidents/i-1/regimes/oecd", `{"answer":"no"}`, "invalid_field", "reason"},
			{"/filings/f-9/finalize", "", "not_found", "f-9"},
			{"/filings/f-2/finalize", "", "invalid_field", "7 (Supporting material) is required"},
			{"/filings/f-2/fields", `{"name":"30","text":"x"}`, "invalid_field", "30"},
			{"/filings/f-2/fields", `{"name":"3","text":"` + strings.Repeat("x", 200_001) + `"}`, "invalid_field", "200"},
		} {
			w.refused(w.token, x[0], x[1], x[2], x[3])
		}
		asked := w.asked(tok["com"], "/incidents/i-1/regimes/oecd", no)
		for _, path := range []string{"/filings/f-2", "/filings/f-2/document", "/filings?incident=i-1", "/approvals/" + asked.ID} {
			w.fails("not_found", tok["ap1"], "GET", path, "")
		}
		for _, path := range []string{"/filings", "/overview", "/approvals"} {
			if status, _, data := w.by(tok["ap1"], "GET", path, ""); status != 200 || strings.Contains(string(data), "oecd") || strings.Contains(string(data), "Zebra") {
				t.Errorf("%s: %d %s", path, status, data)
			}
		}
		w.approve(tok["ap1"], w.asked(tok["com"], "/filings/f-1/finalize", "").ID)
		w.ok(200, "POST", "/filings/f-1/sent", `{}`, nil)
		w.approve(tok["ap1"], w.asked(tok["com"], "/incidents/none/regimes/us-ca-sb53-internal", no).ID)
		w.expectFiling("f-3", "not_required")
	})
}

// BenchmarkStopWithFilings compares stops in two installations with 200 incidents, of which one has 1,000 open filings.
func BenchmarkStopWithFilings(b *testing.B) {
	var worlds []*world
	for i, regimes := range [][]string{nil, {"eu-nis2", "eu-cra", "eu-dora"}} {
		w := newWorld(b, func(c *core.Config) { c.Logger = slog.New(slog.DiscardHandler) })
		w.listRegimes(regimes...)
		w.gate("gw-1", true)
		for range 200 {
			w.open(breachIncident)
		}
		if n := len(w.waiting("filing")); n != 1000*i {
			b.Fatalf("%d filings are open", n)
		}
		worlds = append(worlds, w)
	}
	var took [2][]float64
	for b.Loop() {
		for i, w := range worlds {
			time.Sleep(20 * time.Millisecond) // The stops spread over several rounds of the job.
			began := time.Now()
			w.create(stopLarge)
			took[i] = append(took[i], time.Since(began).Seconds()*1000)
		}
	}
	for i, unit := range []string{"ms-without", "ms-with"} {
		slices.Sort(took[i])
		b.ReportMetric(took[i][len(took[i])/2], unit)
	}
}
