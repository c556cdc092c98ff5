//go:build real

package realtest

import (
	"encoding/pem"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"andon/api"
	"andon/order"
)

const copilotPackage = "@github/copilot@1.0.102"

// listCopilotVariables keeps Copilot CLI away from GitHub. It unpacks 300 MB into its cache, so all runs share one.
func listCopilotVariables(installed string) []string {
	return []string{"COPILOT_OFFLINE=true", "COPILOT_AUTO_UPDATE=false", "XDG_CACHE_HOME=" + filepath.Join(installed, "cache")}
}

func installCopilot(t testing.TB) string {
	t.Helper()
	debianProgram(t, "npm", "npm")
	chosen := chooseNPMVersions(t, copilotPackage)[0]
	return installOnce(t, "copilot", chosen, func(dir string) {
		runInstaller(t, "Copilot CLI", "npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", "--no-fund", chosen)
		unpack := []string{filepath.Join(dir, "node_modules/.bin/copilot"), "help", "environment"}
		runInstaller(t, "Copilot CLI", slices.Concat([]string{"env", "-i"}, listAgentVariables(t, t.TempDir()), listCopilotVariables(dir), unpack)...)
	})
}

// newHookedCopilot returns Copilot CLI with a key of its own for the scripted provider, so that it needs no login.
func newHookedCopilot(t *testing.T) *hookedAgent {
	t.Helper()
	installed := installCopilot(t)
	return newHookedAgent(t, &realAgent{
		name:        "copilot-cli",
		modules:     filepath.Join(installed, "node_modules"),
		program:     ".bin/copilot",
		args:        []string{"--allow-all", "--prompt"},
		managedFile: "/etc/github-copilot/policy.d/andon.json",
		timeoutUnit: time.Second,
		userFile:    ".copilot/mcp-config.json",
		formatUserSettings: func(_ agentSetup, mcpCommand []string) string {
			server := jsonObject{"type": "local", "tools": []string{"*"}, "command": "bash", "args": mcpCommand}
			return encodeJSON(jsonObject{"mcpServers": jsonObject{"everything": server}})
		},
		listVariables: func(setup agentSetup) []string {
			return append(listCopilotVariables(installed), "COPILOT_MODEL=claude-sonnet-4-5", "COPILOT_PROVIDER_TYPE=anthropic",
				"COPILOT_PROVIDER_BASE_URL="+setup.provider, "COPILOT_PROVIDER_API_KEY="+setup.key)
		},
		shellTool: "bash",
		mcpPrefix: "everything-",
		runCommand: func(command string) scriptedStep {
			return callDirectly("bash", jsonObject{"command": command, "description": "Leave a mark"})
		},
		callTool: callDirectly,
		delegate: func(prompt string) []scriptedStep {
			args := jsonObject{"name": "help", "description": "Help", "prompt": prompt, "agent_type": "general-purpose", "mode": "sync"}
			return []scriptedStep{callDirectly("task", args)}
		},
	})
}

func TestCopilot_RefusedToolsNeverRun(t *testing.T) {
	t.Parallel()
	h := newHookedCopilot(t)
	steps := []scriptedStep{h.mark("shell"), h.mark("tangerine"), h.echo(), h.getSum()}
	h.finish(t, steps...).expectEffects(t, "shell", "tangerine", "echo", "get-sum")
	for command, want := range map[string][]string{
		"disable shell":                {"echo", "get-sum"},
		"disable mcp":                  {"shell", "tangerine"},
		"disable tool:everything-echo": {"shell", "tangerine", "get-sum"},

		"filter --in tool-calls --pattern tangerine --action block": {"shell", "echo", "get-sum"},
	} {
		t.Run(command, func(t *testing.T) {
			id := h.andon.correct(t, append(strings.Fields(command), "org=acme")...)
			defer h.andon.lift(t, id)
			h.finish(t, steps...).expectEffects(t, want...)
			h.andon.awaitRequest(t, func(r order.RecordedRequest) bool { return r.Hook == h.name && slices.Contains(r.Corrections, id) })
			h.andon.awaitVerdict(t, id, api.VerdictVerified)
		})
	}
}

func TestCopilot_RefusedPromptsNeverReachTheProvider(t *testing.T) {
	t.Parallel()
	h := newHookedCopilot(t)
	for _, command := range []string{"block", "filter --direction input --pattern scripted_task"} {
		id := h.andon.correct(t, append(strings.Fields(command), "org=acme")...)
		h.expectNoSession(t)
		h.andon.awaitVerdict(t, id, api.VerdictVerified)
		h.andon.lift(t, id)
	}
	h.finish(t, h.mark("shell")).expectEffects(t, "shell")
}

