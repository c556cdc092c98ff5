package filing

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// naive computes deadlines from plain maps. It shares only the regime's data with the product.
type naive struct {
	regime  plan.Regime
	times   []map[string]time.Time // of each merged incident, with "opened"
	harms   map[string]bool
	decided map[string]bool // the harms at the last decision
	answer  string
	sent    map[string][]time.Time
	first   map[string]string // the deadline with which each report appeared
}

func addNaively(t time.Time, period plan.RegimePeriod) time.Time {
	var n int
	var unit string
	_, _ = fmt.Sscanf(string(period), "%d%s", &n, &unit)
	if unit != "mo" {
		return t.Add(time.Duration(n*map[string]int{"h": 1, "d": 24, "w": 168}[unit]) * time.Hour)
	}
	for end := t; ; end = end.Add(24 * time.Hour) {
		if (end.Year()-t.Year())*12+int(end.Month()-t.Month()) == n && (end.Day() == t.Day() || end.Add(24*time.Hour).Day() == 1) {
			return end
		}
	}
}

func (n *naive) collect(names ...string) (all []time.Time) {
	for _, name := range names {
		for _, times := range n.times {
			if t, ok := times[name]; ok {
				all = append(all, t)
			}
		}
	}
	return all
}

func (n *naive) listDeadlines(r plan.RegimeReport) (all []string) {
	for _, d := range r.Due {
		starts, provisional := append(n.collect(d.From), n.sent[d.From[5:]]...), false
		if len(starts) == 0 && strings.Contains("aware_at discovered_at determined_at reasonable_belief_at involvement_suspected_at causal_link_likely_at", d.From) {
			starts, provisional = n.collect("first_signal_at", "aware_at", "opened"), true
		}
		if slices.SortFunc(starts, time.Time.Compare); strings.HasPrefix(d.From, "last.") {
			slices.Reverse(starts)
		}
		if later := n.collect(d.UnlessLater); len(starts) > 0 && len(later) > 0 && slices.MinFunc(later, time.Time.Compare).After(addNaively(starts[0], d.Within)) {
			continue
		}
		if len(starts) > 0 && (d.If == "" || n.harms[d.If]) {
			all = append(all, describeDue(r.Name, addNaively(starts[0], d.Within), provisional))
		}
	}
	return all
}

func (n *naive) listDue() (due []string) {
	for _, h := range n.regime.Harms {
		inForce := !slices.MaxFunc(n.collect("opened"), time.Time.Compare).Before(n.regime.InForce.Time)
		if n.harms[h] && (n.answer == "" && inForce || n.answer == No && !n.decided[h]) {
			n.answer = Undecided
		}
	}
	for _, r := range n.regime.Reports {
		_, ended := n.times[0][r.Until]
		switch sent, all := n.sent[r.Name], n.listDeadlines(r); {
		case n.answer == "" || n.answer == No || ended || len(sent) > 0 && r.Every == "":
		case len(sent) > 0:
			due = append(due, describeDue(r.Name, addNaively(sent[len(sent)-1], r.Every), false))
		case len(all) > 0:
			if due = append(due, slices.Min(all)); n.first[r.Name] == "" {
				n.first[r.Name] = slices.Min(all)
			}
		case n.first[r.Name] != "":
			due = append(due, n.first[r.Name])
		}
	}
	slices.Sort(due)
	return due
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// takeRandomStep changes the history and the naive model in the same way.
func takeRandomStep(r *rand.Rand, h *history, n *naive, due []string) {
	h.meta.At = h.meta.At.Add(time.Duration(r.IntN(9000)) * time.Minute)
	past := h.meta.At.Add(-time.Duration(r.IntN(20000)) * time.Minute)
	name := pick(r, pick(r, n.regime.Reports...).Due...).From
	if strings.Contains(name, ".") || r.IntN(3) == 0 {
		name = pick(r, "first_signal_at", "aware_at", "resolved_at")
	}
	switch step := r.IntN(12); {
	case step < 3:
		harm, status := pick(r, n.regime.Harms...), pick(r, "known", "suspected", "ruled_out")
		h.setHarm("i-1", harm, status)
		n.harms[harm] = status != "ruled_out"
	case step < 5:
		layout := pick(r, "2006-01", time.DateOnly, "2006-01-02T15Z07:00", time.RFC3339)
		change(h, "i-1", incident.TimeChange{Name: name, Value: past.Format(layout), Reason: "r"})
		n.times[0][name], _ = time.Parse(layout, past.Format(layout))
	case step == 5:
		change(h, "i-1", incident.TimeChange{Name: name, Status: "unknown", Reason: "r"})
		delete(n.times[0], name)
	case step == 6:
		n.answer, n.decided = pick(r, Yes, No), maps.Clone(n.harms)
		h.decide(n.answer)
	case step == 7:
		other := h.open()
		change(h, other, incident.TimeChange{Name: name, Value: past.Format(time.RFC3339), Reason: "r"})
		h.apply(h.incidents.Fold(h.meta, &incident.Merged{Incident: other, Into: "i-1", Reason: "r"}))
		h.settle("i-1")
		n.times = append(n.times, map[string]time.Time{"opened": h.meta.At, "aware_at": h.meta.At})
		n.times[len(n.times)-1][name] = past
	case step == 8:
		if f := slicesx.Find(h.group("i-1").Filings, func(f *Filing) bool { return f.IsSent() && f.findReport().Every == "" && r.IntN(2) == 0 }); f != nil {
			h.record(Opened{Ref: Ref{h.book.NextID(0), "i-1"}, Regime: f.Regime, Report: f.Report, Amends: f.ID})
			h.send("i-1", f.Report, past)
			n.sent[f.Report] = append(n.sent[f.Report], past)
		}
	case len(due) > 0:
		report := strings.Fields(pick(r, due...))[0]
		h.send("i-1", report, past)
		n.sent[report] = append(n.sent[report], past)
	}
}

func TestDeadlines_EqualANaiveImplementation(t *testing.T) {
	t.Parallel()
	regimes := slicesx.Filter(plan.BuiltInRegimes(), func(r plan.Regime) bool { return len(r.Harms) > 0 })
	histories := 10_000
	if testing.Short() {
		histories = 2000
	}
	compared := 0
	for seed := range uint64(histories) {
		r := rand.New(rand.NewPCG(seed, 1))
		start := parseTime("2026-11-01").Add(time.Duration(r.IntN(700_000)) * time.Minute)
		n := &naive{regime: pick(r, regimes...), times: []map[string]time.Time{{"opened": start, "aware_at": start}},
			harms: map[string]bool{}, sent: map[string][]time.Time{}, first: map[string]string{}}
		h := newHistory(t, start, n.regime.Name)
		h.open()
		var want []string
		for step := range 12 {
			takeRandomStep(r, h, n, want)
			want = n.listDue()
			if got := h.listDue("i-1"); got != strings.Join(want, ", ") {
				t.Fatalf("seed %d, step %d, %s: got %q, want %q", seed, step, n.regime.Name, got, want)
			}
			compared += len(want)
		}
	}
	t.Logf("compared %d deadlines", compared)
	if compared < 3*histories {
		t.Error("too few histories have a deadline")
	}
}
