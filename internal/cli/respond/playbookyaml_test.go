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
