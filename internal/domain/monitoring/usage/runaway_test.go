package usage

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/signaltype"
)

// spending is a key's steady use of a model from one minute until before another.
type spending struct {
	key, model   string
	from, until  int
	dollars      float64 // each minute
	unpricedOnly int64   // tokens each minute, instead of dollars
}

func TestRunaway(t *testing.T) {
	t.Parallel()
	steady := spending{key: "a", model: "small", until: 200, dollars: 0.1}
	large := spending{key: "b", model: "small", until: 200, dollars: 50}
	for name, c := range map[string]struct {
		spendings  []spending
		acceptedAt int
		want       string // the minutes and keys of the findings
	}{
		"a leak":                   {[]spending{steady, {key: "a", model: "small", from: 30, until: 40, dollars: 12}}, 0, "31 a"},
		"without prices":           {[]spending{{key: "a", until: 60, unpricedOnly: 1000}, {key: "a", from: 30, until: 40, unpricedOnly: 4e6}}, 0, "31 a"},
		"a small bill":             {[]spending{steady, {key: "a", model: "small", from: 30, until: 40, dollars: 1.5}}, 0, ""},
		"the first minutes":        {[]spending{large}, 0, ""},
		"a new key like the other": {[]spending{large, {key: "c", model: "large", from: 30, until: 60, dollars: 40}}, 0, ""},
		"beside a large key":       {[]spending{steady, large, {key: "a", model: "small", from: 30, until: 40, dollars: 12}}, 0, ""},
		"with a new model":         {[]spending{steady, large, {key: "a", model: "large", from: 30, until: 40, dollars: 12}}, 0, "31 a"},
		"a leak is not learned":    {[]spending{steady, {key: "a", model: "small", from: 30, until: 100, dollars: 12}}, 0, "31 a, 91 a"},
		"an accepted level":        {[]spending{steady, {key: "a", model: "small", from: 30, until: 200, dollars: 12}}, 45, "31 a"},
		"a second leak": {[]spending{steady, {key: "c", model: "small", until: 200, dollars: 0.1},
			{key: "a", model: "small", from: 30, until: 40, dollars: 30}, {key: "c", model: "small", from: 100, until: 110, dollars: 12}}, 0, "30 a, 101 c"},
	} {
		var d Detector
		var found []string
		for minute := range 200 {
			at := timeOf(perDay).Add(time.Duration(minute) * time.Minute)
			for _, s := range c.spendings {
				if minute >= s.from && minute < s.until {
					d.AddBill(at, "acme", s.key, s.model, Bill{Tokens: max(s.unpricedOnly, 1), Unpriced: s.unpricedOnly, Spend: signaltype.Millionths(s.dollars)})
				}
			}
			for _, f := range d.Check(at.Add(time.Second)) {
				found = append(found, fmt.Sprint(minute, " ", f.Key))
			}
			if minute == c.acceptedAt {
				d.Accept("acme", "a")
			}
		}
		if got := strings.Join(found, ", "); got != c.want {
			t.Errorf("%s: the findings are %q, want %q", name, got, c.want)
		}
	}
}

// fillBaseline gives a key 200 requests in each interval of four days.
func fillBaseline(d *Detector) (next time.Time) {
	for i := range 4 * perDay {
		d.Add(timeOf(i), "", "a", Amounts{200})
	}
	d.Check(timeOf(4 * perDay))
	return timeOf(4 * perDay)
}

func TestDetector_ReportsABurstWithinItsInterval(t *testing.T) {
	t.Parallel()
	var d Detector
	start := fillBaseline(&d)
	d.Add(start, "", "a", Amounts{900})
	if found := d.Check(start.Add(time.Minute)); len(found) > 0 {
		t.Errorf("Below the line, the findings are %+v.", found)
	}
	d.Add(start.Add(time.Minute), "", "a", Amounts{900})
	if found := d.Check(start.Add(2 * time.Minute)); len(found) != 1 || !found[0].At.Equal(start.Add(2*time.Minute)) {
		t.Errorf("Above the line, the findings are %+v.", found)
	}
}

func TestDetector_AnAcceptedLevelIsNotReportedAgain(t *testing.T) {
	t.Parallel()
	for accepts, want := range map[bool]int{false: 8, true: 1} {
		var d Detector
		start := fillBaseline(&d)
		findings := 0
		for i := range 8 * perHour {
			at := start.Add(time.Duration(i) * Interval)
			d.Add(at, "", "a", Amounts{3000})
			findings += len(d.Check(at.Add(Interval)))
			if accepts && i == 0 {
				d.Accept("", "a")
			}
		}
		if findings != want {
			t.Errorf("With accepts %t, there are %d findings, want %d.", accepts, findings, want)
		}
	}
}
