package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/mention"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// openDataBreach records an incident whose texts name accounts, an end user and a pattern.
func (w *world) openDataBreach() {
	w.open(`{"title":"Chats were shown to other users","subject":{"models":["large"],"orgs":["globex"],"users":["user-4711"]},
		"harm":[{"harm":"personal_data"},{"harm":"cyber_breach"}]}`)
	w.create(`{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["Falcon-record"],"action":"block"}},
		"scope":{"all":true},"incident":"i-1","reason":"user-4711 used it"}`)
	w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"],"users":["mallory"]},"incident":"i-1","reason":"see c-1"}`)
	w.step("i-1/times", `{"name":"started_at","value":"2020-08-31T10:00Z","reason":"told by ap1"}`)
	w.step("i-1/notes", `{"text":"ap1 has called mallory"}`)
	w.step("i-1/hypotheses", `{"text":"mallory got past c-1"}`)
	w.step("i-1/hypotheses", `{"id":"h-1","status":"confirmed","reason":"r"}`)
	w.step("i-1/describe", `{"internal_use":true}`)
}

func TestFilings_OfEveryRegimeNameNothingInternal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		var names []string
		for _, r := range plan.BuiltInRegimes() {
			names = append(names, r.Name)
		}
		private := []string{"user-4711", "mallory", "Falcon-record", "Andon"}
		for account := range w.listRegimes(names...) {
			private = append(private, account)
		}
		w.openDataBreach()
		for _, r := range plan.BuiltInRegimes() {
			if !r.IsPeriodic(&r.Reports[0]) {
				w.ok(200, "POST", "/incidents/i-1/regimes/"+r.Name, `{"answer":"yes","reason":"com decided so"}`, nil)
			}
		}
		w.step("i-1/times", `{"name":"resolved_at","value":"2020-09-01T10:00Z","reason":"r"}`) // It starts the final reports.

		var list api.FilingList
		w.ok(200, "GET", "/filings?brief=true", "", &list)
		rendered := map[string]bool{}
		for _, f := range list.Filings {
			rendered[f.Regime] = true
			var doc api.FilingDocument
			w.ok(200, "GET", "/filings/"+f.ID+"/document?format=json&unredacted=true", "", &doc)
			text := w.exportFiling(f.ID, "") + doc.Source
			for _, field := range doc.Fields {
				text += "\n" + field
			}
			if found := mention.FindInternal(text, private...); len(found) > 0 {
				t.Errorf("the %s report under %s names %q:\n%s", f.Report, f.Regime, found, text)
			}
			if f.Regime == "eu-gdpr" && !strings.Contains(text, "for 1 end user.") {
				t.Errorf("the block is missing from the measures:\n%s", text)
			}
		}
		if len(rendered) != len(names) {
			t.Errorf("only these regimes were rendered: %v", rendered)
		}
	})
}

func TestFilings_TellTheApproverWhatIsMissing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		tok := w.listRegimes("eu-gdpr")
		w.openDataBreach()
		w.refused(w.token, "/filings/f-1/fields", `{"name":"affected","confirm":true}`, "invalid_field", "no counts")
		w.refused(w.token, "/filings/f-1/fields", `{"name":"affected","confirm":true,"text":"x"}`, "invalid_field", "either")
		asked := w.asked(tok["com"], "/filings/f-1/finalize", "")
		if !strings.HasPrefix(asked.Reason, "Missing") || !strings.Contains(asked.Reason, "Nature of the breach") {
			t.Error(asked.Reason)
		}
	})
}

func TestFilings_PeriodicSummaryListsOnlyInternalUse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		w.listRegimes("us-ca-sb53-internal")
		w.open(`{"title":"Our agent escaped"}`)
		w.open(`{"title":"A customer misused it"}`)
		w.step("i-1/close", `{"reason":"benign","text":"over"}`)
		if !w.step("i-1/describe", `{"internal_use":true}`).InternalUse {
			t.Error("a closed incident was not marked")
		}
		w.restart()
		if doc := w.exportFiling("f-1", ""); !strings.Contains(doc, "Our agent escaped") || strings.Contains(doc, "misused") {
			t.Error(doc)
		}
		w.step("i-1/describe", `{"internal_use":false}`)
		if doc := w.exportFiling("f-1", ""); strings.Contains(doc, "Our agent escaped") {
			t.Error(doc)
		}
	})
}

func TestDisclosureCheck_IsTheSameForEverythingPublic(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Evidence, c.Notices.Enabled = true, true })
		w.listRegimes()
		w.openDataBreach()
		w.ok(200, "POST", "/incidents/i-1/regimes/aiid", `{"answer":"yes","reason":"r"}`, nil)
		w.good(w.token, "POST", "/incidents/i-1/redactions", `{"text":"project zebra","category":"trade_secret","reason":"r"}`, nil)
		for text, want := range map[string]string{
			"We filtered falcon record.": "repeats a pattern of the filter c-1",
			"INITECH was blocked.":       "names the caller initech",
			"It was Mallory.":            "names the caller mallory",
			"Project Zebra is back.":     "was redacted",
		} {
			w.refused(w.token, "/notices", `{"to":["public"],"incident":"i-1","text":"`+text+`"}`, "invalid_field", want)
			w.refused(w.token, "/notices", `{"to":["public"],"text":"`+text+`"}`, "invalid_field", want)
			w.refused(w.token, "/after-actions/i-1/disclosure", `{"decision":"public","reason":"r","text":"`+text+`"}`, "invalid_field", want)
			if want != "was redacted" { // A filing applies the redaction.
				w.ok(200, "POST", "/filings/f-1/fields", `{"name":"developers","text":"`+text+`"}`, nil)
				w.refused(w.token, "/filings/f-1/finalize", "", "invalid_field", want)
			}
		}

		w.ok(200, "POST", "/filings/f-1/fields", `{"name":"developers","text":""}`, nil)
		w.good(w.token, "POST", "/after-actions/i-1/disclosure", `{"decision":"withheld","reason":"not fixed"}`, nil)
		var held api.Notice
		w.good(w.token, "POST", "/notices", `{"to":["public"],"incident":"i-1","text":"We are looking into customer-9.","hold":true}`, &held)
		for _, warnings := range [][]string{held.Warnings, w.expectFiling("f-1", "draft").Warnings} {
			if len(warnings) == 0 || !strings.Contains(warnings[0], "contradicts the disclosure decision for i-1, which is: withheld") {
				t.Errorf("%q", warnings)
			}
		}
		w.step("i-1/describe", `{"subject":{"orgs":["customer-9"]}}`)
		w.refused(w.token, "/notices/"+held.ID+"/release", "", "invalid_field", "names the caller customer-9")
	})
}
