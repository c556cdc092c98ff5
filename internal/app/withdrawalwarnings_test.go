package app

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
	"andon/playbook"
)

func TestWithdrawal_StoppedSystemsNeedNoNotice(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		earlier, later string
		warns          bool
	}{{"--fallback sim-small", "", false}, {"--for 1h", "", true}, {"--org initech", "", true}, {"", "--fallback none", true}} {
		t.Run(tc.earlier+tc.later, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				in, _ := installWithDependent(t, "sim-small")
				in.printed(strings.Fields("stop sim-large --reason r --yes " + tc.earlier)...)
				result := in.printed(strings.Fields("stop sim-large --version sim-large-0 --reason r --yes " + tc.later)...)
				for _, warning := range []string{"of advance notice", "sim-small first"} {
					if strings.Contains(result, warning) != tc.warns {
						t.Errorf("%q should be shown: %t\n%s", warning, tc.warns, result)
					}
				}
			})
		})
	}
}

func TestWithdrawal_RunWarnsOfPromisedNoticeOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(func(p *plan.Plan) {
			stop := &correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L4"}, Scope: correction.Scope{Models: []string{"sim-large"}}, Reason: "r"}
			steps := []playbook.Step{{Name: "stop", Confirm: true, Correction: stop}}
			p.Playbooks = append(p.Playbooks, playbook.Playbook{Name: "withdraw", Owner: "operations", Steps: steps, Exit: []string{"it is fixed"}})
		}, map[string]string{})
		in.post("/runs", `{"playbook":"withdraw","reason":"r"}`)
		expect := func(command string, want int) {
			t.Helper()
			result := in.printed(strings.Fields("playbooks runs " + command)...)
			if got := strings.Count(result, "support-customers 15m of advance notice"); got != want {
				t.Errorf("%s: got %d warnings, want %d:\n%s", command, got, want, result)
			}
		}
		expect("confirm r-1 stop", 1)
		expect("met r-1 1 --note fixed", 0)
		expect("show r-1", 1)
	})
}

func TestWithdrawal_EmptyAllowlistHasOneWarning(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		result := in.printed("allow-only", "tier=vetted", "model=sim-large", "--preview")
		if !strings.Contains(result, "refuses every caller") || strings.Count(result, "warning:") != 1 {
			t.Error(result)
		}
	})
}
