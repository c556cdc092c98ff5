package app

import (
	"encoding/json/v2"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// readExport returns what andon ledger read prints of an export.
func (in *installation) readExport(t *testing.T, text string, more ...string) (code int, printed string) {
	return offline(t, append([]string{"ledger", "read", writeTemp(t, "export.jsonl", text), "--public-key", in.a.cfg.Layout().LedgerKey() + ".pub"}, more...)...)
}

// fetch returns the answer to a GET of the first operator.
func (in *installation) fetch(path string) string {
	_, _, answer := in.do(http.MethodGet, in.a.ControlURL()+"/api/v1"+path, in.a.OperatorToken, "")
	return answer
}

func TestBreakGlassAndReviewsAreInTheRecord(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		admin := in.a.OperatorToken
		in.command(admin, http.MethodPost, "/signals", `{"type":"safety.alert","source":"abuse-watch","title":"paid reviews"}`, nil)
		in.command(admin, http.MethodPost, "/incidents", `{"title":"misuse","cases":["t-1"],"severity":"SEV-3"}`, nil)
		in.printed("incidents", "create", "another", "--severity", "SEV-4")
		in.printed("block", "org=acme", "--incident", "i-2", "--reason", "r")
		in.printed("block", "org=globex", "--incident", "i-1", "--reason", "r")
		in.printed("block", "org=initech", "--reason", "joins i-1 later")
		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{"safety-1": "responder"})
		in.printed("stop", "sim-large", "--level", "L3", "--incident", "i-1", "--reason", "r")                               // c-4, v-1
		in.command(tokens["safety-1"], http.MethodPost, "/corrections/c-3/lift?break_glass=true", `{"reason":"alone"}`, nil) // v-2
		in.says(in.printed("corrections", "c-3"), "must review the use of break-glass to lift c-3")
		in.command(tokens["safety-1"], http.MethodPost, "/corrections/c-1/lift?break_glass=true", `{"reason":"elsewhere"}`, nil) // v-3
		in.command(tokens["safety-1"], http.MethodPost, "/corrections/c-2/lift?break_glass=true", `{"reason":"urgent"}`, nil)    // v-4
		for _, id := range []string{"v-1", "v-2", "v-3", "v-4"} {
			in.command(tokens["lead-2"], http.MethodPost, "/reviews/"+id, `{"finding":"justified","statement":"finding of `+id+`"}`, nil)
		}
		in.printed("incidents", "update", "i-1", "--correction", "c-3")

		whole := in.fetch("/ledger/export")
		about := func(id string) string {
			_, out := in.readExport(t, whole, "--about", id)
			return out
		}
		if about("I-1") != about("i-1") {
			t.Error("the case of an id matters")
		}
		for what, text := range map[string]string{"about": about("i-1"), "export": in.fetch("/incidents/i-1/export"), "timeline": in.fetch("/incidents/i-1/timeline")} {
			in.says(text, "finding of v-1", "finding of v-2", "finding of v-4")
			if n := strings.Count(text, "authority.glass_broken"); what != "about" && n != 2 || strings.Contains(text, "elsewhere") || strings.Contains(text, "v-3") {
				t.Errorf("%s has %d uses of break-glass, or those of another incident: %s", what, n, text)
			}
		}
		for id, want := range map[string][]string{
			"c-2": {"authority.glass_broken", "correction.lifted", "review.concluded"},
			"i-1": {"authority.glass_broken"},
			"c-4": {"review.concluded"},
			"v-1": {"correction.created", "review.concluded"},
			"v-4": {"correction.created", "authority.glass_broken", "correction.lifted", "review.concluded"},
			"t-1": {"signal.received", "incident.opened"},
			"s-1": {"signal.received", "incident.opened"},
		} {
			var log api.Log
			_, out := in.readExport(t, whole, "--about", id, "-o", "json")
			if err := json.Unmarshal([]byte(out), &log); err != nil || strings.Contains(out, "elsewhere") {
				t.Fatalf("%s: %v: %s", id, err, out)
			}
			for _, kind := range want {
				if !slices.ContainsFunc(log.Entries, func(e api.LogEntry) bool { return e.Type == kind }) {
					t.Errorf("--about %s has no %s: %s", id, kind, out)
				}
			}
		}
	})
}

func TestAnExportIsReadAgainstACheckpoint(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("incidents", "create", "misuse", "--severity", "SEV-4")
		old := in.fetch("/ledger/export")
		in.printed("incidents", "note", "i-1", "called the provider")
		in.says(in.printed("ledger", "log"), "note: called") // so that it cannot pass for an act
		in.says(in.printed("incidents", "timeline", "i-1"), "note: called")
		checkpoint := writeTemp(t, "checkpoint.txt", in.fetch("/ledger/checkpoint"))

		code, out := in.readExport(t, in.fetch("/ledger/export"), "--checkpoint", checkpoint)
		if code != 0 || !regexp.MustCompile(`i-1 +note: called the provider`).MatchString(out) {
			t.Errorf("exit %d: %s", code, out)
		}
		if code, out := in.readExport(t, old, "--checkpoint", checkpoint); code != 1 || !strings.Contains(out, "NOT SOUND") || strings.Contains(out, "misuse") {
			t.Errorf("an older export: exit %d: %s", code, out)
		}
		if code, out := in.readExport(t, in.fetch("/incidents/i-1/export"), "--checkpoint", checkpoint); code != 2 || strings.Contains(out, "misuse") {
			t.Errorf("the export of an incident: exit %d: %s", code, out)
		}
	})
}

func TestExplainDoesNotGuessTheNextRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		for id, c := range []struct{ flag, value, on string }{
			{"--when", "stream", "request"}, {"--when", "!stream", "request"}, {"--when", "messages >= 1", "request"}, {"--share", "0.5", "user"},
		} {
			in.printed("block", "org=acme", c.flag, c.value, "--reason", "r")
			in.says(in.printed("explain", "key=k-1"), "depends on the "+c.on)
			in.printed("lift", "c-"+strconv.Itoa(id+1), "--reason", "r")
		}
	})
}

func TestTheRecordMarksExercises(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("signals", "send", "a drill", "--type", "report.customer", "--source", "support", "--exercise")
		in.printed("incidents", "create", "a drill", "--exercise", "--severity", "SEV-4")
		in.printed("incidents", "note", "i-1", "a drill")
		in.printed("incidents", "create", "misuse", "--severity", "SEV-4")
		_, read := in.readExport(t, in.fetch("/ledger/export"))
		for _, out := range []string{read, in.printed("ledger", "log")} {
			in.says(out, "s-1", "note: a drill", "misuse")
			for line := range strings.Lines(out) {
				if marked := strings.Contains(line, "[exercise]"); strings.Contains(line, "a drill") && !marked || strings.Contains(line, "misuse") && marked {
					t.Error(line)
				}
			}
		}
		in.says(in.printed("incidents", "timeline", "i-1"), "as an exercise")
	})
}

func TestClosingAgainDropsNothingSilently(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("operators", "create", "ben", "--role", "commander")
		in.printed("incidents", "create", "misuse", "--severity", "SEV-4")
		in.printed("block", "org=acme", "--incident", "i-1", "--reason", "r")
		in.printed("incidents", "status", "i-1", "resolved")
		closing := []string{"incidents", "close", "i-1", "resolved", "--owner", "c-1=" + firstOperator}
		in.printed(closing...)
		in.says(in.printed(append(closing, "--text", "corrected")...), "not saved")
		status, _, body := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/incidents/i-1/close", in.a.OperatorToken, `{"reason":"resolved","owners":{"c-1":"ben"}}`)
		if status != http.StatusConflict || !strings.Contains(body, "reopen") {
			t.Errorf("another owner: %d %s", status, body)
		}
	})
}

func TestAReviewSaysWhereGatesAndApprovalsWereSkipped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("incidents", "create", "misuse", "--severity", "SEV-2")
		in.printed("block", "org=acme", "--incident", "i-1", "--reason", "r")
		lead := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{})["lead-1"]
		in.command(lead, http.MethodPost, "/restorations?break_glass=true", `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":0.1,"soak":"1h"},{"share":0.5,"soak":"1h"},{"share":1,"soak":"1h"}]}`, nil)
		for range 3 {
			in.command(lead, http.MethodPost, "/restorations/rs-1/advance?break_glass=true", `{"reason":"urgent"}`, nil)
		}
		var v api.AfterAction
		if err := json.Unmarshal([]byte(in.fetch("/after-actions/i-1")), &v); err != nil {
			t.Fatal(err)
		}
		count := func(all []api.Sentence, part string) int {
			return len(slices.DeleteFunc(slices.Clone(all), func(s api.Sentence) bool { return !strings.Contains(s.Text, part) }))
		}
		if count(v.Summary, "without passing its gates") != 3 || count(v.Summary, "break-glass") != 4 {
			t.Errorf("what happened: %+v", v.Summary)
		}
		if count(v.Decisions, "whether break-glass for rs-1") != 4 {
			t.Errorf("decisions: %+v", v.Decisions)
		}
	})
}

func TestBreakGlassForSeveralCorrectionsIsInTheRecordOfEach(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		for _, id := range []string{"i-1", "i-2"} {
			in.printed("incidents", "create", "misuse", "--severity", "SEV-4")
			in.printed("block", "org=acme-"+id, "--incident", id, "--reason", "r")
		}
		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{"safety-1": "responder"})
		in.command(tokens["safety-1"], http.MethodPost, "/corrections/c-1/lift?break_glass=true", `{"reason":"r","also":["c-2"]}`, nil)
		in.says(in.fetch("/incidents/i-2/export"), "authority.glass_broken")
	})
}

