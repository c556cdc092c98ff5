package integration

import (
	"bytes"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

const recordingConfig = apptest.DefaultConfig + `  record:
    transcripts: {key: "dGhlIGZpcnN0IGtleSBvZiB0aGlzIG9uZSB0ZXN0ISE="}
`

func TestSnapshot_ProtectsSystemPromptsLikeTranscripts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: recordingConfig})
		key := in.CreateKey("acme")
		sendPrompt(t, key, "u-17", "MARKER heron")
		sendPrompt(t, key, "u-18", "MARKER otter")
		run := func(command string) string {
			t.Helper()
			time.Sleep(5 * time.Second)
			output, code := in.RunCommand(strings.Fields(command)...)
			if code != 0 {
				t.Fatalf("andon %s:\n%s", command, output)
			}
			return output
		}
		expectPrompts := func(snapshot string, hasHeron, hasOtter bool) {
			t.Helper()
			got, _ := in.RunCommand("incidents", "evidence", "show", snapshot, "--transcript", "--incident", "i-1", "--reason", "test")
			if strings.Contains(got, "heron") != hasHeron || strings.Contains(got, "otter") != hasOtter {
				t.Errorf("%s has:\n%s", snapshot, got)
			}
		}
		run("stop --session run-u-17 --org acme --reason test --yes")
		run("stop sim-large --reason test --yes")
		run("incidents create misbehavior")
		expectPrompts("e-1", true, false)
		expectPrompts("e-2", true, true)
		expectNoFileWith(t, "MARKER", "system_prompt_texts")

		verifyIdentity(t, in)
		if output := run("ledger retention erase-user u-17 --reason test"); strings.Contains(output, "may have system prompts") {
			t.Errorf("the erasure names a copy that it has erased:\n%s", output)
		}
		expectPrompts("e-1", false, false)
		expectPrompts("e-2", false, true)
	})
}

// sendPrompt sends a system prompt in a session that is named after its user.
func sendPrompt(t *testing.T, key, user, system string) {
	t.Helper()
	body := `{"model":"sim-large","user":"` + user + `","messages":[{"role":"system","content":"` + system + `"},{"role":"user","content":"hi"}]}`
	request, err := http.NewRequest(http.MethodPost, apptest.GatewayURL+"/v1/chat/completions", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+key)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Andon-Session", "run-"+user)
	response, err := bubble.Client(t).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
}

// expectNoFileWith searches the data folders of the control plane and the gateway. Some file must have
// the text of witness, which shows that the search reaches the right files.
func expectNoFileWith(t *testing.T, text, witness string) {
	t.Helper()
	hasWitness := false
	err := filepath.WalkDir(filepath.Dir(t.TempDir()), func(path string, _ fs.DirEntry, _ error) error {
		data, _ := os.ReadFile(path) // Folders cannot be read, and temporary files disappear.
		hasWitness = hasWitness || bytes.Contains(data, []byte(witness))
		if bytes.Contains(data, []byte(text)) {
			t.Errorf("%s has the text %q", path, text)
		}
		return nil
	})
	if err != nil || !hasWitness {
		t.Errorf("found no file with %q: %v", witness, err)
	}
}

func TestSnapshot_HasNoUnaskedTextWithoutTranscripts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		sendPrompt(t, in.CreateKey("acme"), "u-17", "MARKER heron")
		run := func(command string) string {
			t.Helper()
			output, code := in.RunCommand(strings.Fields(command)...)
			if code != 0 {
				t.Fatalf("andon %s:\n%s", command, output)
			}
			time.Sleep(5 * time.Second)
			return output
		}
		run("incidents create misbehavior")
		run("stop --session run-u-17 --org acme --incident i-1 --reason test --yes")
		run("stop sim-large --incident i-1 --reason test --yes")
		expectNoFileWith(t, "MARKER", "system_prompt_texts")

		run("incidents evidence take --incident i-1 --reason test")
		hasText := false
		in.EditControlData(func(folder string) {
			files, _ := filepath.Glob(filepath.Join(folder, "evidence", "*", "*"))
			for _, file := range files {
				data, _ := os.ReadFile(file)
				hasText = hasText || bytes.Contains(data, []byte("MARKER heron"))
			}
		})
		if !hasText {
			t.Error("the snapshot that an operator has taken lacks the prompt")
		}
	})
}
