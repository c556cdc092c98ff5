package incident

import (
	"testing"
	"time"

	"andon/internal/lib/words"
)

func TestNext_ADeclaredUseContainsNothing(t *testing.T) {
	t.Parallel()
	begun := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	in := &Incident{ID: "i-1", Kind: Real, Status: StatusOpen, Severity: Sev1, Subject: Subject{Models: []string{"large"}}}
	f := Facts{Corrections: []Held{
		{ID: "c-1", Since: begun, Stands: true, DeclaredOnly: true},
		{ID: "c-2", Since: begun, Stands: true, OtherModels: true},
	}}
	if n := f.Next(new(Book), in); !n.Action.Is(words.Suggest) || n.Repairs != "c-1" {
		t.Errorf("got %s", n.Line())
	}
	if f.Since(in).IsZero() {
		t.Error("an operator cannot mark the incident as contained")
	}
	in.Harm = make([]Fact, 1) // Otherwise recording it comes first.
	stopped := begun.Add(time.Minute)
	f.Corrections = append(f.Corrections, Held{ID: "c-3", Since: stopped, Stands: true})
	if n := f.Next(new(Book), in); !n.Action.Is(words.SetStatus) || !f.Since(in).Equal(stopped) {
		t.Errorf("got %s, contained since %s", n.Line(), f.Since(in))
	}
}
