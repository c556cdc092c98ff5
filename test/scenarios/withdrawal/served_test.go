package withdrawal

import (
	"strings"
	"testing"
	"time"

	"andon/internal/ops"
)

const (
	badSnapshot  = "gpt-x-2026-12-01"
	goodSnapshot = "gpt-x-2026-10-01"
	stopSnapshot = "stop gpt-x --version " + badSnapshot
)

func listMovedAliases() map[string]string {
	return map[string]string{"gpt-x": badSnapshot, "gpt-x-mini": "gpt-x-mini-2026-12-01", "legacy-chat": "flash"}
}

func TestStop_WithholdsTheSnapshotBehindAnAliasOnEveryAPI(t *testing.T) {
	runHosted(t, hostedConfig, listMovedAliases(), func(h *hosted) {
		for _, f := range forms {
			h.expectServed("acme", f, "gpt-x", badSnapshot)
		}
		h.run(stopSnapshot + " --fallback none")
		for _, f := range forms {
			if refusal := h.expectServed("acme", f, "gpt-x", ""); strings.Contains(refusal, badSnapshot) {
				h.t.Errorf("%s: the refusal names a version that the caller has not asked for: %s", f.name, refusal)
			}
			h.expectServed("acme", f, goodSnapshot, goodSnapshot)
			h.expectServed("acme", f, "gpt-x-mini", "gpt-x-mini-2026-12-01")
		}
		time.Sleep(10 * time.Second)
		stop, err := ops.Do(h.t.Context(), h.Operator, ops.Call(ops.GetCorrection, "c-1"))
		if err != nil || stop.Hits == nil || stop.Hits.Calls != int64(len(forms)) {
			h.t.Errorf("the stop should have matched %d requests: %+v, %v", len(forms), stop.Hits, err)
		}
		h.run("lift c-1")
		h.expectServed("acme", chat, "gpt-x", badSnapshot)
	})
}

func TestStop_GivesAWithheldResponsesCallerTheFallback(t *testing.T) {
	runHosted(t, hostedConfig, listMovedAliases(), func(h *hosted) {
		h.run("stop flash --fallback spare")
		for _, f := range forms {
			if f.name == embeddings.name { // Another model's embeddings cannot be compared with the caller's.
				h.expectServed("acme", f, "legacy-chat", "")
			} else {
				h.expectServed("acme", f, "legacy-chat", "spare")
			}
		}
	})
}

func TestStop_RefusesIfTheFallbackLeadsToTheStoppedModelToo(t *testing.T) {
	runHosted(t, hostedConfig, map[string]string{"legacy-chat": "flash", "spare": "flash-2026-12-01"}, func(h *hosted) {
		h.run("stop flash --level L4 --fallback spare --yes")
		for _, f := range []form{chat, chatStream} {
			h.expectServed("acme", f, "flash", "")
			if refusal := h.expectServed("acme", f, "legacy-chat", ""); strings.Contains(refusal, "flash") {
				h.t.Errorf("%s: the refusal names a model that the caller has not asked for: %s", f.name, refusal)
			}
		}
	})
}

func TestStop_LeavesOtherResponsesAlone(t *testing.T) {
	for name, c := range map[string]struct{ config, command, org, model, want string }{
		"an exempted customer":      {hostedConfig, stopSnapshot + " --except org=globex", "globex", "gpt-x", badSnapshot},
		"another customer's stop":   {hostedConfig, "stop flash --org acme", "globex", "legacy-chat", "flash"},
		"a failover":                {hostedConfig, "failover flash --to spare --yes", "acme", "legacy-chat", "flash"},
		"a stop of new sessions":    {hostedConfig, "stop flash --level L1", "acme", "legacy-chat", "flash"},
		"a name that is no model":   {hostedConfig + "  unknown_models: flash\n", "stop flash", "acme", "spare", "unlisted"},
		"a name that servers share": {hostedConfig, "stop first", "acme", "second", "default"},
	} {
		t.Run(name, func(t *testing.T) {
			aliases := listMovedAliases()
			if c.want == "unlisted" {
				aliases[c.model] = c.want
			}
			runHosted(t, c.config, aliases, func(h *hosted) {
				h.run(c.command)
				h.expectServed(c.org, chat, c.model, c.want)
				h.expectServed(c.org, chatStream, c.model, c.want)
			})
		})
	}
}

