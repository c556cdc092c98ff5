package correction

import (
	"testing"
	"time"
)

func TestWindow_Text(t *testing.T) {
	for text, want := range map[string]string{"month": "month", "1 Month": "month", "1mo": "month", "31d": "31d", "1m": "1m", "2 months": ""} {
		var window Window
		err := window.UnmarshalText([]byte(text))
		if got, _ := window.MarshalText(); (err == nil) != (want != "") || err == nil && string(got) != want {
			t.Errorf("%q becomes %q with the error %v, want %q.", text, got, err, want)
		}
	}
}

func TestBudget_CountsUnderANewNameEachMonthInUTC(t *testing.T) {
	budget := Correction{ID: "c-2", Counter: "c-1", Params: Params{Window: Month}}
	newYearsEve := time.Date(2026, time.December, 31, 20, 0, 0, 0, time.FixedZone("", -5*3600))
	for at, want := range map[time.Time]string{newYearsEve: "c-1@2027-01", newYearsEve.Add(-2 * time.Hour): "c-1@2026-12"} {
		if got := budget.NameCounter(at); got != want || TrimMonth(got) != "c-1" {
			t.Errorf("At %v, the counter is %q, want %q.", at, got, want)
		}
	}
}
