package app

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestRedaction_FromCommandAndConsoleToExports(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.stoppedIncident()
		in.says(in.printed("incidents", "redact", "i-1", "--text", "DOSES", "--category", "personal", "--reason", "r"), "Added the redaction to i-1")
		in.colleague("oncall-9", "responder").opens("/incidents/i-1/details").
			presses("Add redaction", "field", "models", "category", "security", "reason", "not announced").reads("Field models", "A personal text")
		if strings.Contains(in.fetch("/ledger/export"), "DOSES") {
			t.Error("the ledger has a personal text")
		}
		for _, out := range []string{in.printed("incidents", "export", "i-1", "--format", "stix"), in.printed("ledger", "export", "--format", "ocsf", "--from", "1")} {
			if in.says(out, "wrong [redacted: personal]", `"c-1"`); strings.Contains(out, "doses") || strings.Contains(out, "sim-large") {
				t.Errorf("a redacted value is in %s", out)
			}
		}
		for body, want := range map[string]string{`"text":"a","field":"title"`: "exactly one", `"field":"titel"`: "title", `"text":"a","recipients":["eu-gdrp"]`: "eu-gdpr"} {
			in.refuses("POST", "/incidents/i-1/redactions", `{"category":"security","reason":"r",`+body+`}`, want)
		}
		in.refuses("GET", "/ledger/export?from=1", "", "format=ocsf")
		in.refuses("GET", "/incidents/i-1/export?format=pdf", "", "stix")

		in.post("/incidents", `{"title":"hidden","marking":{"need_to_know":{"operators":["op-1"]}}}`)
		lead := in.team(nil, map[string]string{})["lead-1"]
		for path, want := range map[string]int{"/ledger/export?format=ocsf": 200, "/ledger/export": 403, "/ledger/export?format=": 403,
			"/incidents/i-1/export?format=stix": 200, "/incidents/i-1/export": 403, "/incidents/i-2/export?format=stix": 404} {
			if status, _, body := in.do("GET", in.a.ControlURL()+"/api/v1"+path, lead, ""); status != want || strings.Contains(body, `"hidden"`) {
				t.Errorf("%s answers a commander with %d %s", path, status, body)
			}
		}
	})
}

func TestReadinessReport(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.says(in.printed("plan", "report"), "No plan is active", "No drill or conformance check was recorded")
		auditor := in.colleague("auditor-9", "auditor")
		in.stoppedIncident()
		in.pastDrills()
		in.writes(core.Draft{Kind: actuator.TypeCommanded, Body: actuator.Commanded{Name: "lab-server", Desired: api.ActuatorDisabled, Reason: "r"}})
		names := []string{"lab-server", "lead-1", "sim-large", "gw-1", "acme", "Over the threshold"}
		in.team(func(p *plan.Plan) {
			p.Org, p.Playbooks[0].TestedAt = "acme <b>|", "2026-01-02"
			names = append(names, p.Playbooks[0].Name, p.Triggers[0].Name)
		}, map[string]string{})
		in.printed("keys", "create", "--org", "acme", "--surface", "help-desk")
		in.probedState("c-1")
		in.eventually("the measurements", func() bool {
			log := in.fetch("/ledger/export")
			return strings.Contains(log, "effect.measured") && strings.Contains(log, "effect.verified")
		})

		var report api.ReadinessReport
		in.command(in.a.OperatorToken, "GET", "/plan/report?format=json", "", &report)
		for title, kind := range map[string]string{"Response times": "effect.measured", "Drills and conformance checks": drill.TypeFinished, "Verdicts": "effect.verified", "Actuators": actuator.TypeCommanded} {
			cited := ""
			for _, row := range report.Sections[slices.IndexFunc(report.Sections, func(s api.ReadinessSection) bool { return s.Title == title })].Rows {
				if len(row.Entries) == 0 {
					t.Errorf("%s: %q cites nothing", title, row.Cells)
				}
				for _, n := range row.Entries {
					cited += in.fetch(fmt.Sprint("/ledger/entries/", n))
				}
			}
			in.says(cited, kind)
		}
		full, public := in.printed("plan", "report"), in.printed("plan", "report", "--public")
		in.says(full, `acme \<b\>\|`, "declared 2026-01-02", "Not confirmed", "no claim of legal compliance",
			"the surface writing, but no gateway or API key serves it")
		for _, name := range names {
			if in.says(full, name); strings.Contains(public, name) {
				t.Errorf("the public report has %q", name)
			}
		}
		if in.says(public, "Slowest halt"); !regexp.MustCompile("\n— .*\n```\n$").MatchString(public) {
			t.Errorf("the report does not end with the signed checkpoint: %s", public)
		}
		in.says(in.printed("plan", "report", "--format", "html"), "acme &lt;b&gt;")
		in.says(in.fetch("/plan/report?since="+report.At.Format(time.RFC3339Nano)), "No drill or conformance check was recorded", "No actuator was used",
			"No incident, case or correction was measured", "requested the report may not see")
		in.refuses("GET", "/plan/report?since=soon", "", "90d")
		auditor.opens("/oversight").reads("Slowest halt", "lab-server").follows("Public").misses("lab-server")
	})
}
