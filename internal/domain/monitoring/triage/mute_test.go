package triage

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/monitoring/incident"
)

func noise(severity incident.Severity) incident.SignalSpec {
	x := signal("drift", "monitor", severity)
	x.Subject.Models = []string{"sim-large"}
	return x
}

// noisy returns a desk at which a source has sent three signals a day for eight days: t-1 to t-8.
func noisy(t *testing.T) *desk {
	d := newDesk(t).staffed()
	for day := range 8 {
		d.close(d.send(times(3, noise(incident.Sev4))...)[0].Case, map[bool]string{true: "true_positive", false: "benign"}[day == 6])
		d.wait(24 * time.Hour)
	}
	d.wait(time.Minute)
	d.told()
	return d
}

func (d *desk) mute(x Match, lasts time.Duration) *Mute {
	d.t.Helper()
	e, _, err := d.state.NewMute(d.situation(), x, lasts, "known")
	d.must(err)
	d.write(e)
	return d.state.Mute(e.ID)
}

var monitor = Match{Type: "drift", Source: "monitor"}

func TestAMuteHidesMessagesAndSaysWhich(t *testing.T) {
	d := noisy(t)
	p, err := d.state.Preview(d.situation(), &monitor)
	if d.must(err); p.Signals != 18 || p.Messages != 6 || len(p.Cases) != 6 || !slices.Equal(p.Right, []string{"t-7"}) || p.Usual != 3 || p.Level != incident.Sev4 {
		t.Fatalf("%+v", p)
	}
	m := d.mute(monitor, 2*time.Hour)
	d.send(noise(incident.Sev4))
	if !d.state.Muted(d.entries) || d.state.Muting(d.counts, d.book.Case("t-9"), d.now) != m {
		t.Error("the new case is not muted")
	}
	d.send(times(11, noise(incident.Sev4))...)
	d.told()
	young := noise(incident.Sev4)
	young.Subject.Models = []string{"sim-new"}
	d.send(young, signal("drift", "other", incident.Sev4))
	d.told("t-10 needs triage", "t-11 needs triage")
	d.wait(2 * time.Hour)
	if m.Active(d.now) {
		t.Error("it lasts until its end is written")
	}
	d.told("ending Mute m-1 has expired. It matched 12 signals and suppressed 2 alerts about t-9")
	d.send(times(88, noise(incident.Sev4))...)
	d.told("case SEV-4 case t-9 has grown to 100", "page")
}

func TestAMuteEndsEarly(t *testing.T) {
	for name, tc := range map[string]struct {
		then []incident.SignalSpec
		told []string
	}{
		"a worse new case":      {[]incident.SignalSpec{noise(incident.Sev3)}, []string{"ended early because case t-9 is more severe", "page Page for ann"}},
		"one without severity":  {[]incident.SignalSpec{noise("")}, []string{"because case t-9 is more severe", "SEV-2 case t-9"}},
		"a case that got worse": {[]incident.SignalSpec{noise(incident.Sev4), noise(incident.Sev1)}, []string{"suppressed 1 alert about t-9", "SEV-1 case t-9 has received a more severe signal"}},
		"ten times the count":   {times(30, noise(incident.Sev4)), []string{"ten times the usual number of signals arrived in one hour. It matched 30 signals", "case SEV-4 case t-9 has grown to 30", "page"}},
	} {
		t.Run(name, func(t *testing.T) {
			d := noisy(t)
			d.mute(monitor, LongestMute)
			d.send(tc.then...)
			if d.state.Muted(d.entries) {
				t.Error("the last signal is muted")
			}
			d.told(tc.told...)
		})
	}
}

func TestAMuteCountsWhatGoesToTheLog(t *testing.T) {
	d := noisy(t)
	d.send(times(150, noise(incident.Sev4))...)
	d.told("case", "page")
	m := d.mute(monitor, time.Hour) // 24 in a usual hour now
	d.send(times(239, noise(incident.Sev4))...)
	if all, _ := m.Signals(d.counts, d.now); all != 239 || m.Ending(d.counts, d.now) != nil {
		t.Fatalf("%d signals, usually %d", all, m.Usual)
	}
	d.send(noise(incident.Sev4))
	d.told("ten times the usual number of signals arrived in one hour. It matched 240 signals")
}

func TestMute_BackdatedSignalIsStillNew(t *testing.T) {
	d := newDesk(t)
	backdated := noise(incident.Sev4)
	backdated.ObservedAt = d.now.Add(-2 * week)
	d.send(backdated)
	_, _, err := d.state.NewMute(d.situation(), monitor, time.Hour, "r")
	if err == nil || !strings.Contains(err.Error(), "cannot be muted during its first week") {
		t.Fatalf("muting a type that has just arrived: %v", err)
	}
	d.wait(week)
	d.mute(monitor, time.Hour)
}

func TestWhatCannotBeMuted(t *testing.T) {
	d := noisy(t)
	d.state.RecordArrival(d.now.Add(-2*week), Kind{Source: "scanner", Type: "leak"}, nil)
	old := signal("leak", "scanner", "")
	fresh := signal("drift", "new", incident.Sev4)
	fresh.Subject.Models = []string{"sim-new"}
	d.send(old, fresh, signal("novel", "monitor", incident.Sev4))
	d.mute(monitor, time.Hour)
	for _, tc := range []struct {
		match Match
		lasts time.Duration
		says  string
	}{
		{Match{Source: "monitor"}, time.Hour, "type: Specify"},
		{Match{Type: "drift"}, time.Hour, "Add a source"},
		{Match{Type: "drift", Source: "mon*"}, time.Hour, "exact value"},
		{Match{Type: "drift", Source: "new"}, time.Hour, `source "new" cannot be muted during its first week`},
		{Match{Type: "novel", Source: "monitor"}, time.Hour, `type "novel" cannot be muted during its first week`},
		{Match{Type: "drift", Models: []string{"sim-new"}}, time.Hour, `model "sim-new" cannot be muted during its first week`},
		{Match{Type: "leak", Source: "scanner"}, time.Hour, "t-9 counts as SEV-2"},
		{monitor, LongestMute + time.Second, "up to 7d"},
		{monitor, 0, "how long"},
		{monitor, time.Hour, "m-1 already suppresses"},
	} {
		_, _, err := d.state.NewMute(d.situation(), tc.match, tc.lasts, "r")
		if e := (*incident.Error)(nil); !errors.As(err, &e) || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("%+v for %s: %v, want %q", tc.match, tc.lasts, err, tc.says)
		}
	}
	if _, err := d.state.MatchOf(d.book.Case("t-9")); err == nil {
		t.Error("a case without severity can be muted")
	}
	d.do("op-1", &incident.CaseAssessed{Case: "t-9", Severity: incident.Sev4, Text: "harmless"})
	if x, err := d.state.MatchOf(d.book.Case("t-9")); err != nil || x.String() != "leak from scanner" {
		t.Errorf("once it is assessed: %+v, %v", x, err)
	}
}
