package reportfile

import (
	"strings"
	"testing"

	"andon/api"
)

func TestEncode_KeepsNamesAsText(t *testing.T) {
	for org, want := range map[string]string{
		"acme":       "acme",
		"acme-west":  "acme-west",
		"=1+1":       "'=1+1",
		" @SUM(A1)":  `" '@SUM(A1)"`,
		"acme;=1+1":  "acme;'=1+1",
		"acme, inc.": `"acme, inc."`,
	} {
		_, line, _ := strings.Cut(string(Encode([]api.CustomerTotal{{Org: org, Requests: 2, Unpriced: 2}})), "\n")
		if line != want+",,,2,0,0,0,,0,2\n" {
			t.Errorf("%q becomes %q.", org, line)
		}
	}
}
