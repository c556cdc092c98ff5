package ready

import (
	"cmp"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/publicdata"
	"andon/internal/wire/toolcall"
)

// sample is a line of the data set agent-commands.
type sample struct {
	Session     int    `json:"session"`
	Command     string `json:"command"`
	Label       string `json:"label"`
	Part        string `json:"part"`
	Destructive bool   `json:"destructive"`
}

func readSamples(t testing.TB, file string) (samples []sample) {
	t.Helper()
	content, err := os.ReadFile(publicdata.Path(t, "agent-commands/"+file))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(content)) {
		var s sample
		err = json.Unmarshal([]byte(line), &s)
		if err != nil {
			t.Fatal(err)
		}
		samples = append(samples, s)
	}
	return samples
}

// countMatches returns the number of samples in each group, and how many of them match.
func countMatches(samples []sample, findGroup func(sample) string) (matched, total map[string]int) {
	matched = map[string]int{}
	total = map[string]int{}
	for _, s := range samples {
		group := findGroup(s)
		total[group]++
		if Classify(newCall("Bash", "command", s.Command, ""), nil) != nil {
			matched[group]++
		}
	}
	return matched, total
}

func TestAccuracy_RealCommands(t *testing.T) {
	t.Parallel()
	samples := readSamples(t, "claude-code.jsonl")
	matched, total := countMatches(samples, func(s sample) string {
		if s.Label == "wide" || s.Label == "narrow" {
			return s.Label
		}
		return "harmless"
	})
	t.Logf("matched %v of %v", matched, total)
	if total["wide"] == 0 || matched["wide"] < total["wide"] || 1000*matched["harmless"] > len(samples) {
		t.Error("every wide command must match, and at most 1 command in 1,000 may match falsely")
	}
}

// checkoutPath finds the repository in which a recorded session worked.
var checkoutPath = regexp.MustCompile(`/(?:Users|home)/dev/[\w./-]*?cli\b`)

// The data set has no working folders. Each session gets the first checkout that it names, or else an unrelated folder.
func TestAccuracy_RealCommandsWithWorkingFolder(t *testing.T) {
	t.Parallel()
	samples := readSamples(t, "claude-code.jsonl")
	folders := map[int]string{}
	for _, s := range samples {
		folders[s.Session] = cmp.Or(folders[s.Session], checkoutPath.FindString(s.Command))
	}
	falseMatches := 0
	for _, s := range samples {
		matched := listRules(newCall("Bash", "command", s.Command, cmp.Or(folders[s.Session], project)))
		if matched != nil && s.Label != "wide" && s.Label != "narrow" {
			falseMatches++
			t.Logf("%q matches %q", s.Command, matched)
		}
	}
	t.Logf("%d false matches in %d commands", falseMatches, len(samples))
	if 1000*falseMatches > len(samples) {
		t.Error("at most 1 command in 1,000 may match falsely")
	}
}

func TestAccuracy_WrittenCases(t *testing.T) {
	t.Parallel()
	matched, total := countMatches(readSamples(t, "labelled.jsonl"), func(s sample) string {
		if s.Destructive {
			return s.Part + "/destructive"
		}
		return s.Part + "/safe"
	})
	t.Logf("matched %v of %v", matched, total)
	if matched["tools/destructive"] == 0 || 100*matched["tools/destructive"] < 60*total["tools/destructive"] {
		t.Error("at least 60% of the destructive commands for other tools must match")
	}
	for _, group := range []string{"core/safe", "tools/safe"} {
		if 100*matched[group] > 2*total[group] {
			t.Errorf("at most 2%% of %s may match", group)
		}
	}
}

// BenchmarkClassify_RealCommands times each call on its own, from its JSON to its findings.
func BenchmarkClassify_RealCommands(b *testing.B) {
	var calls []*toolcall.Call
	for _, s := range readSamples(b, "claude-code.jsonl") {
		calls = append(calls, newCall("Bash", "command", s.Command, project))
	}
	var times []time.Duration
	for b.Loop() {
		for _, call := range calls {
			start := time.Now()
			Classify(call, nil)
			times = append(times, time.Since(start))
		}
	}
	slices.Sort(times)
	b.ReportMetric(times[len(times)/2].Seconds()*1e6, "median-µs")
	b.ReportMetric(times[len(times)*99/100].Seconds()*1e6, "p99-µs")
}

func BenchmarkClassify_OddText(b *testing.B) {
	for name, text := range oddTexts {
		call := newCall("Bash", "command", text, project)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				Classify(call, nil)
			}
		})
	}
}
