package app

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// internalNames match what a reader of a sentence should never have to decode.
var internalNames = map[string]*regexp.Regexp{
	"a dotted type name":      regexp.MustCompile(`\b[a-z_]{3,}\.[a-z_]{3,}\b`),
	"a field name":            regexp.MustCompile(`\b[a-z]+_[a-z_]+\b`),
	"a name with its value":   regexp.MustCompile(`\w ?= ?\w|\b(trigger|filter|provider|monitor):\w`),
	"an operator":             regexp.MustCompile(`&&|\|\||[<>=!]=| [<>] `),
	"a digest":                regexp.MustCompile(`\b[0-9a-f]{12,}\b`),
	"an operator's ID":        regexp.MustCompile(`\bop-[0-9]+\b`),
	"the account first":       regexp.MustCompile(`^first\b|\bby first\b`),
	"a correction's presence": regexp.MustCompile(`\bc-[0-9]+ is active`),
}

func expectSentence(t *testing.T, where, text string) {
	t.Helper()
	for what, pattern := range internalNames {
		if match := pattern.FindString(text); match != "" {
			t.Errorf("%s has %s, %q: %s", where, what, match, text)
		}
	}
}

// TestIncident_ReadsAsSentences takes an incident from a trigger to its postmortem, and reads all its texts.
func TestIncident_ReadsAsSentences(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		key := in.key(`{"org":"acme","attributes":["app=nightly-agent"]}`)
		in.team(func(p *plan.Plan) {
			p.Triggers = append(p.Triggers, plan.Trigger{
				Name: "repeated-matches", Signal: "filter.matched", Count: 2, Per: "key", Severity: 3,
				Window: correction.Duration(time.Hour), Owner: p.Teams[0].Name,
			})
		}, map[string]string{})
		sendForbiddenPrompt := func() {
			in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", key,
				`{"model":"sim-large","messages":[{"role":"user","content":"zebra"}]}`)
		}
		in.printed("filter", "--direction", "input", "--pattern", "zebra", "key=k-2", "--reason", "a leak")
		sendForbiddenPrompt()
		sendForbiddenPrompt()
		in.awaitText("/incidents", "nightly-agent had 2 filter matches in 1h")

		attachment := filepath.Join(t.TempDir(), "notes")
		if err := os.WriteFile(attachment, []byte("what we saw"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, command := range []string{
			"incidents update i-1 --correction c-1",
			"limit --spend 40/1d key=k-2 --incident i-1 --reason costs",
			"filter --ready cloud --action hold key=k-2 --incident i-1 --reason accidents",
			"incidents role i-1 deputy lead-1",
			"incidents severity i-1 2 --reason worse",
			"incidents time i-1 started_at 2026-01 --status estimated --reason logs",
			"incidents hypothesis i-1 loop --confidence 0.6",
			"incidents attach i-1 " + attachment,
			"incidents evidence take --incident i-1 --reason claims",
			"incidents status i-1 contained",
		} {
			in.printed(strings.Fields(command)...)
		}
		in.post("/restorations?break_glass=true",
			`{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1h","breach":"finds >= 1"}]}`)
		in.restorationWhen("rs-1", func(v *api.Restoration) bool {
			sendForbiddenPrompt()
			return v.State == "tightened"
		})
		in.post("/restorations/rs-1/abort", because)
		in.printed("lift", "c-2", "--break-glass", "--reason", "over")

		texts := in.readIncidentTexts("i-1")
		for where, all := range texts {
			if len(all) == 0 {
				t.Errorf("%s has no text", where)
			}
			for _, text := range all {
				expectSentence(t, where, text)
			}
		}
		in.says(strings.Join(texts["a title"], "\n"), "A prompt was blocked", "Spend limit: $40 a day for nightly-agent",
			"Dangerous tool calls held for nightly-agent")
		in.says(strings.Join(texts["the postmortem"], "\n"), "Administrator limited API key k-2 to $40 a day (c-2): costs.",
			"Administrator used break-glass to restore c-1", "filter or judge matches reach 1", "Administrator lifted correction c-2")
		in.says(in.fetch("/operators"), `"name":"first"`)
	})
}

// readIncidentTexts returns the titles, the timeline and the sentences of the postmortem of an incident.
func (in *installation) readIncidentTexts(id string) map[string][]string {
	in.t.Helper()
	texts := map[string][]string{}
	add := func(where, text string) { texts[where] = append(texts[where], text) }
	get := func(path string, out any) { in.command(in.a.OperatorToken, "GET", path, "", out) }

	var signals api.SignalList
	get("/signals", &signals)
	for _, s := range signals.Signals {
		add("a title", s.Title)
	}
	var corrections api.CorrectionList
	get("/corrections", &corrections)
	for _, c := range corrections.Corrections {
		add("a title", c.Title())
	}
	var timeline api.TimelinePage
	get("/incidents/"+id+"/timeline?limit=200", &timeline)
	for _, e := range timeline.Entries {
		add("the timeline", e.Text)
	}
	var v api.AfterAction
	get("/after-actions/"+id, &v)
	add("a title", v.Title)
	for _, section := range [][]api.Sentence{
		v.Summary, v.People, v.Restrictions, v.Decisions, v.Told, v.Restoration, v.Unanswered, v.Refused, v.Timeline,
	} {
		for _, s := range section {
			add("the postmortem", s.Text)
		}
	}
	for _, d := range v.Durations {
		add("the postmortem", d.Note)
	}
	return texts
}
