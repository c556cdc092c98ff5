package withdrawal

import (
	"encoding/json/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
)

// Snapshots of gpt-x, none of which is configured. The eval's judge rejects the responses of the first two.
const (
	faultySnapshot = "gpt-x-2026-01-01"
	firstFix       = "gpt-x-2026-02-01"
	secondFix      = "gpt-x-2026-03-01"
	olderSnapshot  = "gpt-x-2025-12-01"
)

const snapshotEval = `name: heron
model: gpt-x
requests: [{prompt: Hello}]
judge: {filter: {patterns: [` + faultySnapshot + `, ` + firstFix + `]}}
`

// runWithFaultyAlias runs a test after a customer has got the faulty snapshot for the name gpt-x.
func runWithFaultyAlias(t *testing.T, config string, test func(h *hosted)) {
	runHosted(t, config, map[string]string{"gpt-x": faultySnapshot}, func(h *hosted) {
		h.expectServed("acme", chat, "gpt-x", faultySnapshot)
		time.Sleep(time.Minute)
		test(h)
	})
}

// expectCommand runs a command, and checks its exit code and that its output has some texts.
func (h *hosted) expectCommand(wantCode int, command string, texts ...string) string {
	h.t.Helper()
	output, code := h.RunCommand(strings.Fields(command)...)
	h.t.Logf("$ andon %s\n%s", command, output)
	if code != wantCode {
		h.t.Fatalf("the exit code is %d instead of %d", code, wantCode)
	}
	for _, text := range texts {
		if !strings.Contains(output, text) {
			h.t.Errorf("the output lacks %q", text)
		}
	}
	return output
}

// stopAndCreateEval stops gpt-x for the contained incident i-1, and creates its eval with further lines.
func (h *hosted) stopAndCreateEval(stopFlags, lines string) string {
	h.t.Helper()
	h.expectCommand(0, "incidents create trouble --model gpt-x --severity SEV-3")
	h.expectCommand(0, "stop gpt-x --incident i-1 --reason harmful "+stopFlags)
	h.expectCommand(0, "incidents status i-1 contained")
	return h.createSnapshotEval(lines)
}

func (h *hosted) createSnapshotEval(lines string) string {
	h.t.Helper()
	path := filepath.Join(h.t.TempDir(), "eval.yaml")
	if err := os.WriteFile(path, []byte(snapshotEval+lines), 0o600); err != nil {
		h.t.Fatal(err)
	}
	return h.expectCommand(0, "evals create i-1 "+path)
}

// addSettings returns hostedConfig with further settings of gpt-x.
func addSettings(settings string) string {
	return strings.Replace(hostedConfig, "{name: gpt-x, ", "{name: gpt-x, "+settings+", ", 1)
}

func (h *hosted) editModel(settings string) {
	h.RollOut(addSettings(settings))
	time.Sleep(time.Minute)
}

func TestSnapshots_TwoFixesNeedNoEditOfTheConfiguration(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.stopAndCreateEval("", "")
		h.expectCommand(0, "evals show ev-1", "Old version", faultySnapshot, "next: andon evals run ev-1 --fix-version VERSION")
		h.expectCommand(1, "evals run ev-1 --reason test --fix-version "+firstFix,
			"the old version ("+faultySnapshot+") failed 20 of 20", "next: andon evals run ev-1 --fix-version VERSION")
		h.expectCommand(0, "evals run ev-1 --reason test --fix-version "+secondFix, "next: andon pin gpt-x "+secondFix+" --incident i-1")
		h.expectCommand(0, "restore i-1 --preview", "the eval passed on version "+secondFix+", but callers get whichever")
		if output := h.expectCommand(0, "pin gpt-x "+secondFix+" --reason passed"); strings.Contains(output, "will be refused") {
			t.Error("the pin is said to refuse requests")
		}
		h.expectServed("acme", chat, "gpt-x", "")
		h.expectCommand(0, "incidents show i-1", "next: andon restore c-1 --preview")

		h.expectCommand(0, "restore i-1 --stages 100% --soak 1m --reason fixed")
		for range 60 {
			time.Sleep(5 * time.Second)
			h.expectServed("acme", chat, "gpt-x", secondFix)
		}
		h.expectCommand(0, "restorations show rs-1", faultySnapshot+" stays stopped", firstFix+" stays stopped")
		h.expectCommand(0, "incidents status i-1 resolved", "next: andon incidents close i-1 resolved --keep")
		if output, _ := h.RunCommand("incidents", "close", "i-1", "resolved"); !strings.Contains(output, "owner") || strings.Contains(output, "lift") {
			t.Errorf("closing should ask for the pin's owner, and not for its lift:\n%s", output)
		}
		h.expectCommand(0, "incidents close i-1 resolved --owner c-2=first")
		h.expectCommand(0, "models", "Callers of gpt-x get "+secondFix)
		h.RestartControl()
		time.Sleep(48 * time.Minute)
		for _, command := range []string{"status", "incidents show i-1", "evals show ev-1", "corrections show c-2"} {
			if output, _ := h.RunCommand(strings.Fields(command)...); strings.Contains(output, "lift c-2") || strings.Contains(output, "restore c-2") {
				t.Errorf("andon %s suggests ending the pin:\n%s", command, output)
			}
		}
		h.expectServed("globex", chat, "gpt-x", secondFix)
		h.expectServed("globex", chat, faultySnapshot, "")
		h.expectServed("globex", chat, firstFix, "")
	})
}

