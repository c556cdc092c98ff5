package integration

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// noticeSite is a whole installation with the incident i-1 about sim-large.
type noticeSite struct {
	*apptest.Installation
	t *testing.T
}

func startNoticeSite(t *testing.T, config string, customers ...string) noticeSite {
	s := noticeSite{apptest.Start(t, apptest.Options{Gateways: 2, Config: config}), t}
	time.Sleep(2 * time.Minute)
	s.run("incidents", "create", "Wrong answers", "--model", "sim-large")
	for _, org := range customers {
		s.run("callers", "contacts", "create", "--org", org, "--email", "desk@"+org+".example")
	}
	return s
}

func (s noticeSite) run(args ...string) string {
	s.t.Helper()
	output, code := s.RunCommand(args...)
	if code != 0 {
		s.t.Fatalf("%v exited with %d: %s", args, code, output)
	}
	return output
}

// call sends requests with these pairs of a header and its value.
func (s noticeSite) call(count int, model string, headers ...string) {
	s.t.Helper()
	body := `{"model":"` + model + `","max_tokens":1,"messages":[{"role":"user","content":"hello"}]}`
	for range count {
		request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, apptest.GatewayURL+"/v1/chat/completions", strings.NewReader(body))
		must(s.t, err)
		request.Header.Set("Content-Type", "application/json")
		for pair := range slices.Chunk(headers, 2) {
			request.Header.Set(pair[0], pair[1])
		}
		response, err := bubble.Client(s.t).Do(request)
		must(s.t, err)
		text, err := io.ReadAll(response.Body)
		must(s.t, errors.Join(err, response.Body.Close()))
		if response.StatusCode != http.StatusOK {
			s.t.Fatalf("%s: %s", response.Status, text)
		}
	}
}

// callWithKey sends requests with a new API key.
func (s noticeSite) callWithKey(count int, model, org, tier string) {
	s.t.Helper()
	key, err := ops.Do(s.t.Context(), s.Operator, ops.Send(ops.CreateKey, api.NewKey{Org: org, Tier: tier}))
	must(s.t, err)
	time.Sleep(time.Second)
	s.call(count, model, "Authorization", "Bearer "+key.Secret)
}

// restrict applies a correction in the incident, and returns the notice that customers would get, and their names.
func (s noticeSite) restrict(command string) (preview api.NoticePreview, orgs []string) {
	s.t.Helper()
	s.run(append(strings.Fields(command), "--incident", "i-1", "--reason", "harmful", "--yes")...)
	time.Sleep(10 * time.Second)
	preview, err := ops.Do(s.t.Context(), s.Operator, ops.Send(ops.PreviewNotice, api.NewNotice{To: []string{"customers"}, Incident: "i-1"}))
	must(s.t, err)
	incident, err := ops.Do(s.t.Context(), s.Operator, ops.Call(ops.GetIncident, "i-1"))
	must(s.t, err)
	for _, row := range incident.Told {
		if row.Kind == api.ToldCustomer && row.WithoutContact == 0 {
			orgs = append(orgs, row.Name)
		}
	}
	if preview.Recipients != len(orgs) {
		s.t.Errorf("the notice goes to %v, but the incident lists %v", preview.ListRecipients(), orgs)
	}
	slices.Sort(orgs)
	return preview, orgs
}

// startUpdatedNoticeSite returns a site whose gateways know only acme's requests.
func startUpdatedNoticeSite(t *testing.T) noticeSite {
	s := startNoticeSite(t, "", "acme", "globex", "initech")
	s.callWithKey(20, "sim-large", "globex", "free")
	s.callWithKey(2, "sim-small", "initech", "gold")
	s.RollOut(apptest.DefaultConfig)
	s.callWithKey(6, "sim-large", "acme", "gold")
	return s
}

func TestAudience_OutlastsARollingUpdate(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		command, want string
		hasGap        bool
	}{
		{"stop sim-large", "acme globex", false},
		{"stop sim-large --except tier=free", "acme", false},
		{"block tier=gold", "acme initech", false},
		{"stop sim-large --except country=DE", "acme globex", true},
		{"limit sim-large --requests 1/1h", "acme", true},
	} {
		t.Run(tc.command, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				preview, orgs := startUpdatedNoticeSite(t).restrict(tc.command)
				if strings.Join(orgs, " ") != tc.want || (preview.AudienceGap != "") != tc.hasGap {
					t.Errorf("the audience is %v, with the gap %q", orgs, preview.AudienceGap)
				}
			})
		})
	}
}

func TestWarnings_NameTheGatewaysThatHaveLeft(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startUpdatedNoticeSite(t)
		output, _ := s.RunCommand("requests", "export", filepath.Join(t.TempDir(), "requests.jsonl"))
		if strings.Count(output, "the gateway left") != 1 || !strings.Contains(output, "for the same reason") {
			t.Errorf("want one warning for both gateways:\n%s", output)
		}
		output = s.run("block", "org=globex", "--reason", "abuse", "--yes")
		if !strings.Contains(output, "Other requests may have matched") {
			t.Errorf("the block does not mention the missing records:\n%s", output)
		}
	})
}

func TestAudience_HasCustomersWhoseRequestsHaveLeftMemory(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startNoticeSite(t, apptest.DefaultConfig+"  record: {requests: 1024}\n", "acme", "globex", "initech")
		s.RemoveGateway("gateway-2")
		s.callWithKey(1, "sim-large", "globex", "")
		s.callWithKey(1400, "sim-large", "acme", "")
		if _, orgs := s.restrict("stop sim-large"); !slices.Equal(orgs, []string{"acme", "globex"}) {
			t.Errorf("the audience is %v", orgs)
		}
	})
}

