package plan

import (
	"io/fs"
	"testing"
	"time"
)

// FuzzRegime checks that every deadline and every repetition of an accepted regime lies in the next eleven years.
func FuzzRegime(f *testing.F) {
	names, _ := fs.Glob(regimeFiles, "regimes/*.yaml")
	for _, name := range names {
		data, err := regimeFiles.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	start := time.Date(2030, 1, 31, 23, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, data []byte) {
		var r Regime
		var found faults
		if readSources(&r, []source{{"regime.yaml", data}}, &found); found.err() != nil || validateRegime(r) != nil {
			return
		}
		for _, report := range r.Reports {
			var periods []RegimePeriod
			for _, due := range report.Due {
				periods = append(periods, due.Within)
			}
			if report.Every != "" {
				periods = append(periods, report.Every)
			}
			for _, period := range periods {
				if end := period.AddTo(start); !end.After(start) || end.After(start.AddDate(11, 0, 0)) {
					t.Fatalf("the period %q of the report %s ends at %v", period, report.Name, end)
				}
			}
		}
	})
}
