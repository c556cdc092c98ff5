//go:build slow

package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestVerdictIsOnTheRatio(t *testing.T) {
	for want, f := range map[string]figure{
		"1.40 × nginx · ≤ 1.4 · reached":                {of: beside(140.0, nginx, 100), bound: 1.4},
		"1.41 × nginx · ≤ 1.4 · **missed**":             {of: beside(141.0, nginx, 100), bound: 1.4},
		"0.90 × nginx · ≥ 0.82 · reached":               {of: beside(900.0, nginx, 1000), bound: 0.82, more: true},
		"0.80 × nginx · ≥ 0.82 · **missed**":            {of: beside(800.0, nginx, 1000), bound: 0.82, more: true},
		"1.00 × nginx · ≤ 2 · **missed**: it allocates": {of: beside(100.0, nginx, 100), bound: 2, unmet: []string{"it allocates"}},
		"nginx was not measured · ≤ 2 · not judged":     {of: map[string]float64{andon: 100}, bound: 2},
		"nginx was not measured · ≤ 3 · not judged":     {of: beside(200.0, nginx, -1), bound: 3},
	} {
		f.unit, f.peer = digits, nginx
		if got := strings.Join(f.summary(), " · "); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestReportHasEachNumberOnce(t *testing.T) {
	small := &result{detail: "How."}
	small.add(figure{what: "added time", unit: nanoseconds, of: map[string]float64{andon: 61_700, nginx: 28_300, envoy: 31_130}, peer: nginx, bound: 1.4})
	small.add(figure{what: "processor time", unit: nanoseconds, of: map[string]float64{andon: 39_300, nginx: 17_300}})
	b := &bench{dir: "/scratch"}
	got := b.report([]outcome{{row: "small", result: small}, {row: "stop", err: errors.New("open /scratch/a | b\nmore")}, {row: "peers", result: &result{detail: "A table."}}}, time.Minute)
	for _, want := range []string{
		"| `small` | added time | 61.7 µs | 28.3 µs |  | 31.1 µs | 2.18 × nginx | ≤ 1.4 | **missed** |\n", "| `stop` |  |  |  |  |  |  |  | not measured: open …/a / b |\n",
		"| `small` | processor time | 39.3 µs | 17.3 µs |  |  |  |  |  |\n",
		"- `small`: How.\n", "## LLM gateways\n\nA table.\n", "61.7", "28.3", "39.3",
	} {
		if n := strings.Count(got, want); n != 1 {
			t.Errorf("%d times %q in\n%s", n, want, got)
		}
	}
}

func TestRowsAreChosen(t *testing.T) {
	for _, c := range []struct {
		options
		want string
	}{
		{options{}, names(rows)},
		{options{peers: true}, names(rows) + ", peers"},
		{options{only: "stop, small"}, "stop, small"},
		{options{only: "peers", peers: true}, "peers"},
		{options{against: "HEAD"}, names(comparedRows())},
		{options{against: "HEAD", only: "block"}, "block"},
	} {
		if got, err := c.choose(); err != nil || names(got) != c.want {
			t.Errorf("%+v: %s, %v", c.options, names(got), err)
		}
	}
	if _, err := (&options{only: "peers"}).choose(); err == nil || !strings.Contains(err.Error(), "PEERS=1") {
		t.Errorf("peers without the flag: %v", err)
	}
}

func TestTimeLeftFollowsTheMachine(t *testing.T) {
	planned := []time.Duration{time.Minute, time.Minute, time.Minute}
	for _, c := range []struct {
		row           int
		elapsed, want time.Duration
	}{{0, 0, 3 * time.Minute}, {1, time.Minute, 2 * time.Minute}, {1, 140 * time.Second, 4 * time.Minute}} {
		if got := timeLeft(planned, c.row, c.elapsed); got != c.want {
			t.Errorf("row %d after %s: %s, want %s", c.row, c.elapsed, got, c.want)
		}
	}
}

func TestSlowMachinesGetFewerRounds(t *testing.T) {
	for _, c := range []struct {
		due     time.Time
		n, want int
	}{{time.Time{}, 9, 9}, {time.Now().Add(time.Hour), 9, 9}, {time.Now().Add(-time.Hour), 9, 3}, {time.Now().Add(-time.Hour), 1, 1}} {
		b := &bench{due: c.due}
		if got := slices.Collect(b.upTo(c.n)); len(got) != c.want {
			t.Errorf("%d rounds, due %s: %v, want %d", c.n, c.due, got, c.want)
		}
	}
}

func TestVerdictWithEitherTarget(t *testing.T) {
	for want, of := range map[string]map[string]float64{
		"9.00 × block · ≤ 100 ms or ≤ 8 · reached":     beside(90e6, "block", 10e6),
		"6.00 × block · ≤ 100 ms or ≤ 8 · reached":     beside(120e6, "block", 20e6),
		"12.00 × block · ≤ 100 ms or ≤ 8 · **missed**": beside(120e6, "block", 10e6),
		" · ≤ 100 ms · **missed**":                     beside(120e6, "block", 0),
	} {
		f := figure{unit: nanoseconds, of: of, most: 100e6, peer: "block", bound: 8}
		got := strings.Join(f.summary(), " · ")
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestVerdictOnADifference(t *testing.T) {
	for added, want := range map[float64]string{2e6: "reached", 2.1e6: "**missed**"} {
		f := figure{unit: nanoseconds, of: map[string]float64{andon: added}, most: 2e6}
		if got := f.summary(); !slices.Equal(got, []string{"", "≤ 2.00 ms", want}) {
			t.Errorf("%g ns: got %q, want %s", added, got, want)
		}
	}
}
