package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

// abuseIncident contains an incident with a block (c-1) and a filter (c-2).
const abuseIncident = `
ann: incidents create "a jailbreak"
ann: block user=u-1,u-2,u-3 org=acme --incident i-1 --reason abuse
ann: filter --pattern "open sesame" --direction input org=acme --incident i-1 --reason abuse
ann: incidents status i-1 contained
ann: incidents severity i-1 SEV-3 --reason "few users"
ann: status
`

// returnOfUsers ends abuseIncident after its restoration has started. The filter stays.
const returnOfUsers = `
ann: restorations list
ann: incidents show i-1
ann: lift c-1 --reason done
ann: incidents status i-1 resolved
ann: status
`

func TestHints_WithoutAPlan(t *testing.T) {
	t.Parallel()
	for name, colleagues := range map[string][]string{"one operator": nil, "two operators": {"bea"}} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				r := newReal(t)
				for _, colleague := range colleagues {
					r.enroll(colleague, "commander")
				}
				r.play(abuseIncident)
				r.as("ann", "incidents", "show", "i-1").want(t, 0, "next: andon incidents status i-1 resolved")
				r.as("ann", "restore", "i-1", "--preview").want(t, 0, "lift c-1 and c-2")
				r.as("ann", "restore", "c-1", "--preview").want(t, 0, "user u-1 ", "users u-1 and u-2 ", "users u-1, u-2 and u-3 ")
				r.as("ann", "restore", "c-1", "--reason", "r", "--wait", "0").want(t, 0, "Stage 1 is waiting for requests from user u-1.")
				r.play(returnOfUsers)
				r.as("ann", "incidents", "show", "i-1").want(t, 0, "next: andon incidents close i-1 resolved --keep")
			})
		})
	}
}

// applySmallestPlan applies a plan whose built-in rules need a second operator for a lift.
func (r *real) applySmallestPlan() {
	r.t.Helper()
	text := `{andon: 1, org: acme, owner: ops, review_by: ` + r.now().AddDate(0, 1, 0).Format(time.DateOnly) + `, teams: [{name: ops, members: [ann]}],
surfaces: [{name: api, route: gateway, gateways: [gw-1], owner: ops}], models: [{name: sim-large, surfaces: [api], owner: ops}]}`
	dir := r.t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "plan.yaml"), []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.person("ann", nil, "plan", "apply", dir, "--reason", "r").want(r.t, 0)
}

func TestHints_OneOperatorWithAPlan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		r.play(abuseIncident)
		r.applySmallestPlan()
		r.prove("ann")
		r.as("ann", "restore", "c-1", "--preview").want(t, 0, "next: andon restore c-1 --break-glass")
		r.as("ann", "restore", "c-1", "--reason", "r").want(t, 3, "Nothing has changed", "next: andon restore c-1 --reason r --break-glass")
		r.as("ann", "restorations", "list").want(t, 0, "No restorations")
		r.as("ann", "lift", "c-2", "--reason", "r").want(t, 3, "next: andon lift c-2 --reason r --break-glass")
		r.as("ann", "incidents", "show", "i-1").want(t, 0, "next: andon approvals show a-1")
		r.as("ann", "status").want(t, 0)
	})
}

func TestHints_TwoOperatorsWithAPlan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		r.enroll("bea", "commander")
		r.play(abuseIncident)
		r.applySmallestPlan()
		r.prove("ann")
		r.as("ann", "restore", "c-1", "--reason", "r").want(t, 3, "andon approvals approve a-1")
		r.play("ann: status\nbea: status\nbea: incidents show i-1\nann: restorations show rs-1\nbea: restorations show rs-1")
		r.as("ann", "restore", "c-1", "--reason", "r").want(t, 1, "rs-1...is waiting for approval", "--break-glass")
		r.as("ann", "restore", "c-1", "--reason", "r", "--soak", "1m", "--break-glass", "--wait", "0").want(t, 0, "rs-2 is running")
		r.as("ann", "restorations", "show", "rs-1").want(t, 0, "aborted", "rs-2 replaced it")
		if late := r.as("bea", "approvals", "approve", "a-1", "--wait", "0"); late.code == 0 {
			t.Errorf("the replaced request was approved: %s", late.out)
		}
		r.as("ann", "restorations", "show", "rs-2").want(t, 0, "stage 1 of 3")
	})
}

func TestRestore_ReturnsAListOfPseudonymsByName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		for name, entries := range map[string]string{"masked": "~000000000000000a\n~000000000000000b\n", "clear": "mallory\ntrudy\n"} {
			file := filepath.Join(r.dir, name+".txt")
			if err := os.WriteFile(file, []byte(entries), 0o600); err != nil {
				t.Fatal(err)
			}
			r.person("ann", nil, "callers", "lists", "load", name, file, "--dimension", "users").want(t, 0)
		}
		r.person("ann", nil, "block", "--list", "masked", "--reason", "r").want(t, 0)
		r.person("ann", nil, "block", "--list", "clear", "--reason", "r").want(t, 0)
		r.as("ann", "restore", "c-1", "--preview").want(t, 0, "user ~000000000000000a ", "users ~000000000000000a and ~000000000000000b ")
		if got := r.as("ann", "restore", "c-2", "--preview", "-o", "json"); got.code != 0 || strings.Contains(got.out, "named") {
			t.Errorf("a stage has copied the names on a list: %+v", got)
		}
	})
}
