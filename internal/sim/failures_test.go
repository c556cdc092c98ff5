package sim

import (
	"strings"
	"testing"
)

func TestFailures_HaveTheFormsOfProviders(t *testing.T) {
	s := start(t, Config{})
	for _, c := range []struct {
		directive, more string
		status          int
		want            string
	}{
		{"error=decommissioned", "", 400, `"code":"model_decommissioned"`},
		{"error=no-endpoints", `,"stream":true`, 404, `"code":404`},
		{"error=503 status=200", "", 200, `{"error":{`},
		{"error=503 status=200", `,"stream":true`, 200, "\n\ndata: {\"error\":{"},
		{"error=gone", "", 400, "decommissioned"},
		{"error=503 status=201", "", 400, "must be 200"},
	} {
		got := all(t, post(t, s, "/v1/chat/completions", chatBody("sim: "+c.directive, c.more)), c.status)
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s", c.directive, got)
		}
	}
}
