package soak

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// report judges the run, and writes table and chart. ended is why it did not get to its end.
func (r *run) report(ended error) error {
	failures := []error{ended}
	for _, p := range append(r.measured(), r.started[0]) {
		failures = append(failures, p.checkLog())
	}
	s := &r.samples
	if s.len() < 2 {
		return errors.Join(failures...)
	}
	judged := ended == nil && r.from > 0 && r.o.For-r.o.WarmUp >= shortest
	if judged {
		obstacle := r.checkGrowthCanBeJudged()
		failures = append(failures, obstacle)
		judged = obstacle == nil
	}
	var t strings.Builder
	took := s.last(seconds)
	fmt.Fprintf(&t, "%.1f minutes, %.0f calls, %.0f ledger entries, %.2f of one core for all processes and the load.\n\n",
		took/60, s.last(calls), s.last(entries), (s.last(processor)-s.of[processor][0])/took)
	failures = append(failures, r.loadTable(&t, judged)...)
	if judged {
		failures = append(failures, r.growthTable(&t)...)
	} else {
		fmt.Fprintf(&t, "Growth was not judged: that takes a complete run at the full request rate, with at least %s after the warm-up.\n", shortest)
	}
	failed := errors.Join(failures...)
	if failed == nil {
		t.WriteString("\nPassed.\n")
	} else {
		fmt.Fprintf(&t, "\nFailed:\n\n- %s\n", strings.ReplaceAll(failed.Error(), "\n", "\n- "))
	}
	fmt.Fprintf(r.o.Print, "\n%s", &t)
	err := errors.Join(os.WriteFile(filepath.Join(r.o.Out, "table.md"), []byte(t.String()), 0o644),
		os.WriteFile(filepath.Join(r.o.Out, "chart.svg"), chart(s, r.o.WarmUp.Seconds()), 0o644))
	if failed != nil {
		return errors.Join(fmt.Errorf("failed; samples, chart, logs and profiles are in %s", r.o.Out), err)
	}
	return err
}

// checkGrowthCanBeJudged returns an error if the samples of a complete run cannot tell a leak from ordinary growth.
func (r *run) checkGrowthCanBeJudged() error {
	if r.samples.len()-r.from < 6 {
		return errors.New("too few samples were taken after the warm-up")
	}
	for _, l := range r.loads {
		if err := l.checkRate(r.o.For); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) loadTable(t *strings.Builder, judged bool) (failures []error) {
	var notes strings.Builder
	t.WriteString("| load | every | done | failed |\n|---|---|---|---|\n")
	for _, l := range r.loads {
		fmt.Fprintf(t, "| %s | %s | %d | %d |\n", l.name, l.every, l.done, l.failed)
		var done []float64
		if judged {
			done = r.samples.of[l.name][r.from:]
		}
		if err := l.verdict(done); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", l.name, err))
		} else if l.first != nil {
			fmt.Fprintf(&notes, "The first failed round of %q: %v\n\n", l.name, l.first)
		}
	}
	t.WriteString("\n" + notes.String())
	return failures
}

func (r *run) growthTable(t *strings.Builder) (failures []error) {
	t.WriteString("| measure | early | late | rise | expected | noise | grows by design | verdict |\n|---|---|---|---|---|---|---|---|\n")
	for _, p := range r.measured() {
		for _, m := range r.measures(p) {
			name, rule, text := named(p.name, m), r.samples.ruleFor(p.name, m, r.from, r.state), size
			if m == goroutines || m == descriptors {
				text = whole
			}
			f := rule.judge(r.samples.of[name], r.from)
			verdict := "flat"
			switch {
			case !f.holds:
				verdict = "GROWS"
				failures = append(failures, fmt.Errorf("%s grows from %s to %s", name, text(f.early), text(f.late)))
			case rule.bound > 0:
				verdict = "within its bound"
			case f.expected > 0:
				verdict = "flat for each " + rule.unit
			}
			fmt.Fprintf(t, "| %s | %s | %s | %s | %s | %s | %s | %s |\n", name, text(f.early), text(f.late), text(f.late-f.early), text(f.expected), text(f.noise), rule.says(), verdict)
		}
	}
	return failures
}

// size writes bytes; 1 KB is 1,000 of them.
func size(bytes float64) string {
	switch {
	case math.Abs(bytes) >= 1e6:
		return fmt.Sprintf("%.1f MB", bytes/1e6)
	case math.Abs(bytes) >= 1e3:
		return fmt.Sprintf("%.0f KB", bytes/1e3)
	}
	return fmt.Sprintf("%.0f B", bytes)
}

// whole rounds a count. It converts to an integer, because a float would print a small decrease as -0.
func whole(n float64) string { return strconv.Itoa(int(math.Round(n))) }
