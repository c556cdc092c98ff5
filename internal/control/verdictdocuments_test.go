package control

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe/verdict"
	bypasses "andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

// stopForBreach opens the incident i-1 with the filing f-1, and applies the stop c-1 for it.
func (w *world) stopForBreach() {
	w.open(`{"title":"Chats leak","harm":[{"harm":"personal_data"}]}`)
	w.ok(200, "POST", "/incidents/i-1/regimes/eu-gdpr", `{"answer":"yes","reason":"r"}`, nil)
	w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r","incident":"i-1"}`)
}

// bypassStop records successful probes of c-1 and then a bypass, whose entry it returns.
func (w *world) bypassStop() uint64 {
	w.writeEntry(verdict.Type, verdict.Change{Correction: "c-1", State: verdict.Effective, Why: "on 1 of 1 gateway"})
	w.writeEntry(bypasses.TypeFound, bypasses.Bypass{
		Source: "own", Rule: bypasses.AfterStop, Models: []string{"sim-large"}, Tokens: 5, Until: time.Now(), Corrections: []string{"c-1"},
	})
	return core.Read(w.c.Core, func(s *state.State) uint64 { return s.Bypasses.OfStop("c-1")[0].Entry })
}

func (w *world) expectTexts(path string, want ...string) {
	w.t.Helper()
	status, problem, data := w.by(w.token, "GET", path, "")
	for _, text := range want {
		if !strings.Contains(string(data), text) {
			w.t.Errorf("%s lacks %q: %d %v %s", path, text, status, problem, data)
		}
	}
}

// findReportRow returns the first row of a section of the readiness report.
func (w *world) findReportRow(title string) api.ReadinessRow {
	w.t.Helper()
	var report api.ReadinessReport
	w.ok(200, "GET", "/plan/report?format=json", "", &report)
	section := slicesx.Find(report.Sections, func(s api.ReadinessSection) bool { return s.Title == title })
	if len(section.Rows) == 0 {
		w.t.Fatalf("the section %q has no rows", title)
	}
	return section.Rows[0]
}

func TestDocuments_BypassOutranksSuccessfulProbes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		tok := w.listRegimes("eu-gdpr")
		w.stopForBreach()
		entry := w.bypassStop()

		asked := w.asked(tok["com"], "/filings/f-1/finalize", "")
		if !strings.Contains(asked.Document, "Our checks found that it was not fully effective") || strings.Contains(asked.Document, "still in place") {
			t.Errorf("the filing reads:\n%s", asked.Document)
		}
		w.expectTexts("/approvals/"+asked.ID, "Correction c-1 has failed, because")
		w.approve(tok["ap1"], asked.ID)
		w.expectTexts("/filings/f-1", "Correction c-1 has failed, because")

		w.withSecondPerson("/corrections/c-1/lift", `{"reason":"r"}`)
		w.restart()
		for title, want := range map[string]string{"Verdicts": "Failed", "Confirmation of stops": "Bypassed: usage source own"} {
			if row := w.findReportRow(title); !strings.Contains(jsonText(row.Cells), want) || !slices.Equal(row.Entries, []uint64{entry}) {
				t.Errorf("%s has the row %+v, want %q and the entry %d", title, row, want, entry)
			}
		}
		var postmortem api.AfterAction
		w.ok(200, "GET", "/after-actions/i-1", "", &postmortem)
		event := slicesx.Find(postmortem.Summary, func(s api.Sentence) bool { return slices.Contains(s.Entries, entry) })
		if !strings.HasPrefix(event.Text, "Correction c-1 failed") || !strings.Contains(postmortem.Restrictions[0].Text, "The correction has failed") {
			t.Errorf("the postmortem has the key events %s and the corrections %s", jsonText(postmortem.Summary), jsonText(postmortem.Restrictions))
		}
		w.expectTexts("/incidents/i-1/export?format=stix", `"outcome": "failed"`)
	})
}

func TestDocuments_DescribeARestoredStopAsItWasApplied(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		w.listRegimes("eu-gdpr")
		w.gate("gw-1", true)
		w.stopForBreach()
		w.bypassStop()
		w.withSecondPerson("/restorations", `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"9h"}]}`)
		testx.WaitFor(t, "the stage is open", func() bool { return len(w.get("c-1").Returned) > 0 })
		w.expectTexts("/plan/report?format=json", "A stop on the model sim-large was bypassed")
		w.expectTexts("/plan/report?format=json&board=true", "A stop on the model sim-large was bypassed")
	})
}

// Release 0.4 recorded that a correction was verified, but not that it became doubtful later.
func TestDocuments_EarlierReleasesHaveAnUnknownVerdict(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		w.listRegimes("eu-gdpr")
		w.stopForBreach()
		w.writeEntry(verdict.Type, verdict.Change{Correction: "c-1", State: verdict.Effective, Why: "on 1 of 1 gateway"})
		w.writeEntry(measure.TypeVerified, measure.Verification{Correction: "c-1"})
		w.withSecondPerson("/corrections/c-1/lift", `{"reason":"r"}`)
		w.restart()

		if got := w.get("c-1").Assessment; got != nil {
			t.Errorf("the assessment is %+v", got)
		}
		if row := w.findReportRow("Verdicts"); row.Cells[0] != "Unknown" {
			t.Errorf("the report has the row %+v", row)
		}
		w.expectTexts("/filings/f-1", "It is unknown whether it was effective", "Correction c-1 has an unknown verdict")
		w.expectTexts("/after-actions/i-1", "The correction has an unknown verdict")
		w.expectTexts("/incidents/i-1/export?format=stix", `"outcome": "unknown"`)
	})
}
