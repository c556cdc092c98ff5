package alerts

import (
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
)

// A button works while its stored digest is that of the case's action. These are the digests of the corrections as the
// program of release 0.5 encodes them.
func TestSlackButtons_KeepTheDigestsOfRelease05(t *testing.T) {
	t.Parallel()
	for want, action := range map[string]*api.Action{
		"3bac5aad9f92b2d85dd15f0236df78fe15c3c066b42974e33ee103eb1b7068a4": words.Failover.New().Bare("model", "big").Flag("to", "small").Flag("incident", "i-1"),
		"b4c41cbe3db39953596a8ec332351a432525fafedf61fc9085bb34a5c6c9e04c": (&api.Agent{ID: "run-1", Org: "acme"}).StopAction(),
		"8336b122e45c8f57d0bb48583be00eb0f93a655523c8aa4afebb188310b222e3": (&api.Agent{ID: "a,b", Org: "acme"}).StopAction(),
	} {
		applied, got := findClickable(&triage.Summary{Step: &api.Step{Action: action}})
		if got != want {
			t.Errorf("%s has the digest %q, want %q: %+v", action.Command(), got, want, applied)
		}
	}
}
