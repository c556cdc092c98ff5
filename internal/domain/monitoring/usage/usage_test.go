package usage

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func timeOf(interval int) time.Time { return start.Add(time.Duration(interval) * Interval) }

// load is the same usage in n intervals.
type load struct {
	key     string
	from, n int
	used    Amounts
}

func (l load) addTo(d *Detector) {
	for i := range l.n {
		d.Add(timeOf(l.from+i), "acme", l.key, l.used)
	}
}

const day4 = 3 * perDay

var steady = load{"a", 0, day4, Amounts{200}}

func describe(found []Finding) string {
	var all []string
	for _, f := range found {
		all = append(all, fmt.Sprintf("%d %s%s %s %s %.10g/%v", f.At.Sub(timeOf(day4))/Interval, f.By, f.Key, f.Metric, f.Rule, f.Used, f.Usual))
	}
	return strings.Join(all, "; ")
}

func TestRules(t *testing.T) {
	t.Parallel()
	burst := load{"a", day4, 1, Amounts{1001}}
	for name, c := range map[string]struct {
		loads []load
		want  string
	}{
		"burst":               {[]load{steady, burst}, "1 keya requests burst 1001/200"},
		"exactly five times":  {[]load{steady, {"a", day4, 1, Amounts{1000}}}, ""},
		"sustained, hourly":   {[]load{steady, {"a", day4, 17, Amounts{401}}}, "6 keya requests sustained 401/200; 12 keya requests sustained 401/200"},
		"exactly twice":       {[]load{steady, {"a", day4, 12, Amounts{400, 500_000, 5e6}}}, ""},
		"interrupted":         {[]load{steady, {"a", day4, 5, Amounts{401}}, {"a", day4 + 6, 5, Amounts{401}}}, ""},
		"tokens":              {[]load{steady, {"a", day4, 1, Amounts{1, 2_500_001}}}, "1 keya tokens burst 2500001/0"},
		"spend":               {[]load{steady, {"a", day4, 6, Amounts{1, 1, 5.5e6}}}, "6 keya spend sustained 5.5/0"},
		"new key":             {[]load{steady, {"b", day4, 1, Amounts{1001}}}, "1 keyb requests burst 1001/200"},
		"new key's own level": {[]load{steady, {"b", 0, 1, Amounts{300}}, {"b", day4, 1, Amounts{1001}}}, ""},
		"spread over keys":    {[]load{steady, {"b", day4, 1, Amounts{600}}, {"c", day4, 1, Amounts{600}}}, "1 org requests burst 1200/200"},
		"two days":            {[]load{{"a", perDay, 2 * perDay, Amounts{200}}, burst}, ""},
		"23 hours":            {[]load{{"a", perDay - 6, 22 * 6, Amounts{200}}, {"a", 2 * perDay, 1, Amounts{200}}, burst}, ""},
		"peak 14 days ago":    {[]load{{"a", -11 * perDay, 1, Amounts{900}}, steady, burst}, ""},
		"peak 15 days ago":    {[]load{{"a", -12 * perDay, 1, Amounts{900}}, steady, burst}, "1 keya requests burst 1001/200"},
	} {
		var d Detector
		for _, l := range c.loads {
			l.addTo(&d)
		}
		if got := describe(d.Check(timeOf(4 * perDay))); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRules_UnevenCaller(t *testing.T) {
	t.Parallel()
	spike := load{"a", perDay, 1, Amounts{800}}  // The peak becomes 1,000.
	batch := load{"a", perDay, 12, Amounts{600}} // The highest level of an hour becomes 800.
	for name, c := range map[string]struct {
		loads []load
		want  string
	}{
		"ten times the peak":       {[]load{spike, {"a", day4, 1, Amounts{10_000}}}, ""},
		"burst":                    {[]load{spike, {"a", day4, 1, Amounts{10_001}}}, "1 keya requests burst 10001/1000"},
		"twice the peak":           {[]load{spike, {"a", day4, 29, Amounts{2000}}}, ""},
		"an hour":                  {[]load{spike, {"a", day4, 6, Amounts{2001}}}, "6 keya requests sustained 2001/1000"},
		"five hours":               {[]load{spike, {"a", day4, 30, Amounts{501}}}, "30 keya requests sustained 501/200"},
		"five hours over midnight": {[]load{spike, {"a", day4 + perDay - 20, 30, Amounts{501}}, {"a", day4, perDay - 20, Amounts{200}}}, "154 keya requests sustained 501/200"},
		"five hours, lower":        {[]load{spike, {"a", day4, 40, Amounts{500}}}, ""},
		"five hours with a pause":  {[]load{spike, {"a", day4, 20, Amounts{501}}, {"a", day4 + 21, 29, Amounts{501}}}, ""},
		"an hour's pause":          {[]load{spike, {"a", day4, 29, Amounts{501}}, {"a", day4 + 35, 29, Amounts{501}}}, ""},
		"as high as its batch job": {[]load{batch, {"a", day4, 40, Amounts{800}}}, ""},
	} {
		var d Detector
		for _, l := range append(c.loads, steady) {
			l.addTo(&d)
		}
		if got := describe(d.Check(timeOf(5 * perDay))); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRules_NewCallersAreComparedWithTypicalOnes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		org, key string
		requests int64
		want     string
	}{
		{"initech", "new", 100_000, "1 keynew requests burst 100000/5000"},
		{"initech", "", 100_000, "1 org requests burst 100000/5000"},
		{"initech", "new", 25_000, ""},
		{"globex", "new", 100_000, "1 keynew requests burst 100000/5000"},
		{"acme", "new", 1_000_000, ""},
	} {
		var d Detector
		for i := range day4 {
			d.Add(timeOf(i), "acme", "large", Amounts{1_000_000})
			d.Add(timeOf(i), "globex", "small", Amounts{500})
		}
		d.Add(timeOf(day4), c.org, c.key, Amounts{c.requests})
		if got := describe(d.Check(timeOf(day4 + 1))); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRules_BaselinesOfAnEarlierReleaseHaveNoLongLevel(t *testing.T) {
	t.Parallel()
	stored := &history{Last: timeOf(day4).Unix()/intervalSeconds - 1}
	for n := range int64(3) {
		stored.Days = append(stored.Days, day{Number: stored.Last/perDay - 2 + n, Hours: 1<<24 - 1, Levels: levels{Peak: Amounts{200}, Sustained: Amounts{200}}})
	}
	d := Detector{Callers: map[caller]*history{{"acme", "a"}: stored}}
	load{"a", day4, perDay - 1, Amounts{250}}.addTo(&d)
	load{"a", day4 + perDay - 1, 1, Amounts{1001}}.addTo(&d)
	if got := describe(d.Check(timeOf(4 * perDay))); got != "144 keya requests burst 1001/200" {
		t.Error(got)
	}
}

func TestLateUsageAfterClockWasSetBack(t *testing.T) {
	t.Parallel()
	var d Detector
	steady.addTo(&d)
	load{"a", 5 * perDay, 1, Amounts{9000}}.addTo(&d)
	d.Check(timeOf(6 * perDay))
	for _, want := range []string{"", "1 keya requests burst 1200/200", ""} {
		load{"a", day4, 1, Amounts{600}}.addTo(&d)
		if got := describe(d.Check(timeOf(day4 + 1))); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestReplay(t *testing.T) {
	t.Parallel()
	file := Header + "\n"
	for i := 0; i < day4; i += perHour {
		file += timeOf(i).Format(time.RFC3339) + ",acme,a,200,,1.5\n"
	}
	file += "2030-01-04 01:09:59+01:00,acme,a,1,1,1025.5"
	for _, change := range [][]string{{}, {"\n", "\r\n"}, {"\n", "\r"}, {",", ";", ".", ","}, {",", "\t"}, {",", " , "}, {"\n", ",\n,,\n"},
		{"time", "\ufeffUsage\n\nTime"}, {"Z", " UTC", "+01:00", "+01"}, {"Z", "+0000"}, {"1025.5", `"$1,025.50"`}} {
		v, err := Replay(strings.NewReader(strings.NewReplacer(change...).Replace(file)))
		if err != nil || describe(v.Signals) != "1 keya spend burst 1025.5/1.5" {
			t.Errorf("%q: %+v, %v", change, v, err)
		}
	}
	const at = "2030-01-05T00:00:00Z,"
	for _, bad := range []string{"2030-01-01T00:00:00Z,o,k,1,1,1", "01/02/2030,o,k,1,1,1", at + "o,k,1,1", at + "o,k,1,1,1,5", at + "o,k,-1,1,1", at + "o,k,1.5,1,1",
		at + "o,k,1,1,NaN", at + "o,k,1,1e99,1", at + ",,1,1,1", at + `"o,k,1,1,1`, at + "\xff,k,1,1,1", strings.Repeat("x", 1<<17)} {
		if _, err := Replay(strings.NewReader(file + "\n\n" + bad)); err == nil || !strings.HasPrefix(err.Error(), "line 76: ") {
			t.Errorf("%.50q: %v", bad, err)
		}
	}
}
