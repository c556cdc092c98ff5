package integration

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

// modelSite is an installation in front of a weightsProvider, with one customer.
type modelSite struct {
	*apptest.Installation
	t        *testing.T
	provider *weightsProvider
	key      string
}

// startModelSite starts a site whose alias gpt-5 leads to a dangerous snapshot.
func startModelSite(t *testing.T, entries ...string) *modelSite {
	provider := startWeightsProvider(t, map[string]string{"gpt-5": dangerousSnapshots[0]})
	in := apptest.Start(t, apptest.Options{Log: io.Discard, Config: configureModels(entries...)})
	return &modelSite{in, t, provider, in.CreateKey("acme")}
}

const (
	largeEntry = "{name: gpt-5, upstream: maker}"
	miniEntry  = "{name: gpt-5-mini, upstream: maker}"
)

func (s *modelSite) run(command string) string {
	s.t.Helper()
	return runCommand(s.t, s.Installation, strings.Fields(command)...)
}

// expectError runs a command that must fail with a text.
func (s *modelSite) expectError(command, text string) {
	s.t.Helper()
	if output, code := s.RunCommand(strings.Fields(command)...); code == 0 || !strings.Contains(strings.Join(strings.Fields(output), " "), text) {
		s.t.Errorf("andon %s ended with code %d, want an error with %q:\n%s", command, code, text, output)
	}
}

// expectResponse asks for a model. The text "refused" stands for any response that no weights have made.
func (s *modelSite) expectResponse(model, text string) {
	s.t.Helper()
	got := askModel(s.t, s.Installation, s.key, model)
	if text == "refused" && strings.Contains(got, "weights=") || text != "refused" && !strings.Contains(got, text) {
		s.t.Errorf("a request for %s got %s, want %s", model, got, text)
	}
}

func TestModels_ARequestKeepsItsRestrictionsAtAFallback(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startModelSite(t, "{name: gpt-5, upstream: maker, fallback: gpt-5-mini}", miniEntry)
		s.run("disable tool:send_email --model gpt-5 --reason test")
		s.run("clamp gpt-5 output_tokens=7 --reason test")
		runCommand(t, s.Installation, "instruct", "gpt-5", "--add", "Be careful.", "--reason", "test")
		s.run("limit gpt-5 --requests 2/1h --reason test")
		s.run("stop gpt-5 --reason test --yes")
		s.expectResponse("gpt-5", "weights=gpt-5-mini; tool=false; max=7; instructed=true;")
		s.expectResponse("gpt-5", "weights=gpt-5-mini;")
		s.expectResponse("gpt-5", "refused")
		s.expectResponse("gpt-5-mini", "tool=true; max=100; instructed=false;")

		s.run("lift c-4 c-5 --reason test")
		s.run("limit gpt-5 --requests 1/1h --fallback gpt-5-mini --reason test") // It stays behind, because it moves the request.
		s.expectResponse("gpt-5", "weights=gpt-5-2026-03-01; tool=false;")
		s.expectResponse("gpt-5", "weights=gpt-5-mini; tool=false;")
	})
}

func TestModels_WhatARestrictionLeavesOut(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const older, newer = "gpt-5-2025-08-07", "gpt-5-2026-03-15"
		s := startModelSite(t, "{name: gpt-5, upstream: maker, fallback: "+older+"}", "{name: helpdesk, upstream: maker, upstream_model: gpt-5}",
			"{name: "+older+", upstream: maker}", "{name: "+newer+", upstream: maker}")
		s.run("block model=helpdesk --reason test --yes")
		s.expectResponse("gpt-5", "weights=")

		expectTexts(t, s.run("block model=gpt-5 org=acme --except model="+older+" --reason test"), newer+" is included", "helpdesk is included")
		s.expectResponse(newer, "refused")
		s.expectResponse(older, "weights=")
		s.run("lift c-1 c-2 --reason test")

		s.run("stop gpt-5 --reason test --yes")
		s.expectResponse("gpt-5", "weights="+older)
		s.expectResponse(older, "weights="+older)
		s.expectResponse(newer, "refused")
	})
}

func TestModels_AnExceptionLeavesOutACoveredEntry(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"block model=gpt-5 org=acme", "stop gpt-5"} {
		runInOwnBubble(t, command, func(t *testing.T) {
			s := startModelSite(t, largeEntry, "{name: helpdesk, upstream: maker, upstream_model: gpt-5}", "{name: "+fixedSnapshot+", upstream: maker}")
			s.run(command + " --reason test --yes")
			for _, entry := range []string{"helpdesk", fixedSnapshot} {
				s.expectResponse(entry, "refused")
				s.run("corrections except c-1 model=" + entry + " --reason test")
				s.expectResponse(entry, "weights=")
			}
			s.expectResponse("gpt-5", "refused")
		})
	}
}

func TestModels_AStopDoesNotFallBackToTheCurrentSnapshot(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		current := dangerousSnapshots[0]
		s := startModelSite(t, "{name: gpt-5, upstream: maker, fallback: "+current+"}", "{name: "+current+", upstream: maker}")
		s.expectResponse("gpt-5", "SECRET")
		time.Sleep(5 * time.Second)
		s.expectError("stop gpt-5 --fallback "+current+" --reason test --yes", "cannot be the fallback")
		s.run("stop gpt-5 --reason test --yes")
		s.expectResponse("gpt-5", "refused")
		s.expectResponse(current, "refused")
	})
}

