package drills

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"andon/api"
	"andon/plan"
)

// limitedModel answers each request after a second, and works on only so many at a time.
type limitedModel chan struct{}

func (slots limitedModel) RoundTrip(*http.Request) (*http.Response, error) {
	slots <- struct{}{}
	time.Sleep(time.Second)
	<-slots
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"choices":[{"message":{"content":"ready"}}]}`))}, nil
}

func TestLoad_PassesOnlyIfTheModelSustainsTheRate(t *testing.T) {
	t.Parallel()
	for perSecond, passes := range map[int]bool{100: true, 21: true, 19: false, 8: false} {
		synctest.Test(t, func(t *testing.T) {
			l := &load{gateway: "http://127.0.0.1:1", duration: plan.MinLoadTest, rate: 20, http: &http.Client{Transport: make(limitedModel, perSecond)}}
			l.buildRequests(&api.Model{Name: "small", Wire: "openai"})
			if err := l.pace(false, false); err != nil {
				t.Fatal(err)
			}
			r := &result{began: time.Now()}
			l.run(t.Context())
			took := time.Since(r.began)
			l.judge(r, took)
			if r.Checks[1].Passed != passes || took < plan.MinLoadTest || r.PerSecond > min(float64(perSecond), 22)+0.1 {
				t.Errorf("a model that serves %d requests per second took %s: %+v", perSecond, took, r.Checks)
			}
		})
	}
}
