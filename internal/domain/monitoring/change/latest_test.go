package change

import (
	"testing"
	"time"
)

func TestFindLatest_GoesByWhenAChangeBegan(t *testing.T) {
	now := time.Now()
	book := Book{Traces: []Trace{
		{ID: "ch-1", At: now, Models: []string{"big"}},
		{ID: "ch-2", At: now.Add(-time.Minute), Models: []string{"big"}},
		{ID: "ch-3", At: now, Models: []string{"small"}},
	}}
	if got := book.FindLatest("big").ID; got != "ch-1" {
		t.Errorf("got %s, want ch-1", got)
	}
}
