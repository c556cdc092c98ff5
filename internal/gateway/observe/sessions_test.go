package observe

import (
	"slices"
	"testing"
)

func TestRunawaySessions_CountACallOnce(t *testing.T) {
	var table sessions
	var got []string
	for range 600 {
		for _, call := range []Call{{Key: "k-1"}, {Key: "k-2", IsCheck: true, AtHook: true}} {
			call.Org = "acme"
			call.ToolCalls = 1
			call.Session = Session{ID: "root", Top: "root"}
			if s, ok := table.countRequest(&call); ok {
				got = append(got, s.Session+" "+s.Data["tool_calls"])
			}
		}
	}
	if want := []string{"root 500"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