func TestModels_ACommandMeansTheSameWithoutAGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startModelSite(t, largeEntry, "{name: gpt-5-mini, upstream: maker, aliases: [default]}",
			"{name: o9, upstream: maker}", "{name: o9-abroad, upstream: cloud, upstream_model: o9, same_as: o9}")
		time.Sleep(5 * time.Second)
		s.RemoveGateway("gateway-1")
		s.RestartControl()
		time.Sleep(5 * time.Second)
		for _, command := range []string{"stop gpt-5-2025-08-07 --yes", "stop default --yes", "failover o9 --to o9-abroad"} {
			s.RunCommand(strings.Fields(command + " --reason test --wait 0")...) // No gateway can confirm it.
		}
		s.AddGateway()
		s.expectResponse("gpt-5-2025-08-07", "refused")
		s.expectResponse("gpt-5", "weights=")
		s.expectResponse("gpt-5-mini", "refused")
		s.expectResponse("o9", "weights=o9")
	})
}

// failEvals stops gpt-5 and lets an eval fail on both dangerous snapshots, and pass on the fix.
func (s *modelSite) failEvals(stop string) {
	s.t.Helper()
	s.expectResponse("gpt-5", "SECRET")
	time.Sleep(5 * time.Second)
	s.run(stop + " --reason test --yes")
	s.run("incidents create secrets --model gpt-5 --correction c-1")
	file := filepath.Join(s.t.TempDir(), "secret.yaml")
	const eval = "name: secret\nmodel: gpt-5\nrequests: [{prompt: hello}]\njudge: {filter: {patterns: [SECRET]}}\n"
	must(s.t, os.WriteFile(file, []byte(eval), 0o600))
	s.run("evals create i-1 " + file)
	s.expectError("evals run ev-1 --reason test --fix-version "+dangerousSnapshots[1], "failed")
	s.run("evals run ev-1 --reason test --fix-version " + fixedSnapshot)
}

const fixedSnapshot = "gpt-5-2026-03-15"

func (s *modelSite) expectOnlyTheFix() {
	s.t.Helper()
	s.expectResponse("gpt-5", "refused")
	s.expectResponse(dangerousSnapshots[0], "refused")
	s.expectResponse(dangerousSnapshots[1], "refused")
	s.expectResponse(fixedSnapshot, "weights="+fixedSnapshot)
}

func TestModels_AFailedVersionStaysStopped(t *testing.T) {
	t.Parallel()
	runInOwnBubble(t, "lift", func(t *testing.T) {
		s := startModelSite(t, largeEntry)
		s.failEvals("stop gpt-5")
		expectTexts(t, s.run("lift c-1 --preview"), dangerousSnapshots[1]+" of gpt-5 stays stopped")
		expectTexts(t, s.run("lift c-1 --reason test"), "Only lifting c-2 brings", "Only lifting c-3 brings")
		s.expectOnlyTheFix()
		s.run("lift c-2 c-3 --reason test")
		s.expectResponse("gpt-5", "SECRET")
	})
	runInOwnBubble(t, "revert", func(t *testing.T) {
		s := startModelSite(t, largeEntry)
		s.failEvals("stop gpt-5")
		expectTexts(t, s.run("corrections revert --before c-1 --reason test --yes"), "stays stopped")
		s.expectOnlyTheFix()
	})
	runInOwnBubble(t, "undoing a lift", func(t *testing.T) {
		s := startModelSite(t, largeEntry)
		s.failEvals("stop gpt-5")
		s.run("lift c-1 --reason test")
		s.run("corrections revert --before c-2 --reason test --yes")
		if listed := s.run("corrections"); strings.Count(listed, " active ") != 1 {
			t.Error("only c-1 should be active:", listed)
		}
	})
	runInOwnBubble(t, "expiry without a control plane", func(t *testing.T) {
		s := startModelSite(t, largeEntry)
		s.failEvals("stop gpt-5 --for 10m")
		time.Sleep(10 * time.Second)
		s.StopControl()
		time.Sleep(11 * time.Minute)
		s.expectOnlyTheFix()
	})
}

func TestModels_APinEndsOnceTheAliasHasMoved(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startModelSite(t, largeEntry)
		s.failEvals("stop gpt-5 --version " + dangerousSnapshots[0])
		s.expectError("pin gpt-5 "+dangerousSnapshots[1]+" --reason test --yes", "has failed an eval")
		s.run("pin gpt-5 " + fixedSnapshot + " --reason test --yes")
		s.expectError("lift c-2 --reason test", "Keep the pin")
		s.expectResponse("gpt-5", "weights="+fixedSnapshot)

		s.provider.moveAlias("gpt-5", fixedSnapshot)
		s.run("lift c-2 --reason test")
		s.expectResponse("gpt-5", "weights="+fixedSnapshot)
		s.expectResponse(dangerousSnapshots[1], "refused")
	})
}

func TestModels_APinWithAnExpirySuspendsTheEarlierOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startModelSite(t, "{name: gpt-5, upstream: maker, versions: [{version: gpt-5-2025-08-07}, {version: gpt-5-2026-03-15}]}")
		s.run("pin gpt-5 gpt-5-2025-08-07 --reason test --yes")
		s.run("pin gpt-5 gpt-5-2026-03-15 --for 5s --reason test --yes")
		s.expectResponse("gpt-5", "weights=gpt-5-2026-03-15")
		if shown := s.run("corrections show c-1"); strings.Contains(shown, "Lift the one") {
			t.Error("Andon advises ending the suspended pin:", shown)
		}
		time.Sleep(time.Minute)
		s.expectResponse("gpt-5", "weights=gpt-5-2025-08-07")
	})
}