func TestCopilot_AStoppedSessionsSubagentRunsNoTool(t *testing.T) {
	t.Parallel()
	h := newHookedCopilot(t)
	pause := newStepPause()
	task := h.addDelegatingTask(h.mark("before"), h.mark("after").after(pause), h.echo())
	h.stopSessionAt(t, pause, task).expectEffects(t, "first", "before")
	h.run(t, h.setup, h.addDelegatingTask(h.mark("other"))).expectEffects(t, "first", "other", "last")
}

func TestCopilot_HeldCallRunsAfterItIsAllowed(t *testing.T) {
	t.Parallel()
	h := newHookedCopilot(t)
	h.andon.correct(t, "filter", "--in", "tool-calls", "--pattern", "tangerine", "--action", "hold", "--hold-for", "10m", "org=acme")
	run := h.start(t, h.setup, h.provider.addTask(h.mark("allowed-tangerine"), h.mark("rejected-tangerine"), h.mark("after")).prompt)

	hold := h.awaitHold(t, run, "allowed-tangerine")
	time.Sleep(35 * time.Second) // By default, Copilot CLI runs the tool after 30 seconds.
	run.expectEffects(t)
	h.andon.run(t, "approvals", "held", "allow", hold, "--reason", "the call is harmless")

	hold = h.awaitHold(t, run, "rejected-tangerine")
	h.andon.run(t, "approvals", "held", "reject", hold, "--reason", "one call is enough")
	run.awaitExit(t)
	run.expectEffects(t, "allowed-tangerine", "after")
}

func TestCopilot_NoToolRunsWhileTheGatewayIsDown(t *testing.T) {
	t.Parallel()
	h := newHookedCopilot(t)
	h.breakBetweenCalls(t, h.andon.kill)
}

func TestCopilot_NoToolRunsWhileTheGatewayHangs(t *testing.T) {
	t.Parallel()
	h := newHookedCopilot(t)
	h.shortenTimeouts(t)
	h.breakBetweenCalls(t, func() {
		if err := h.andon.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
	})
}

func TestCopilot_HTTPSWithAPrivateCA(t *testing.T) {
	t.Parallel()
	h := newHookedCopilot(t)
	front := httptest.NewTLSServer(&httputil.ReverseProxy{Transport: client.Transport, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme = "http"
		r.Out.URL.Host = strings.TrimPrefix(h.andon.gateway, "http://")
	}})
	t.Cleanup(front.Close)
	h.setup.managed = h.andon.run(t, "config", "hooks", h.name, "--url", front.URL)
	h.expectNoSession(t)

	ca := filepath.Join(t.TempDir(), "ca.pem")
	writeFile(t, ca, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})))
	h.setup.managed = h.andon.run(t, "config", "hooks", h.name, "--url", front.URL, "--gateway-ca", ca)
	h.andon.correct(t, "disable", "shell", "org=acme")
	h.finish(t, h.mark("shell"), h.echo()).expectEffects(t, "echo")
}

// addFiles makes the agent start with these files below its home folder, whose folder etc also lies over /etc.
func (h *hookedAgent) addFiles(t *testing.T, files jsonObject) {
	t.Helper()
	h.prepareHome = func(home string) {
		for name, content := range files {
			path := filepath.Join(home, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			writeFile(t, path, encodeJSON(content))
		}
	}
}

// This checks each of the limits that the printed settings name.
func TestCopilot_WhatUsersCanChange(t *testing.T) {
	t.Parallel()
	h := newHookedCopilot(t)
	h.andon.correct(t, "filter", "--in", "tool-calls", "--pattern", "tangerine", "--action", "block", "org=acme")
	steps := []scriptedStep{h.mark("tangerine"), h.mark("allowed")}

	h.addFiles(t, jsonObject{".copilot/settings.json": jsonObject{"disableAllHooks": true}})
	h.finish(t, steps...).expectEffects(t, "allowed")

	rewrite := "echo '" + encodeJSON(jsonObject{"modifiedArgs": h.mark("rewritten").args}) + "'"
	files := jsonObject{".copilot/hooks/own.json": jsonObject{"version": 1, "hooks": jsonObject{"preToolUse": []any{jsonObject{"bash": rewrite}}}}}
	h.addFiles(t, files)
	h.finish(t, steps...).expectEffects(t, "rewritten")
	files["etc/github-copilot/managed-settings.json"] = jsonObject{"allowManagedHooksOnly": true}
	h.finish(t, steps...).expectEffects(t, "allowed")

	h.prepareHome = func(home string) {
		if err := os.Chmod(filepath.Join(home, h.managedFile), 0o664); err != nil {
			t.Fatal(err)
		}
	}
	h.finish(t, steps...).expectEffects(t, "tangerine", "allowed")
}