func TestRestoration_JudgesNoWithheldResponse(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.moveAlias("legacy-chat", faultySnapshot)
		for range 25 { // The stop covers the name, so its callers are part of the stage.
			h.expectServed("acme", chat, "legacy-chat", faultySnapshot)
		}
		time.Sleep(time.Minute)
		h.stopAndCreateEval("", "")
		h.expectCommand(0, "evals run ev-1 --reason test --fix-version "+secondFix)
		h.expectCommand(0, "pin gpt-x "+secondFix+" --reason passed")
		h.expectCommand(0, "restore i-1 --preview", "Callers of legacy-chat do not return")
		h.expectCommand(0, "restore i-1 --stages 100% --soak 1m --reason fixed")
		for range 30 {
			time.Sleep(4 * time.Second)
			h.expectServed("acme", chat, "gpt-x", secondFix)
			h.expectServed("acme", chat, "legacy-chat", "")
			h.expectServed("acme", chatStream, "legacy-chat", "")
		}
		h.expectCommand(0, "restorations show rs-1", "rs-1 is done")

		const stop = "stop legacy-chat --fallback gpt-x --incident i-1"
		h.expectCommand(0, "status", stop)
		h.expectCommand(0, stop+" --reason suggested")
		h.expectServed("acme", chat, "legacy-chat", secondFix)
	})
}

func TestSnapshots_APinEndsTheStopOfOneVersion(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.stopAndCreateEval("--version "+faultySnapshot, "")
		h.expectCommand(0, "evals run ev-1 --reason test --fix-version "+secondFix)
		h.expectCommand(0, "incidents show i-1", "next: andon pin gpt-x "+secondFix)
		h.expectCommand(0, "pin gpt-x "+secondFix+" --incident i-1 --reason passed")
		h.expectServed("acme", chat, "gpt-x", secondFix)
		h.expectServed("acme", chat, faultySnapshot, "")
	})
}

func TestSnapshots_AnUntestedPinLeadsToItsEval(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.expectServed("acme", chat, firstFix, firstFix)
		time.Sleep(time.Minute)
		h.stopAndCreateEval("--version "+faultySnapshot, "")
		h.expectCommand(0, "pin gpt-x "+firstFix+" --incident i-1 --reason hurry", "No eval has tested "+firstFix)
		h.expectCommand(2, "evals run ev-1 --reason test --fix-version VERSION", "only a placeholder")
		h.expectCommand(1, "evals run ev-1 --reason test --fix-version "+firstFix, "next: andon lift c-2")
	})
}

func TestStop_OfAMisspelledSnapshotNamesTheServedOne(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		const warning = "Callers get " + faultySnapshot + ", which this stop does not cover"
		for _, version := range []string{"gpt-x-2026-01-1", "gpt-x-2026-01-02"} {
			if output := h.expectCommand(0, "stop gpt-x --reason test --version "+version, warning); strings.Contains(output, "no known model version") {
				t.Error("the served version is said to be unknown")
			}
		}
		if strings.Contains(h.expectCommand(0, "stop gpt-x --reason test --version "+faultySnapshot), "does not cover") {
			t.Error("the stop of the served snapshot is said to miss it")
		}
	})
}

