//go:build real

package realtest

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestEnvoy_KeepsStoredResponsesApart(t *testing.T) {
	p := startProcessor(t)
	url := startEnvoy(t, p.address, p.sim) + "/v1/responses"
	stranger := p.createKey(t, "globex")
	for _, isStreamed := range []bool{false, true} {
		create := func(key, members string) response {
			body := fmt.Sprintf(`{"model":"sim-large","input":"hello","stream":%t%s}`, isStreamed, members)
			return send(t, http.MethodPost, url, body, bearer(key))
		}
		first := create(p.key, "")
		id := regexp.MustCompile(`resp_andon1[\w-]+`).FindString(first.body)
		if id == "" || strings.Contains(first.body, "_sim") {
			t.Fatalf("The response has IDs of the provider: %s", first.body)
		}
		previous := `,"previous_response_id":"` + id + `"`
		for _, r := range []response{create(p.key, previous), send(t, http.MethodGet, url+"/"+id, "", bearer(p.key))} {
			if r.status != http.StatusOK || !strings.Contains(r.body, id) {
				t.Errorf("The owner got status %d and %s", r.status, r.body)
			}
		}
		for _, r := range []response{create(stranger, previous), send(t, http.MethodGet, url+"/"+id, "", bearer(stranger))} {
			if r.status/100 != 4 || !strings.Contains(r.body, "not found") {
				t.Errorf("Another organization got status %d and %s", r.status, r.body)
			}
		}
	}
}
