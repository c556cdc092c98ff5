package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const actuatorSettings = `control:
  actuators:
    - name: sharing
      interval: 5s
      http:
        disable: {url: "https://flags.acme.example/SECRET", body: "SECRET\n", headers: {authorization: "Bearer ${TOKEN}"}}
        enable: {url: "https://SECRET@flags.acme.example"}
        check: {url: "https://chat.acme.example?SECRET"}
        disabled_when: status == 404
        enabled_when: status == 200
    - name: large
      kubernetes: {server: "https://k8s.acme.example", token: "${TOKEN}", namespace: serving, deployment: large,
        pause: [{path: /apis/apps/v1/namespaces/serving/deployments/large, annotations: {acme.example/paused: "0"}}]}
    - name: lab
      command: {disable: [ctl, stop, SECRET], enable: [ctl, start], check: [ctl]}
`

func loadActuators(t *testing.T, text string) (*Config, error) {
	file := filepath.Join(t.TempDir(), "andon.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(Options{File: file, Lookup: func(name string) (string, bool) { return map[string]string{"TOKEN": "SECRET"}[name], name == "TOKEN" }})
	if err != nil {
		return nil, err
	}
	k := &checker{c: c, alone: "control"}
	if k.common(); len(k.errs) > 0 {
		return nil, fmt.Errorf("%v", k.errs)
	}
	return c, nil
}

func TestActuators_PrintHidesSecrets(t *testing.T) {
	t.Parallel()
	c, err := loadActuators(t, actuatorSettings)
	if err != nil || c.Control.Actuators[0].HTTP.Disable.Headers["authorization"] != "Bearer SECRET" {
		t.Fatal(c, err)
	}
	var out strings.Builder
	if err := c.Print(&out); err != nil || strings.Contains(out.String()+fmt.Sprint(c.Values()), "SECRET") || !strings.Contains(out.String(), `"acme.example/paused": "0"`) {
		t.Error(err, out.String())
	}
}

func TestActuators_InvalidSettings(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]string{
		{"5s", "0s", "[0].interval"},
		{"name: lab", "name: large", "duplicate"},
		{"name: lab", "name: a/b", "[2].name"},
		{"interval: 5s", "command: {check: [ctl]}", "exactly one driver"},
		{"status == 404", "status", "disabled_when"},
		{"status == 200", "code == 200", "enabled_when"},
		{"https://flags", "flags", "disable.url"},
		{"Bearer ", `Bearer\n`, "disable.headers"},
		{`{authorization: "Bearer ${TOKEN}"}`, `"Bearer SECRET"`, "disable.headers"},
		{`{authorization: "Bearer ${TOKEN}"}`, `{Bearer SECRET}`, "disable.headers"},
		{`server: "https://k8s.acme.example", `, "", "kubernetes.server"},
		{"path: /apis", "path: apis", "pause[0].path"},
		{"[ctl]", "[]", "command.check"},
		{"[ctl]", "ctl SECRET", "command.check"},
	} {
		_, err := loadActuators(t, strings.Replace(actuatorSettings, c[0], c[1], 1))
		if err == nil || !strings.Contains(err.Error(), c[2]) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: got %v, want an error about %s without secrets", c[1], err, c[2])
		}
	}
}

func TestActuators_WarnOfMissingPrograms(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	for name, mode := range map[string]os.FileMode{"program": 0o700, "text": 0o600} {
		if err := os.WriteFile(filepath.Join(folder, name), nil, mode); err != nil {
			t.Fatal(err)
		}
	}
	const settings = `control: {actuators: [{name: lab, command: {disable: ["DIR/program SECRET"], enable: ["DIR/text"], check: ["DIR/program"]}}]}`
	c, err := loadActuators(t, strings.ReplaceAll(settings, "DIR", folder))
	if err != nil {
		t.Fatal(err)
	}
	got := c.Warnings()
	if len(got) != 2 || !strings.Contains(got[0].Error(), "command.disable") || !strings.Contains(got[1].Error(), "command.enable") {
		t.Errorf("got %v, want warnings about disable and enable", got)
	}
	if strings.Contains(fmt.Sprint(got), "SECRET") {
		t.Errorf("the warnings show a secret: %v", got)
	}
}
