package plan

import (
	"strings"
	"testing"
	"time"
)

func TestWhenADrillIsDue(t *testing.T) {
	at := func(s string) time.Time {
		v, err := time.Parse(time.DateTime, s)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	since := at("2027-03-03 12:00:00") // a Wednesday
	for name, tc := range map[string]struct {
		s          DrillSchedule
		last, want string
	}{
		"never, without a slot":   {DrillSchedule{Every: 30 * day}, "", "2027-03-03 12:00:00"},
		"never, the next slot":    {DrillSchedule{Every: 30 * day, At: "Tue 10:00"}, "", "2027-03-09 10:00:00"},
		"without a slot":          {DrillSchedule{Every: 30 * day}, "2027-03-09 10:00:02", "2027-04-08 10:00:02"},
		"the slot after":          {DrillSchedule{Every: 30 * day, At: "Tue 10:00"}, "2027-03-09 10:00:02", "2027-04-13 10:00:00"},
		"a late start is no skip": {DrillSchedule{Every: 7 * day, At: "tue 10:00"}, "2027-03-09 10:00:02", "2027-03-16 10:00:00"},
		"daily":                   {DrillSchedule{Every: day, At: "03:30"}, "2027-03-09 03:30:01", "2027-03-10 03:30:00"},
		"the clocks change":       {DrillSchedule{Every: 7 * day, At: "Tue 10:00", TimeZone: "Europe/Berlin"}, "2027-03-23 09:00:01", "2027-03-30 08:00:00"},
	} {
		var last *DrillHeld
		if tc.last != "" {
			last = &DrillHeld{At: at(tc.last)}
		}
		if got := tc.s.due(last, since); !got.Equal(at(tc.want)) {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

func TestDrillSchedulesAreValidated(t *testing.T) {
	for want, change := range map[string]func(*DrillSchedule){
		"drills[1].what":      func(s *DrillSchedule) { s.What = DrillHalt },
		"drills[1].every":     func(s *DrillSchedule) { s.Every = day / 2 },
		"drills[1].at":        func(s *DrillSchedule) { s.At = "Tuesday 10:00" },
		"drills[1].time_zone": func(s *DrillSchedule) { s.TimeZone = "Mars/Olympus" },
		"drills[1].owner":     func(s *DrillSchedule) { s.Owner = "" },
	} {
		p := loadText(t, goodPlan)
		p.Drills = []DrillSchedule{{What: DrillHalt, Every: day, Owner: p.Owner}, {What: DrillBackup, Every: 30 * day, At: "Tue 10:00", Owner: p.Owner}}
		if err := p.Validate(); err != nil {
			t.Fatal(err)
		}
		change(&p.Drills[1])
		if err := p.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestRarerDrillsLoosen(t *testing.T) {
	old, rarer, none := loadText(t, goodPlan), loadText(t, goodPlan), loadText(t, goodPlan)
	old.Drills = []DrillSchedule{{What: DrillHalt, Every: day, Owner: old.Owner}}
	rarer.Drills = []DrillSchedule{{What: DrillHalt, Every: 30 * day, Owner: old.Owner}}
	none.Drills = nil
	for _, p := range []*Plan{rarer, none} {
		if d := Diff(old, p); len(d) != 1 || d[0].Name != DrillHalt || d[0].Loosens == "" {
			t.Errorf("%+v", d)
		}
	}
}
