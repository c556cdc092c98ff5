package app

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// firesOnACaseOfAnotherIncident has a trigger open i-2 on s-2, whose case t-1 is part of i-1.
func firesOnACaseOfAnotherIncident(t *testing.T, marking string) (in *installation, responder string) {
	in = install(t)
	responder = in.team(nil, map[string]string{"safety-1": "responder"})["safety-1"]
	send := []string{"signals", "send", "wrong doses", "--type", "report.customer", "--source", "support", "--model", "sim-large"}
	in.printed(send...)
	in.command(in.a.OperatorToken, http.MethodPost, "/incidents", `{"title":"doses are wrong","cases":["t-1"]`+marking+`}`, nil)
	in.printed(append(send, "--data", writeTemp(t, "x.json", `{"topic":"personal-data"}`))...)
	in.eventually("the trigger has fired", func() bool { return strings.Contains(in.fetch("/incidents/i-2/timeline"), "trigger.fired") })
	return in, responder
}

func TestAnIncidentNamesTheSignalThatFiredItsTrigger(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, _ := firesOnACaseOfAnotherIncident(t, "")
		for _, text := range []string{in.printed("incidents", "show", "i-2"), in.printed("incidents", "timeline", "i-2"), in.fetch("/incidents/i-2/export")} {
			in.says(text, "s-2 of", "t-1")
		}
		for _, id := range []string{"i-2", "t-2"} {
			_, out := in.readExport(t, in.fetch("/ledger/export"), "--about", id)
			in.says(out, "signal s-2 arrived from support", `"wrong doses"; case: t-1`)
		}
	})
}

func TestTheSignalOfATriggerIsNamedOnlyToThoseWhoSeeItsCase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, responder := firesOnACaseOfAnotherIncident(t, `,"marking":{"need_to_know":{"operators":["op-1"]}}`)
		in.says(in.fetch("/ledger/export"), "fired on signal s-2")
		for _, path := range []string{"", "/timeline"} {
			_, _, text := in.do(http.MethodGet, in.a.ControlURL()+"/api/v1/incidents/i-2"+path, responder, "")
			if in.says(text, "leak-is-reported"); regexp.MustCompile(`\b(s-2|t-1)\b`).MatchString(text) {
				t.Errorf("%s: %s", path, text)
			}
		}
	})
}

func TestAnExportMarksSignalsAfterADecision(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		send := []string{"--type", "report.customer", "--source", "support", "--model", "sim-large"}
		in.printed(append([]string{"signals", "send", "early"}, send...)...)
		in.printed("incidents", "create", "misuse", "--case", "t-1", "--severity", "SEV-4")
		in.printed("incidents", "decisions", "create", "--threat", "tool_misuse", "--model", "sim-large", "--incident", "i-1")
		in.printed("incidents", "decisions", "do", "d-1", "1", "--reason", "r")
		in.printed(append([]string{"signals", "send", "late"}, send...)...)
		_, out := in.readExport(t, in.fetch("/ledger/export"), "--about", "d-1")
		if in.says(out, "signal s-1", "(after d-1 was decided) signal s-2"); strings.Count(out, "after d-1") != 1 {
			t.Error(out)
		}
	})
}

func TestUnreadableExportsAndCheckpointsGetAHint(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		_, out := in.readExport(t, "\x1f\x8b\x08\x00\n")
		in.says(out, "gunzip")
		for _, text := range []string{"", "no checkpoint\n"} {
			code, out := in.readExport(t, in.fetch("/ledger/export"), "--checkpoint", writeTemp(t, "kept.txt", text))
			if in.says(out, "kept.txt", "andon ledger checkpoint"); code == 0 {
				t.Error(out)
			}
		}
	})
}

func TestASharedApprovalDoesNotGiveACorrectionTheSignalsOfAnother(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		team := in.team(nil, map[string]string{})
		in.printed("signals", "send", "key scrapes", "--type", "report.customer", "--source", "support")
		in.command(in.a.OperatorToken, http.MethodPost, "/incidents", `{"title":"scraping","cases":["t-1"]}`, nil)
		in.printed("block", "org=initech", "--reason", "unpaid bill")
		in.printed("block", "user=u9", "--reason", "r", "--incident", "i-1")
		if code, out := offline(t, "lift", "c-1", "c-2", "--reason", "done", "--server", in.a.ControlURL(), "--token", in.a.OperatorToken); code != 3 {
			t.Fatal("it does not wait for approval:", out)
		}
		in.command(team["lead-1"], http.MethodPost, "/approvals/a-1/approve", because, nil)
		for id, want := range map[string]bool{"c-1": false, "c-2": true} {
			if _, out := in.readExport(t, in.fetch("/ledger/export"), "--about", id); strings.Contains(out, "key scrapes") != want {
				t.Errorf("%s:\n%s", id, out)
			}
		}
	})
}
