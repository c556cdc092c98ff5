package app

import (
	"encoding/json/v2"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestNoOperatorPassesForAndonOrAnother(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		for _, name := range []string{"control", "Control", "con\u200btrol", "trigger:canary", "provider:acme", "anonymous", "op-3", "ana (op-1)"} {
			status, _, answer := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/operators", in.a.OperatorToken, `{"name":"`+name+`","role":"viewer"}`)
			if status/100 != 4 || !strings.Contains(answer, "reserves for itself") {
				t.Errorf("%q: %d %s", name, status, answer)
			}
		}
		if got := api.OperatorLabel("op-4", "control", false); got != "control (op-4)" {
			t.Errorf("a stored account is shown as %q", got)
		}
		var ids []string
		for _, org := range []string{"acme", "globex"} {
			var op api.NamedOperator
			in.command(in.a.OperatorToken, http.MethodPost, "/operators", `{"name":"ana","role":"responder"}`, &op)
			in.command(op.Token, http.MethodPost, "/incidents", `{"title":"`+org+`","severity":"SEV-4"}`, nil)
			in.printed("operators", "delete", op.ID, "--reason", "left")
			ids = append(ids, op.ID)
		}
		_, read := in.readExport(t, in.fetch("/ledger/export"))
		for _, id := range ids {
			in.says(read, "ana ("+id+")", "operator "+id+" (ana) was deleted")
			in.says(in.printed("ledger", "log"), "ana ("+id+")", "operator "+id+" (ana) was deleted")
			in.says(in.printed("ledger", "log", "--by", "ana"), "ana ("+id+")")
		}
		in.says(in.printed("incidents", "timeline", "i-1"), "ana ("+ids[0]+")")
	})
}

func TestTheRecordSaysWhatWasNeededAndWhy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("incidents", "create", "misuse", "--severity", "SEV-4")
		in.printed("block", "org=acme", "--incident", "i-1", "--reason", "r")
		in.printed("block", "org=globex", "--incident", "i-1", "--reason", "r")
		in.printed("incidents", "decisions", "create", "lift it?", "--incident", "i-1", "--options", writeTemp(t, "options.json", `[{"title":"block initech","apply":[{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"reason":"r"}]}]`))
		in.command(in.a.OperatorToken, http.MethodPost, "/decisions/d-1/decide", `{"option":2,"rationale":"r","why_not_narrower":"many keys","why_not_broader":"one org","criteria":["a quiet day"]}`, nil)
		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{"safety-1": "responder"})
		in.command(tokens["safety-1"], http.MethodPost, "/corrections/c-1/lift?break_glass=true", `{"reason":"alone"}`, nil)
		in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/corrections/c-2/lift", tokens["lead-1"], `{"reason":"r"}`)
		in.command(tokens["lead-2"], http.MethodPost, "/approvals/a-1/approve", `{"reason":"r"}`, nil)

		whole := in.fetch("/ledger/export")
		_, read := in.readExport(t, whole)
		for _, text := range []string{read, in.printed("ledger", "log")} {
			in.says(text, "asked 1 other operator...to approve request a-1", "a-1 was approved (1 of 1)", "without the approval of 1 other")
		}
		in.says(read, "why not narrower: many keys", "why not broader: one org", "not chosen: option 1, ", "lift when: a quiet day")

		// Only what docs/operations/audit-log.md lists may be missing from the incident's export and timeline.
		var log api.Log
		_, read = in.readExport(t, whole, "-o", "json")
		if err := json.Unmarshal([]byte(read), &log); err != nil {
			t.Fatal(err)
		}
		export, timeline := in.fetch("/incidents/i-1/export"), in.fetch("/incidents/i-1/timeline")
		for _, e := range log.Entries {
			seq := `"seq":` + strconv.FormatUint(e.Seq, 10) + ","
			want := len(e.Incidents) > 0 && e.Type != "exposure.measured" && e.Type != "reminder.sent" && e.Type != "notice.settled"
			if want && !(strings.Contains(export, seq) && strings.Contains(timeline, seq)) {
				t.Errorf("entry %d (%s) is not in both the export and the timeline", e.Seq, e.Type)
			}
		}
	})
}

func TestErrorsOfExportsSayTheFix(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		export := writeTemp(t, "export.jsonl", in.fetch("/ledger/export"))
		_, out := offline(t, "ledger", "read", export, "--public-key", writeTemp(t, "witnesses.keys", "gw-1+00000000+BAAA\n"))
		in.says(out, "ledger.pub", "--witness")
		_, out = offline(t, "ledger", "export", "--data", filepath.Dir(in.a.cfg.Layout().LedgerKey()), "-f", export)
		in.says(out, "Choose another name")
	})
}
