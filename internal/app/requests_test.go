package app

import (
	"net/http"
	"testing"
	"time"

	"github.com/go-json-experiment/json"

	"andon/api"
)

// recorded waits until the gateway has recorded n requests that match, and returns them.
func (in *installation) recorded(query string, n int64) (l api.RequestList) {
	in.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		l = api.RequestList{}
		status, _, text := in.do(http.MethodGet, in.a.ControlURL()+"/api/v1/requests?"+query, in.a.OperatorToken, "")
		if err := json.Unmarshal([]byte(text), &l); err != nil || status != http.StatusOK || time.Now().After(deadline) {
			in.t.Fatalf("%d requests, want %d: %d %s", l.Total, n, status, text)
		}
		if l.Total == n {
			return l
		}
	}
}

func TestRequestsAreFoundByTheModelThatAnswered(t *testing.T) {
	t.Parallel()
	in := install(t)
	in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`, nil)
	header, _ := in.expect("by the fallback", 200, in.d.CallerKey, "sim-large")
	in.recorded("model=sim-large", 1)
	in.says(in.printed("requests", "--model", "sim-small"), "no such request", "--answered")
	in.says(in.printed("requests", "--model", "sim-small", "--answered"), header.Get("Andon-Request-Id"))
}
