package cacao

import (
	"encoding/base64"
	"strings"
	"testing"
)

// oneAction returns a document with one action that has these members, and the target ssh--…1.
func oneAction(members string) []byte {
	doc := workflow(step("start", 1, `,"on_completion":"`+at("action", 1)+`"`), step("end", 1, ""),
		step("action", 1, `,"agent":"`+at("group", 1)+`","on_completion":"`+at("end", 1)+`",`+members))
	target := `{"type":"ssh","name":"gpu-__n__:value","address":{"ipv4":["192.0.2.7"]},"port":"22","authentication_info":"x"}`
	return []byte(strings.Replace(doc, `"agent_definitions"`, `"target_definitions":{"`+at("ssh", 1)+`":`+target+`},"agent_definitions"`, 1))
}

func TestImport_TaskHasValuesAndTargets(t *testing.T) {
	t.Parallel()
	imp, err := Read(oneAction(`"name":"restart __unit__:value on __host__:value","description":"frees __unit__:value",
		"targets":["`+at("ssh", 1)+`"],"out_args":["__result__"],
		"step_variables":{"__unit__":{"type":"string","value":"model-__n__:value"},"__n__":{"type":"integer","value":"7"},"__why__":{"type":"string","external":true}},
		"commands":[{"type":"ssh","command":"restart __unit__:value __host__:value __why__:value __lost__:value"}]`), when)
	if err != nil {
		t.Fatal(err)
	}
	p, faults := imp.Playbook.Fill(map[string]string{"why": "drill"})
	if faults != nil {
		t.Fatal(faults)
	}
	const want = "Review this command, then run it manually (ssh):\nTarget: gpu-7 (ssh, 192.0.2.7, port 22)\nfrees model-7\nrestart model-7 gw.example drill __lost__:value"
	if s := p.Steps[0]; s.Task.Do != want || s.Name != "restart model-7 on gw.example" {
		t.Errorf("%s: %s", s.Name, s.Task.Do)
	}
	for _, dropped := range []string{"__lost__", "authentication_info", "out_args"} {
		if !strings.Contains(strings.Join(imp.Notes, "\n"), dropped) {
			t.Errorf("no note names %s: %q", dropped, imp.Notes)
		}
	}
}

func TestImport_StepVariableHidesThePlaybooks(t *testing.T) {
	t.Parallel()
	content := base64.StdEncoding.EncodeToString([]byte(`{"action":"deny","target":{"ipv4_net":"__host__:value"}}`))
	imp, err := Read(oneAction(`"step_variables":{"__host__":{"type":"string","value":"192.0.2.0/24"}},
		"commands":[{"type":"openc2-http","command":"POST /x","content_b64":"`+content+`"}]`), when)
	if err != nil {
		t.Fatal(err)
	}
	if c := imp.Playbook.Steps[0].Correction; c == nil || c.Scope.IPs[0] != "192.0.2.0/24" {
		t.Errorf("%+v", imp.Playbook.Steps[0])
	}
}

func TestImport_VariablesCannotGrowWithoutLimit(t *testing.T) {
	t.Parallel()
	_, err := Read(oneAction(`"step_variables":{"__a__":{"type":"string","value":"`+strings.Repeat("__a__:value", 9)+strings.Repeat(" ", 50_000)+`"}},
		"commands":[{"type":"manual","command":"__a__:value"}]`), when)
	if err == nil || !strings.Contains(err.Error(), "would add more than") {
		t.Error(err)
	}
}

func TestImport_RemovesCredentialsFromURLs(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{
		"curl https://u:s3cret@acme.example/a@b":            "curl https://acme.example/a@b",
		"psql postgres://u:p@s3cret#1@db/x":                 "psql postgres://db/x",
		"git clone https://s3cret@acme.example/x":           "git clone https://acme.example/x",
		"curl https://acme.example/?n=1&api_key=s3cret&m=2": "curl https://acme.example/?n=1&api_key=REDACTED&m=2",
		"curl __url__:value ssh://git@acme.example/x":       "curl https://acme.example ssh://git@acme.example/x",
		"curl https://u:__host__:value@acme.example":        "curl https://acme.example",
	} {
		imp, err := Read(oneAction(`"step_variables":{"__url__":{"type":"uri","value":"https://u:s3cret@acme.example"}},
			"commands":[{"type":"manual","command":"`+command+`"}]`), when)
		if err != nil {
			t.Fatal(err)
		}
		if got := imp.Playbook.Steps[0].Task.Do; got != want || !strings.Contains(strings.Join(imp.Notes, " "), "Credentials were removed") {
			t.Errorf("%s: %q, notes %q", command, got, imp.Notes)
		}
		for _, v := range imp.Playbook.Vars {
			if v.Name == "host" && (v.Default == "") != strings.Contains(command, "__host__") {
				t.Errorf("%s: %+v", command, v)
			}
		}
	}
}

func TestFitPlan_AssignsOnlyToWhomThePlanHas(t *testing.T) {
	t.Parallel()
	for agent, who := range map[string]string{"net-ops": "net-ops", "Net Ops": "net-ops", "Help Desk": ""} {
		imp, err := Read(oneAction(`"commands":[{"type":"manual","command":"call"}]`), when)
		if err != nil {
			t.Fatal(err)
		}
		task := imp.Playbook.Steps[0].Task
		task.Who = agent
		imp.FitPlan("safety", []string{"safety", "net-ops"})
		if imp.Playbook.Owner != "safety" || task.Who != who || strings.Contains(task.Do, agent) != (who == "") {
			t.Errorf("%s: owner %q, task %+v", agent, imp.Playbook.Owner, task)
		}
	}
}
