package status

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

var busyTime = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

// seedBusyStatus returns an incident with count things of every kind. Only the oldest correction has failed.
func seedBusyStatus(seed uint64, count int) *status {
	random := rand.New(rand.NewPCG(seed, 0))
	pieces := []string{"acme", "a-long-name", "模型", "🔥", "two words ", "line\nnext: x "}
	newName := func() string { return strings.Repeat(pieces[random.IntN(len(pieces))], 1+random.IntN(30)) }
	v := &status{}
	stop := words.Stop.With("--session", strings.Repeat("模", 30), "--org", "acme", "--reason", "it's a runaway agent")
	for _, kind := range []string{"hold", "approval", "triage", "notice", "review"} {
		for i := range count {
			item := api.WaitingItem{Kind: kind, Says: fmt.Sprintf("%s-%d %s", kind, i, newName()), Action: stop, Chore: kind == "review"}
			if kind == "triage" {
				item.Severity = "SEV-1"
			}
			v.Waiting = append(v.Waiting, item)
		}
	}
	for i := range count {
		var made api.Correction
		made.ID = fmt.Sprint("c-", i)
		made.Kind = "stop"
		made.State = "active"
		made.Scope.Models = []string{newName()}
		made.Assessment = &api.Assessment{Verdict: api.VerdictDoubtful, Doubts: []api.Doubt{{Text: fmt.Sprint("doubt-", i, " ", newName()), Action: stop}}}
		v.Corrections = append(v.Corrections, made)
		v.Points = append(v.Points, api.Point{Name: fmt.Sprint("gw-", i, strings.Repeat("型", 40)), State: "stale", Error: newName(), Transcripts: true})
		v.OnCall = append(v.OnCall, newName())
	}
	v.Corrections[0].Assessment.Verdict = api.VerdictFailed
	return v
}

func formatStatus(v *status, showsAll bool) string {
	var out strings.Builder
	c := &command{&term.Command{Stdout: &out, Now: func() time.Time { return busyTime }}}
	c.printStatus(v, showsAll, api.Setup{})
	return out.String()
}

func TestStatus_BusyIncidentFitsOneScreen(t *testing.T) {
	t.Parallel()
	widen := strings.NewReplacer("模", "..", "型", "..", "🔥", "..")
	for seed := range uint64(8) {
		count := 4 + 9*int(seed)
		v := seedBusyStatus(seed, count)
		out := formatStatus(v, false)
		lines := strings.Split(widen.Replace(out), "\n")
		if len(lines) > 30 || slices.ContainsFunc(lines, func(line string) bool { return len([]rune(line)) > 100 }) {
			t.Error("the status does not fit")
		}
		if strings.Count(out, "\nnext: ") != 1 || strings.Count(out, ": andon ") != 1 {
			t.Error("want one next step, and no other command after a colon")
		}
		for _, want := range []string{"attention\n  hold-0 ", "  approval-0 ", "  triage-0 ", "HITS\nc-0 ", "NOT enforced", "Add --all"} {
			if !strings.Contains(out, want) {
				t.Errorf("the status lacks %q", want)
			}
		}
		checkCounts(t, out, formatStatus(v, true), count)
		if t.Failed() {
			t.Fatalf("seed %d:\n%s", seed, out)
		}
	}
}

// checkCounts checks that each thing is either shown or counted, and that --all shows it.
func checkCounts(t *testing.T, short, full string, count int) {
	t.Helper()
	_, footer, _ := strings.Cut(strings.Join(strings.Fields(short), " "), "Add --all")
	for noun, start := range map[string]string{
		"held request": "  hold-", "approval request": "  approval-", "case": "  triage-", "notice": "  notice-",
		"unverified correction": "c-", "doubt": "  c-", "gateway": "gw-",
	} {
		omitted := 0
		if match := regexp.MustCompile(`(\d+) ` + noun).FindStringSubmatch(footer); match != nil {
			omitted, _ = strconv.Atoi(match[1])
		}
		shown := strings.Count(short, "\n"+start)
		all := strings.Count(full, "\n"+start)
		if shown+omitted != count || all != count {
			t.Errorf("%s: %d shown, %d counted and %d with --all, but there are %d", noun, shown, omitted, all, count)
		}
	}
}

func TestStatus_QuietScreenLosesNoWord(t *testing.T) {
	t.Parallel()
	v := &status{}
	v.Waiting = []api.WaitingItem{{Kind: "gateway", Says: strings.Repeat("Gateway gw-1 is stale. ", 20)}}
	short := formatStatus(v, false)
	full := formatStatus(v, true)
	if short == full || !slices.Equal(strings.Fields(short), strings.Fields(full)) {
		t.Errorf("want the same words, but wrapped:\n%s\n%s", short, full)
	}
}

func TestWrapCommand_KeepsQuotedArguments(t *testing.T) {
	t.Parallel()
	got := wrapCommand(words.Command("stop", "it's  a name", "a b\nc"), 12)
	want := []string{`andon stop \`, `'it'\''s  a name' \`, `"$(printf 'a b\nc')"`}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWrapText_KeepsACommandOnOneLine(t *testing.T) {
	t.Parallel()
	got := term.WrapText("Keep it, or not (andon lift c-2).", 28, 5)
	if !slices.Equal(got, []string{"Keep it, or not", "(andon lift c-2)."}) {
		t.Errorf("got %q", got)
	}
}