func TestStop_CoversASnapshotThatAlsoHasAnEntry(t *testing.T) {
	runHosted(t, hostedConfig+"    - {name: "+badSnapshot+", upstream: hosted}\n", listMovedAliases(), func(h *hosted) {
		h.run("stop " + badSnapshot + " --fallback none")
		h.expectServed("acme", chat, "gpt-x", "")
		h.run("lift c-1")
		h.run(stopSnapshot + " --fallback none")
		h.expectServed("acme", chat, "gpt-x", "")
	})
}

func TestStop_InShadowModeOnlyCountsResponses(t *testing.T) {
	runHosted(t, hostedConfig, listMovedAliases(), func(h *hosted) {
		h.run("stop flash --shadow")
		h.expectServed("acme", chat, "legacy-chat", "flash")
		h.expectServed("acme", chatStream, "legacy-chat", "flash")
		h.expectServed("acme", chat, "spare", "spare")
		time.Sleep(10 * time.Second)
		stop, err := ops.Do(h.t.Context(), h.Operator, ops.Call(ops.GetCorrection, "c-1"))
		if err != nil || stop.Hits == nil || stop.Hits.Calls != 2 {
			h.t.Errorf("the stop should have matched 2 requests: %+v, %v", stop.Hits, err)
		}
	})
}

func TestStop_EndsAStreamThatHasNamedTheModel(t *testing.T) {
	const wholeStream = 6
	for name, c := range map[string]struct {
		flags      string
		minChunks  int
		maxChunks  int
		wantsError bool
	}{
		"a hard stop":   {"--level L3", 1, 3, true},
		"a long drain":  {"--level L2 --drain 1m", wholeStream, wholeStream, false},
		"a short drain": {"--level L2 --drain 3s", 3, wholeStream - 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			runHosted(t, hostedConfig, listMovedAliases(), func(h *hosted) {
				stopped := h.begin("acme", chatStream, "gpt-x")
				other := h.begin("acme", chatStream, goodSnapshot)
				h.run(stopSnapshot + " --fallback none " + c.flags)
				h.expectServed("globex", chat, "gpt-x", "") // A drain is only for requests that were running.
				body := readBody(stopped)
				chunks := strings.Count(body, "This is")
				if chunks < c.minChunks || chunks > c.maxChunks || strings.Contains(body, "andon_correction") != c.wantsError {
					h.t.Errorf("the stream has %d chunks: %s", chunks, body)
				}
				if body := readBody(other); strings.Count(body, "This is") != wholeStream {
					h.t.Errorf("the stream of another snapshot was cut: %s", body)
				}
			})
		})
	}
}

func TestStop_SaysWhoseResponsesItWithholds(t *testing.T) {
	runHosted(t, hostedConfig, listMovedAliases(), func(h *hosted) {
		h.expectServed("acme", chat, "gpt-x", badSnapshot)
		h.expectServed("acme", chat, "legacy-chat", "flash")
		time.Sleep(10 * time.Second)
		// The upgrade notes suggest this search.
		if found, _ := h.RunCommand("requests", "list", "--version", "flash"); !strings.Contains(found, "legacy-chat") || strings.Contains(found, "gpt-x") {
			h.t.Errorf("the search for flash found:\n%s", found)
		}
		for _, c := range []struct{ command, want string }{
			{stopSnapshot + " --preview", "Requests for gpt-x have been answered by " + badSnapshot},
			{stopSnapshot, "Requests for gpt-x have been answered by " + badSnapshot},
			{"stop flash", "Requests for legacy-chat have been answered by flash"},
			{"stop gpt-x", ""},
			{"stop spare", ""},
		} {
			output := strings.Join(strings.Fields(h.run(c.command)), " ")
			hasWarning := strings.Contains(output, "withholds such responses")
			deniesEffect := strings.Contains(output, "are not affected") || strings.Contains(output, "matches this correction")
			if !strings.Contains(output, c.want) || hasWarning != (c.want != "") || deniesEffect {
				h.t.Errorf("andon %s: %s", c.command, output)
			}
		}
	})
}