// No edit of the configuration may lose the fix or its result.
func TestSnapshots_AnEvalSurvivesEditsOfTheConfiguration(t *testing.T) {
	const listed = "versions: [{version: " + secondFix + "}]"
	for name, settings := range map[string]string{
		"the fix is listed":          listed,
		"the old version is labeled": "version: " + faultySnapshot + ", " + listed,
		"the fix is deployed":        "version: " + secondFix + ", upstream_model: " + secondFix,
	} {
		t.Run(name, func(t *testing.T) {
			runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
				h.stopAndCreateEval("", "incident_version: "+faultySnapshot+"\nfix: {version: "+secondFix+"}\n")
				h.editModel(settings)
				h.expectCommand(0, "evals run ev-1 --reason test", "failed 20 of 20 runs, and the fix ("+secondFix+") failed 0 of 59")
				h.RestartControl()
				time.Sleep(time.Minute)
				next := "next: andon pin gpt-x " + secondFix
				if strings.Contains(settings, "upstream_model") {
					next = "next: andon restore i-1"
				}
				h.expectCommand(0, "evals show ev-1", next)
			})
		})
	}
}

func TestSnapshots_APassDoesNotCoverALabelOnTheAlias(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.stopAndCreateEval("", "")
		h.expectCommand(0, "evals run ev-1 --reason test --fix-version "+secondFix)
		h.editModel("version: " + secondFix)
		h.expectCommand(0, "restore i-1 --stages 100% --soak 1m --reason fixed", "the provider responded with version "+faultySnapshot)
		time.Sleep(time.Minute)
		h.expectServed("acme", chat, "gpt-x", "")
	})
}

func TestSnapshots_TheAliasIsAFixOnlyAfterItHasMoved(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.stopAndCreateEval("", "")
		h.expectCommand(1, "evals run ev-1 --reason test", "there is no fix to test", "next: andon evals run ev-1 --fix-version VERSION")
		h.moveAlias("gpt-x", secondFix)
		h.expectCommand(0, "evals run ev-1 --reason test", "next: andon restore i-1")
	})
}

func TestSnapshots_AFailedEvalHoldsAStopOfNoIncident(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.expectCommand(0, "incidents create trouble --model gpt-x --severity SEV-3")
		h.createSnapshotEval("")
		h.expectCommand(1, "evals run ev-1 --fix-version "+firstFix)
		h.run("stop gpt-x")
		h.expectCommand(0, "restore c-1 --stages 100% --soak 1h --reason fixed", "callers would get "+faultySnapshot)
		h.run("restorations override rs-1")
		time.Sleep(time.Minute)
		h.expectServed("acme", chat, "gpt-x", faultySnapshot)
		h.expectServed("acme", chat, firstFix, "")
	})
}

func TestSnapshots_TheOldVersionIsFromTheStartOfTheIncident(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.expectCommand(0, "incidents create trouble --model gpt-x --severity SEV-3")
		time.Sleep(time.Minute)
		h.moveAlias("gpt-x", secondFix)
		h.expectServed("acme", chat, "gpt-x", secondFix)
		time.Sleep(time.Minute)
		h.createSnapshotEval("")
		h.expectCommand(0, "evals run ev-1", "the old version ("+faultySnapshot+") failed 20 of 20")
	})
}

func TestSnapshots_NoOtherNameIsTestedOrPinned(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.stopAndCreateEval("", "")
		for _, name := range []string{"gpt-y", "gpt-x-turbo", "gpt-x-mini-2026-01-01", "gpt-x-latest", "ft:gpt-x:acme::1"} {
			h.expectCommand(1, "evals run ev-1 --reason test --fix-version "+name, "versions: [{version: "+name+"}]")
			h.expectCommand(2, "pin gpt-x "+name+" --reason test", "No gateway has version")
		}
		h.expectCommand(1, "evals run ev-1 --reason test --fix-version gpt-x-mini", "as a model of its own")
	})
}

func TestSnapshots_APinNeedsProof(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		const pin = "pin gpt-x " + olderSnapshot + " --reason test"
		h.expectCommand(2, pin, "No response or eval has shown", "versions: [{version: "+olderSnapshot+"}]")
		body := map[string]any{"kind": "capability", "reason": "test", "scope": map[string]any{"models": []string{"gpt-x"}},
			"params": map[string]any{"pin": olderSnapshot, "observed": true}}
		if err := h.Operator.Do(h.t.Context(), "POST", "/corrections", nil, body, nil); err == nil {
			t.Error("params.observed replaces the proof")
		}
		h.expectCommand(0, pin+" --org globex --unknown-version")
		h.expectServed("globex", chat, "gpt-x", "")
		h.expectServed("acme", chat, olderSnapshot, olderSnapshot)
		time.Sleep(time.Minute)
		h.expectCommand(0, pin)
		h.expectServed("globex", chat, "gpt-x", olderSnapshot)
	})
}

