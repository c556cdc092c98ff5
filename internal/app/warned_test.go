package app

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestAPlaybookWarnsOfAnUnknownKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{})
		const unknown = `There is no API key with the ID "k4"`
		in.printed("incidents", "create", "misuse")
		in.says(in.printed("playbooks", "simulate", "misused-account", "--var", "key=k4"), unknown)
		in.says(in.printed("corrections", "suggest", "account_misuse", "key=k4"), unknown)
		out := in.printed("playbooks", "contain", "misused-account", "--var", "key=k4", "--incident", "i-1", "--reason", "r")
		in.says(out, "key k4", "c-1: "+unknown, "decision is due", "c-1: Enforced on 1 of 1 gateways")
		if strings.Index(out, "decision is due") > strings.Index(out, "control plane is down") {
			t.Errorf("the deadline does not come first:\n%s", out)
		}
		in.says(in.printed("playbooks", "runs", "show", "r-1"), unknown)
		in.says(in.printed("incidents", "status", "i-1", "contained"), "contained, but correction c-1 may not match any caller", "restrict that key", "andon keys list")
		in.says(in.printed("playbooks", "run", "misused-account", "--var", "key=k5", "--reason", "r"), `There is no API key with the ID "k5"`)
		in.printed("block", "key=k-1", "--incident", "i-1", "--reason", "r")
		if out := in.printed("incidents", "show", "i-1"); strings.Contains(out, "may not match any caller") {
			t.Errorf("k-1 is blocked:\n%s", out)
		}
	})
}

func TestARestoreWarnsOfAnUnknownKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("block", "key=k4", "--reason", "r")
		in.says(in.printed("block", "user=k-1", "--reason", "r"), "k-1 is the ID of an API key")
		in.printed("lift", "c-1", "--reason", "r")
		in.says(in.printed("corrections", "revert", "--before", "c-2", "--preview"), `c-1: There is no API key with the ID "k4"`)
		in.says(in.printed("corrections", "revert", "--before", "c-2", "--reason", "r"), `c-1: There is no API key with the ID "k4"`)
	})
}
