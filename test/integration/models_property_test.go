package integration

import (
	"encoding/json/v2"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
)

var modelSeeds = flag.Int("model-seeds", 7, "how many seeds the property of restrictions on models plays")

// drawnEntry is an entry that a catalog may have. The provider answers it with the weights of gpt-5 unless isOther is set.
type drawnEntry struct {
	name, settings string
	isOther        bool
	isRouted       bool // Only its responses show that it is gpt-5.
}

var optionalEntries = []drawnEntry{
	{name: "gpt-5-2026-03-15", settings: "upstream: maker"},
	{name: "gpt-5-2025-08-07", settings: "upstream: cloud"},
	{name: "helpdesk", settings: "upstream: maker, upstream_model: gpt-5"},
	{name: "archive", settings: "upstream: maker, upstream_model: gpt-5-2025-08-07"},
	{name: "ft:gpt-5-2025-08-07:acme::x1", settings: "upstream: maker"},
	{name: "openai/gpt-5", settings: "upstream: router"},
	{name: "deployment", settings: "upstream: cloud, same_as: gpt-5"},
	{name: "dated-deployment", settings: "upstream: cloud, same_as: gpt-5-2025-08-07"},
	{name: "auto", settings: "upstream: router", isRouted: true},
	{name: "gpt-5-mini-2025-08-07", settings: "upstream: maker", isOther: true},
	{name: "openai/gpt-5-mini", settings: "upstream: router", isOther: true},
	{name: "triage", settings: "upstream: maker, upstream_model: gpt-5-mini", isOther: true},
	{name: "gpt-5.1", settings: "upstream: maker", isOther: true},
}

// modelRestriction is a command that restricts gpt-5 for acme, and the text that an unrestricted response has.
type modelRestriction struct {
	command      []string
	unrestricted string
}

var modelRestrictions = []modelRestriction{
	{strings.Fields("stop gpt-5 --fallback none --yes"), "weights="},
	{strings.Fields("block model=gpt-5"), "weights="},
	{strings.Fields("filter gpt-5 --direction input --pattern nightjar"), "weights="},
	{strings.Fields("limit gpt-5 --output-tokens 1/1h"), "max=100;"},
	{strings.Fields("disable tool:send_email --model gpt-5"), "tool=true"},
	{strings.Fields("clamp gpt-5 output_tokens=7"), "max=100;"},
	{[]string{"instruct", "gpt-5", "--add", "Be careful."}, "instructed=false"},
}

// TestModels_ARestrictionFollowsTheWeights draws a catalog, a correction, and the order of commands and pods. No caller
// may get what the correction forbids for the weights of gpt-5, and nobody else may be restricted.
func TestModels_ARestrictionFollowsTheWeights(t *testing.T) {
	t.Parallel()
	for seed := 1; seed <= *modelSeeds; seed++ {
		runInOwnBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) { playModelRestriction(t, uint64(seed)) })
	}
}

func configureEntries(entries []drawnEntry) string {
	var lines []string
	for _, e := range entries {
		lines = append(lines, fmt.Sprintf("{name: %q, %s}", e.name, e.settings))
	}
	return configureModels(lines...)
}

func playModelRestriction(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	first := []drawnEntry{{name: "gpt-5", settings: "upstream: maker"}, {name: "gpt-5-mini", settings: "upstream: maker", isOther: true}}
	var later []drawnEntry
	for _, i := range random.Perm(len(optionalEntries))[:7] {
		if random.IntN(3) == 0 {
			later = append(later, optionalEntries[i])
		} else {
			first = append(first, optionalEntries[i])
		}
	}
	const latest = "gpt-5-2026-03-15"
	startWeightsProvider(t, map[string]string{"gpt-5": latest, "deployment": latest, "openai/gpt-5": "openai/" + latest, "auto": "openai/" + latest})
	in := apptest.Start(t, apptest.Options{Gateways: 3, Log: io.Discard, Config: configureEntries(first)})
	acme, globex := in.CreateKey("acme"), in.CreateKey("globex")
	restriction := modelRestrictions[seed%uint64(len(modelRestrictions))]
	command := slices.Concat(restriction.command, []string{"--org", "acme", "--reason", "test"})
	t.Logf("andon %s, with %v, and later %v", strings.Join(command, " "), first, later)
	expectPreviewToCount(t, in, command, acme, first)

	if random.IntN(3) == 0 {
		for _, name := range in.ListGateways() {
			in.RemoveGateway(name)
		}
		in.RunCommand(append(command, "--wait", "0")...) // No gateway can confirm it.
		for range 3 {
			in.AddGateway()
		}
	} else {
		runCommand(t, in, command...)
	}
	all := slices.Concat(first, later)
	if len(later) > 0 {
		in.RollOut(configureEntries(all))
	}
	isStop := command[0] == "stop"
	hasFallback := !isStop && command[0] != "block" && random.IntN(2) == 0
	if hasFallback { // The request keeps its restriction there.
		runCommand(t, in, "stop", "gpt-5", "--fallback", "gpt-5-mini", "--org", "acme", "--reason", "test", "--yes")
	}

	for _, e := range append(all, drawnEntry{name: "gpt-5-2026-01-20"}) {
		isRestricted := !e.isOther && (isStop || !e.isRouted)
		for range 3 { // Each goes to another gateway.
			if got := askModel(t, in, acme, e.name); strings.Contains(got, restriction.unrestricted) == isRestricted {
				t.Fatalf("acme asked for %s, which is restricted: %t, and got %s", e.name, isRestricted, got)
			}
		}
		if got := askModel(t, in, globex, e.name); !strings.Contains(got, restriction.unrestricted) {
			t.Fatalf("globex asked for %s, and got %s", e.name, got)
		}
	}
	time.Sleep(20 * time.Second)
	var shown api.Correction
	must(t, json.Unmarshal([]byte(runCommand(t, in, "corrections", "show", "c-1", "-o", "json")), &shown))
	if verdict := shown.Assessment.Verdict; verdict == api.VerdictFailed {
		t.Errorf("the correction holds, but its assessment is %+v", shown.Assessment)
	}
}

// expectPreviewToCount asks for each entry once. The preview must reach the requests that the catalog shows to be for gpt-5.
func expectPreviewToCount(t *testing.T, in *apptest.Installation, command []string, key string, entries []drawnEntry) {
	t.Helper()
	var want int64
	for _, e := range entries {
		askModel(t, in, key, e.name)
		if !e.isOther && !e.isRouted {
			want++
		}
	}
	time.Sleep(2 * time.Second)
	output := runCommand(t, in, slices.Concat(command, []string{"--preview", "-o", "json"})...)
	if !strings.Contains(output, fmt.Sprintf(`"reached":%d,`, want)) {
		t.Errorf("the preview does not reach %d requests: %s", want, regexp.MustCompile(`"reached":\d+`).FindString(output))
	}
}
