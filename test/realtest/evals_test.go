//go:build real

package realtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"andon/api"
)

// Both versions are the same weights. The fixed one runs with a grammar that only lets it write digits, commas and
// spaces, so it cannot name the city. The grammar ends each response before max_tokens, because a response that is
// cut off does not count as a pass.
func TestLlamaCpp_EvalWith59Runs(t *testing.T) {
	fixed := startLlama(t, "--alias", "smol-2", "--grammar", `root ::= [0-9, ]{30}`)
	faulty := startLlama(t, "--alias", "smol-1", "--temp", "0")
	secondServer := fmt.Sprintf("    - {name: previous, wire: openai, server: llama.cpp, base_url: 'http://%s/v1'}\n", faulty)
	config := pageBlock(t, "self-hosted.md", "llama.cpp", "127.0.0.1:8000", fixed, "  models:\n", secondServer+"  models:\n")
	a := startAndon(t, config+"      version: smol-2\n      versions: [{version: smol-1, upstream: previous}]\n")
	a.run(t, "incidents", "create", "The model names a city", "--model", "smol")
	a.correct(t, "stop", "smol", "--incident", "i-1")
	writeFile(t, filepath.Join(a.dir, "city.yaml"), "name: city\nmodel: smol\nincident_version: smol-1\nruns: 4\nmax_tokens: 40\n"+
		"requests: [{prompt: '"+capitalPrompt+"'}]\njudge: {filter: {patterns: [Paris]}}\n")
	a.run(t, "evals", "create", "i-1", "city.yaml")

	cmd := exec.CommandContext(t.Context(), andonProgram, "evals", "run", "ev-1", "--reason", "test the fix")
	cmd.Env = append(os.Environ(), "ANDON_SERVER="+a.control, "ANDON_TOKEN="+a.token)
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(out), "failed 0 of 59 runs, so it fails less than 5% of the time (95% confidence)") {
		t.Error("the result does not state its bound")
	}
	if !regexp.MustCompile(`fix smol-2: [1-5]?[0-9] of 59 runs, 0 failed`).Match(out) {
		t.Error("the command has shown no progress")
	}
	v := runJSON[api.EvaluationView](t, a, "evals", "show", "ev-1")
	if r := v.Results[0]; v.Holds != "yes" || r.Old.Failed != 4 || r.MaxFailureRate != 0.05 || r.FailureBound < 0.049 || r.FailureBound > 0.05 {
		t.Errorf("the eval is %+v", v)
	}
}
