package respond

import (
	"strings"
	"testing"
)

func TestAnImportedPlaybookHasOnlyWhatWasGiven(t *testing.T) {
	text, err := playbookYAML([]byte(`{"name":"p","steps":[
		{"name":"a","for":"0s","confirm":false,"task":{"do":"type ,\"wait\":\"0s\"","within":"0s"},"wait":"0s"},
		{"name":"b","confirm":true,"task":{"do":"call","within":"4h"}}]}`))
	got := string(text)
	if err != nil || strings.Count(got, "0s") != 1 || strings.Contains(got, "false") || !strings.Contains(got, "within: 4h") || !strings.Contains(got, "confirm: true") {
		t.Errorf("%v\n%s", err, got)
	}
}

func TestPlaybookYAML_UsesCurrentSpellings(t *testing.T) {
	text, err := playbookYAML([]byte(`{"name":"stop_gap","description":"a\nstop_gap: b","stop_gap":{"for":"2h"}}`))
	got := string(text)
	if err != nil || !strings.Contains(got, "\n  containment:\n    for: 2h") || strings.Count(got, "stop_gap") != 2 {
		t.Errorf("want only the field renamed, got %v\n%s", err, got)
	}
}