// Half of the organizations are affected, and every 201st has a contact. Only the table knows the audience of the stop,
// and only gateways know that of the block, because a proxy names the tiers.
func TestAudience_IsExactAmongManyOrganizations(t *testing.T) {
	t.Parallel()
	const config = apptest.DefaultConfig + "  identity: {mode: header, trusted_proxies: [10.0.0.0/8, 127.0.0.0/8]}\n"
	count := 20_000
	if testing.Short() {
		count = 2000
	}
	for command, isUpdated := range map[string]bool{"stop sim-large": true, "block tier=sim-large": false} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				var customers, want []string
				for i := 0; i < count; i += 201 {
					customers = append(customers, fmt.Sprintf("acme-%05d", i))
					if i%2 == 0 {
						want = append(want, fmt.Sprintf("acme-%05d", i))
					}
				}
				s := startNoticeSite(t, config, customers...)
				for i := range count {
					model := []string{"sim-large", "sim-small"}[i%2]
					s.call(1, model, "Andon-Org", fmt.Sprintf("acme-%05d", i), "Andon-Tier", model)
					time.Sleep(time.Millisecond)
				}
				if isUpdated {
					s.RollOut(config)
				}
				preview, orgs := s.restrict(command)
				if !slices.Equal(orgs, want) || preview.AudienceGap != "" || preview.Untold == nil || preview.Untold.Count != count/2-len(want) {
					t.Errorf("the audience is %v, with the gap %q, and without a contact are %+v", orgs, preview.AudienceGap, preview.Untold)
				}
				if listed := strings.Count(s.run("callers", "usage", "--model", "sim-large"), "acme-"); listed != count/2 {
					t.Errorf("the look back lists %d organizations, want %d", listed, count/2)
				}
			})
		})
	}
}

func TestCustomers_OfPostmortemAndLookBackOutlastARollingUpdate(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startUpdatedNoticeSite(t)
		time.Sleep(2 * time.Second)
		postmortem, err := ops.Do(t.Context(), s.Operator, ops.Call(ops.GetAfterAction, "i-1"))
		must(t, err)
		served := postmortem.Served
		if served == nil || served.Requests != 26 || served.Orgs != 2 || served.IsIncomplete || !served.CountedFrom.IsZero() {
			t.Errorf("the postmortem counts %+v", served)
		}
		for flags, want := range map[string]string{
			"--model sim-large":     `VERSIONS\nglobex +1 +20 +20 .*\nacme +1 +6 +6 .*\nTotal: 26 requests\.\nThe period`,
			"--org initech":         `VERSIONS\ninitech +k-\d +2 +2 .*\nThe period`,
			"--until 3d":            `No requests were counted`,
			"--model sim-lareg":     `Check the name`,
			"--since 1h --until 2h": `must end after it starts`,
		} {
			output, _ := s.RunCommand(strings.Fields("callers usage " + flags)...)
			if !regexp.MustCompile(want).MatchString(output) || strings.Contains(output, "omit") {
				t.Errorf("with %s:\n%s", flags, output)
			}
		}
	})
}

func TestImpact_IsUnknownAfterARollingUpdate(t *testing.T) {
	t.Parallel()
	const rules = `andon: 1
org: acme
owner: operations
review_by: 2100-01-01
teams: [{name: operations, members: [ann, bea], roles: [administrator]}]
surfaces: [{name: api, route: direct, owner: operations}]
models: [{name: sim-large, surfaces: [api], owner: operations}]
authority:
  - {name: alone, acts: [tighten, loosen, plan, staff], roles: [administrator], approvals: 0}
  - {name: broad, acts: [tighten], share_over: 0.5, roles: [administrator], approvals: 1, approvers: [administrator], within: 1h, then: stay}
`
	const config = apptest.DefaultConfig + "  record: {keep: 1h}\n"
	bubble.Run(t, func(t *testing.T) {
		s := startNoticeSite(t, config)
		s.run("operators", "create", "bea", "--role", "administrator")
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, "plan.yaml"), []byte(rules), 0o600))
		s.run("plan", "apply", dir, "--reason", "first plan")
		var printed string
		needsConfirmation := func(id string, command ...string) bool {
			s.callWithKey(2, "sim-small", "acme", "")
			printed = s.run(append(command, "--reason", "harmful", "--yes")...)
			time.Sleep(15 * time.Second)
			applied, err := ops.Do(t.Context(), s.Operator, ops.Call(ops.GetCorrection, id))
			must(t, err)
			return applied.Ratification != nil && applied.Ratification.State == "pending"
		}
		s.callWithKey(20, "sim-large", "globex", "")
		s.RollOut(config)
		if !needsConfirmation("c-1", "stop", "sim-large") {
			t.Error("the rolling update has waived the approval rule")
		}
		if !strings.Contains(printed, "cannot measure how much traffic is affected, because gateway") || strings.Contains(printed, "This may change") {
			t.Errorf("the stop does not say why its share is unknown:\n%s", printed)
		}
		output := s.run("block", "org=globex", "--preview")
		if !strings.Contains(output, "The impact is unknown") || !strings.Contains(output, "gateway-1") {
			t.Errorf("the preview hides its gap:\n%s", output)
		}
		time.Sleep(61 * time.Minute)
		if needsConfirmation("c-2", "block", "org=globex") {
			t.Error("the share is still unknown after record.keep")
		}
	})
}
