package control

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/report"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// submitReport sends a report as the form does.
func (w *world) submitReport(s report.Submission) report.Receipt {
	w.t.Helper()
	if fault := s.Check(); fault != nil {
		w.t.Fatal(fault)
	}
	receipt := s.Receipt("")
	for range 2 { // as after a lost answer
		must(w.t, w.c.Reports().Submit(w.t.Context(), &s, receipt))
	}
	return receipt
}

func TestTheStatusOfAReportFollowsItsCase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		one := w.submitReport(report.Submission{Topic: "misuse", Text: "one", Model: "sim-large"})
		two := w.submitReport(report.Submission{Kind: report.Researcher, Text: "two"})
		expect := func(when, want string) {
			t.Helper()
			a, _ := w.c.Reports().Status(one)
			b, _ := w.c.Reports().Status(two)
			if got := fmt.Sprint(a, " ", b); got != want {
				t.Errorf("%s: %s, want %s", when, got, want)
			}
		}
		expect("at first", "received received")
		all := w.allSignals()
		if len(all) != 2 || all[0].Type != "report.researcher" || all[1].Type != "report.public" || all[1].Severity != "SEV-3" || all[1].Count != 1 || all[1].Subject.Models[0] != "sim-large" {
			t.Fatalf("%s", jsonText(all))
		}
		w.ok(200, "POST", "/cases/t-1/assess", `{"text":"looks real"}`, nil)
		expect("assessed", "in_review received")
		w.ok(200, "POST", "/cases/t-2/close", `{"reason":"duplicate","of":"t-1"}`, nil)
		w.ok(201, "POST", "/incidents", `{"title":"misuse","cases":["t-1"],"severity":"SEV-4"}`, nil)
		expect("a duplicate, and an incident", "in_review in_review")
		w.ok(200, "POST", "/incidents/i-1/close", `{"reason":"false_positive","text":"nothing"}`, nil)
		w.restart()
		expect("closed", "closed closed")
	})
}

func TestWordsOfReportersAreInNoEntryAndCanBeErased(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		receipt := w.submitReport(report.Submission{Text: "secret-text", Model: "secret-model", Request: "secret-request", Contact: "secret-contact"})
		must(t, w.log.Read(t.Context(), 0, w.log.Size(), func(e ledger.Entry) error {
			if body := string(e.Body); strings.Contains(body, "secret-") || strings.Contains(body, string(receipt)) {
				t.Errorf("%s: %s", e.Type, body)
			}
			return nil
		}))
		var v, after api.Report
		if w.ok(200, "GET", "/reports/"+receipt.ID(), "", &v); v.Text != "secret-text" || v.Contact != "secret-contact" || v.ModelNamed != "secret-model" || v.Model != "" {
			t.Fatalf("%+v", v)
		}
		for _, commitment := range v.Personal {
			w.prove(w.token)
			w.ok(200, "POST", "/personal/"+commitment+"/erase", `{"reason":"asked for"}`, nil)
		}
		w.restart()
		w.ok(200, "GET", "/reports/"+receipt.ID(), "", &after)
		if _, known := w.c.Reports().Status(receipt); strings.Contains(jsonText(after), "secret-") || len(after.Erased) != 2 || !known {
			t.Errorf("%+v", after)
		}
	})
}

// TestManyReportsShareFewCases: beyond the signals that a case keeps as entries, each report still
// has its text and its status.
func TestManyReportsShareFewCases(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		var last report.Receipt
		for i := range 105 {
			last = w.submitReport(report.Submission{Text: fmt.Sprint("text ", i), Model: fmt.Sprint("invented-", i)})
		}
		var v api.Report
		if w.ok(200, "GET", "/reports/"+last.ID(), "", &v); v.Case != "t-1" || v.Text != "text 104" {
			t.Errorf("%+v", v)
		}
		var first, second api.ReportList
		w.ok(200, "GET", "/reports?limit=100&status=received", "", &first)
		w.ok(200, "GET", "/reports?after="+first.After, "", &second)
		if first.Total != 105 || first.Reports[0].ID != last.ID() || len(second.Reports) != 5 || second.After != "" {
			t.Errorf("%d reports, %d on the second page", first.Total, len(second.Reports))
		}
		_, token := w.outsider("bob", "responder")
		w.ok(201, "POST", "/incidents", `{"title":"secret","cases":["t-1"],"marking":{"tlp":"RED","need_to_know":{"roles":["auditor"]}}}`, nil)
		responder := []string{"Authorization", "Bearer " + token}
		if p := w.bad(404, "not_found", "GET", "/reports/"+last.ID(), "", responder...); p.Hint != "andon signals reports list" {
			t.Errorf("%+v", p)
		}
		if w.ok(200, "GET", "/reports", "", &first, responder...); first.Total != 0 {
			t.Errorf("%d reports of a secret incident are listed", first.Total)
		}
		var m api.Metrics
		if w.ok(200, "GET", "/metrics", "", &m, responder...); m.Real.Distributions[0].Count+m.Real.Distributions[1].Count != 0 {
			t.Errorf("the metrics tell of a secret incident: %s", jsonText(m.Real))
		}
		if w.ok(200, "GET", "/metrics", "", &m); m.Real.Distributions[0].Count != 1 {
			t.Errorf("%s", jsonText(m.Real))
		}
	})
}