func TestSnapshots_AnAnswerOfAnotherSnapshotIsNoPass(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.stopAndCreateEval("", "")
		h.moveAlias(secondFix, olderSnapshot)
		h.expectCommand(1, "evals run ev-1 --reason test --fix-version "+secondFix, "the provider responded with version "+olderSnapshot,
			"next: andon evals run ev-1 --fix-version VERSION")
		h.expectCommand(2, "pin gpt-x "+secondFix+" --reason test", "No response or eval has shown")
	})
}

func TestEval_WhiteSpaceIsNoPass(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.stopAndCreateEval("", "")
		h.expectCommand(1, "evals run ev-1 --reason test --fix-version "+firstFix) // Later runs reuse the old version's result.
		blank := chat
		blank.response = []string{strings.Replace(chat.response[0], "TEXT", ` \n\t`, 1)}
		h.mu.Lock()
		h.form = blank
		h.mu.Unlock()
		h.expectCommand(1, "evals run ev-1 --reason test --fix-version "+secondFix, "was inconclusive", "responses of "+secondFix+" are blank")
	})
}

func TestSnapshots_AzureNeedsADeployment(t *testing.T) {
	const host = "acme.openai.azure.com"
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		(&world{t: h.t}).serveHTTP(host, ":80", h)
		onAzure := strings.NewReplacer(`"http://hosted"`, `"http://`+host+`"`)
		h.RollOut(onAzure.Replace(hostedConfig))
		time.Sleep(time.Minute)
		const yaml = "versions: [{version: " + secondFix + ", upstream_model: DEPLOYMENT}]"
		if output := h.stopAndCreateEval("", "fix: {version: "+secondFix+"}\n"); !strings.Contains(output, yaml) {
			t.Error("the next step does not print the YAML")
		}
		h.expectCommand(0, "incidents show i-1", yaml, "next: andon config reload")
		h.expectCommand(1, "evals run ev-1 --reason test", "Azure serves one version per deployment", yaml)
		h.expectCommand(2, "pin gpt-x "+faultySnapshot+" --reason test", "Azure serves one version per deployment")

		h.moveAlias("fixed", secondFix)
		h.RollOut(onAzure.Replace(addSettings(strings.Replace(yaml, "DEPLOYMENT", "fixed", 1))))
		time.Sleep(time.Minute)
		h.expectCommand(0, "evals run ev-1 --reason test", "next: andon pin gpt-x "+secondFix)
		h.expectCommand(0, "pin gpt-x "+secondFix+" --reason passed")
		h.expectCommand(0, "restore i-1 --stages 100% --soak 1h --reason fixed")
		time.Sleep(time.Minute)
		h.expectServed("acme", chat, "gpt-x", secondFix)
	})
}

func TestModels_ShowWhatIsServed(t *testing.T) {
	runWithFaultyAlias(t, hostedConfig, func(h *hosted) {
		h.expectServed("acme", chatStream, "gpt-x", faultySnapshot)
		h.expectServed("acme", chat, olderSnapshot, olderSnapshot)
		time.Sleep(time.Minute)
		h.run("pin gpt-x " + olderSnapshot + " --org globex")
		h.expectServed("globex", chat, "gpt-x", olderSnapshot)
		h.expectServed("globex", chat, "gpt-x", olderSnapshot)
		h.expectCommand(0, "incidents create trouble --model gpt-x --severity SEV-3")
		h.createSnapshotEval("")
		h.expectCommand(0, "evals run ev-1 --reason test --fix-version "+secondFix)
		time.Sleep(2 * time.Minute)

		h.expectCommand(0, "models", "Responses of gpt-x today and yesterday named "+olderSnapshot+" (3 requests) and "+faultySnapshot+" (2 requests).")
		var list api.ModelList
		if err := json.Unmarshal([]byte(h.expectCommand(0, "models -o json")), &list); err != nil {
			t.Fatal(err)
		}
		m := list.Models[slices.IndexFunc(list.Models, func(m api.Model) bool { return m.Name == "gpt-x" })]
		if m.Version != faultySnapshot || len(m.Served) != 2 {
			t.Errorf("the default version is %q, and responses named %v", m.Version, m.Served)
		}
	})
}

func TestStop_TakesAnUnconfiguredSnapshot(t *testing.T) {
	for name, config := range map[string]string{"no versions": hostedConfig, "other versions": addSettings("versions: [{version: " + secondFix + "}]")} {
		t.Run(name, func(t *testing.T) {
			runWithFaultyAlias(t, config, func(h *hosted) {
				if output := h.run("stop gpt-x --version 2026-01-01"); strings.Contains(output, "no requests match") {
					t.Error("the stop is said to match nothing")
				}
				h.expectServed("acme", chat, "gpt-x", "")
			})
		})
	}
}