func TestApprovalsOfARestoredStateAreInTheRecordOfItsCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		for _, id := range []string{"i-1", "i-2"} {
			in.printed("incidents", "create", "misuse", "--severity", "SEV-4")
			in.printed("block", "org=acme-"+id, "--incident", id, "--reason", "r")
		}
		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{})
		for i, before := range []string{"c-2", "c-1"} {
			_, _, answer := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/restore", tokens["lead-1"], `{"before":"`+before+`","reason":"r"}`)
			id := "a-" + strconv.Itoa(i+1)
			in.says(answer, id)
			in.command(tokens["lead-2"], http.MethodPost, "/approvals/"+id+"/approve?wait=30s", `{"reason":"agreed for `+before+`"}`, nil)
		}
		whole := in.fetch("/ledger/export")
		texts := map[string]string{"export": in.fetch("/incidents/i-2/export"), "timeline": in.fetch("/incidents/i-2/timeline")}
		for _, id := range []string{"c-2", "i-2", "a-1"} {
			_, texts[id] = in.readExport(t, whole, "--about", id)
		}
		for what, text := range texts {
			if !strings.Contains(text, "agreed for c-2") || strings.Contains(text, "agreed for c-1") || what != "export" && !strings.Contains(text, "were reverted to") {
				t.Errorf("%s: %s", what, text)
			}
		}
	})
}

func TestAnExportShowsAMergeAndWhatTheMergedIncidentDid(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		for i, org := range []string{"acme", "globex"} {
			n := strconv.Itoa(i + 1)
			in.printed("signals", "send", "about "+org, "--type", "report.customer", "--source", org)
			in.printed("incidents", "create", "misuse", "--case", "t-"+n, "--severity", "SEV-4")
			in.printed("block", "org="+org, "--incident", "i-"+n, "--reason", "r")
		}
		in.printed("incidents", "merge", "i-2", "i-1", "--reason", "one campaign")
		in.printed("lift", "c-2", "--reason", "over for globex")
		whole := in.fetch("/ledger/export")
		_, out := in.readExport(t, whole, "--about", "i-1")
		in.says(out, "(c-2)", "over for globex")
		_, out = in.readExport(t, whole, "--about", "c-1")
		if in.says(out, "about globex", "opened incident i-2", "one campaign"); strings.Contains(out, "over for globex") {
			t.Error(out)
		}
	})
}

func TestAnExportSaysThatItNamesEndUsers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, keepNames)
		const note, user = "end users in clear text", "jane.doe@acme.example"
		in.printed("incidents", "create", "misuse", "--severity", "SEV-4")
		// The advice of the help: a pseudonym, a list and a personal note keep the id out.
		in.printed("block", "user="+in.pseudonymOf(user), "--incident", "i-1", "--reason", "r")
		in.loadUsers("campaign", user)
		in.printed("callers", "lists", "add", "campaign", "john.doe@acme.example", "--reason", "r")
		in.printed("block", "--list", "campaign", "--incident", "i-1", "--reason", "r")
		in.printed("incidents", "note", "i-1", "it is "+user, "--personal")
		exports := [][]string{{"incidents", "export", "i-1"}, {"ledger", "export", "--data", in.a.cfg.Data}}
		for _, args := range exports {
			if out := in.printed(args...); strings.Contains(out, note) || strings.Contains(out, "doe@") {
				t.Errorf("%q: %s", args, out)
			}
		}
		in.printed("block", "user="+user, "--incident", "i-1", "--reason", "r")
		for _, args := range exports {
			in.says(in.printed(args...), note, user)
		}
	})
}

func TestFilesThatProveNothingAreNotSound(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		if code, out := in.readExport(t, `{"extract":"i-1"}`+"\n"); code != 1 || !strings.Contains(out, "NOT SOUND") {
			t.Errorf("only a first line: %d: %s", code, out)
		}
		if code, out := in.readExport(t, in.fetch("/ledger/entries/0.tlog-proof")); code != 2 || strings.Contains(out, "NOT SOUND") || !strings.Contains(out, "proof for a single entry") {
			t.Errorf("a proof: %d: %s", code, out)
		}
	})
}

func TestAnExportLeadsFromRunsAndRestorationsToTheirCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{})
		in.command(in.a.OperatorToken, http.MethodPost, "/playbooks/misused-account/stop-gap", `{"vars":{"key":"k-1"},"reason":"first report"}`, nil) // r-1, c-1
		in.printed("stop", "sim-large", "--fallback", "none", "--reason", "unrelated")                                                                // c-2, and c-3 for globex
		in.command(in.a.OperatorToken, http.MethodPost, "/restorations", `{"corrections":["c-1"],"reason":"cleared"}`, nil)
		whole := in.fetch("/ledger/export")
		for id, want := range map[string][]string{
			"r-1": {"(c-1)"}, "c-1": {"first report"}, "rs-1": {"(c-1)", "cleared"}, "c-2": {"globex (c-3)"}, "c-3": {"(c-2), with no fallback"},
		} {
			_, out := in.readExport(t, whole, "--about", id)
			in.says(out, want...)
			if strings.Contains(out, "unrelated") && strings.Contains(out, "first report") {
				t.Errorf("--about %s has both histories: %s", id, out)
			}
		}
		_, out := in.readExport(t, whole, "--about", "r-1.2")
		in.says(out, "use --about r-1")
	})
}
