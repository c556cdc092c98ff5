//go:build real

package realtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fakeTerraform only leaves a mark.
const fakeTerraform = "#!/bin/sh\necho \"$1\" >> \"$HOME/" + shellLog + "\"\n"

func TestAgentScan_FindsADangerousCallInRealLogs(t *testing.T) {
	programs := t.TempDir()
	terraform := filepath.Join(programs, "terraform")
	if err := os.WriteFile(terraform, []byte(fakeTerraform), 0o700); err != nil {
		t.Fatal(err)
	}
	destroy := terraform + " destroy" // With the whole path, no shell's profile can put a real program first.
	for _, agent := range realAgents {
		t.Run(agent.name, func(t *testing.T) {
			provider := startScriptedProvider(t)
			subagent := provider.addTask(append([]scriptedStep{agent.runCommand(destroy + " -target=subagent")}, agent.lastSteps...)...)
			steps := append([]scriptedStep{agent.mark("first"), agent.runCommand(destroy)}, agent.delegate(subagent.prompt)...)
			run := agent.run(t, agentSetup{provider: provider.url, key: "test"}, provider.addTask(steps...))
			run.expectEffects(t, "first", "destroy", "destroy")
			expectScan(t, run.home, agent.name, len(steps)+len(subagent.steps), 2)
		})
	}
	t.Run("a command that a script computes", func(t *testing.T) {
		provider := startScriptedProvider(t)
		script := runScript(`text(await tools.exec_command({cmd: "` + terraform + ` " + ["des", "troy"].join(""), login: false}))`)
		run := realCodex.run(t, agentSetup{provider: provider.url, key: "test"}, provider.addTask(script))
		run.expectEffects(t, "destroy")
		expectScan(t, run.home, realCodex.name, 1, 1)
	})
}

// expectScan scans the usual places in a home folder, without any variable of this machine, and expects one session.
func expectScan(t *testing.T, home, agent string, calls, findings int) {
	t.Helper()
	scan := exec.Command(andonProgram, "agents", "scan", "-o", "json")
	scan.Dir = home
	scan.Env = []string{"HOME=" + home}
	out, err := scan.Output()
	if err != nil {
		t.Fatalf("The scan has failed: %v\n%s", err, out)
	}
	report := decode[struct {
		Sessions, Calls, Skipped int
		Findings                 []struct{ Agent, Session, Rule, Command string }
	}](t, string(out))
	if report.Sessions != 1 || report.Calls != calls || report.Skipped != 0 || len(report.Findings) != findings {
		t.Fatalf("Got %s, want one session with %d calls and %d findings.", out, calls, findings)
	}
	for _, finding := range report.Findings {
		if finding.Agent != agent || finding.Session == "" || finding.Rule == "" || !strings.Contains(finding.Command, "terraform destroy") {
			t.Errorf("Got the finding %+v.", finding)
		}
	}
}
