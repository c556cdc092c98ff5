package thread

import (
	"bytes"
	"os"
	"reflect"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/ledger"
)

// legacyStory returns a stop, and the two notices that release f3384aa4 wrote about it for the status page:
// an operator's first message, and Andon's update after the stop was extended by three hours.
func legacyStory(t *testing.T) (s *story, stop *Restriction, first, update *notice.Notice) {
	data, err := os.ReadFile("testdata/f3384aa4-notices.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	var all []*notice.Notice
	for line := range bytes.Lines(data) {
		e, err := ledger.Decode(bytes.TrimSpace(line))
		if err != nil {
			t.Fatal(err)
		}
		body, err := notice.Read(e.Type, e.Body)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, &notice.Notice{Written: *body.(*notice.Written), WrittenAt: e.At})
	}
	applied := all[0].WrittenAt.Add(-time.Second)
	stop = &Restriction{Changed: applied, Instead: []string{"sim-small"},
		ID: "c-3", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{Models: []string{"sim-large"}},
		PublicReason: "a short test", AppliedAt: applied, ExpiresAt: applied.Add(2 * time.Hour)}
	s = &story{T: t, Thread: "c-3", Restrictions: []*Restriction{stop}, told: Told{}}
	return s, stop, all[0], all[1]
}

func TestLegacyShown_ReadsTheFieldsFromTheText(t *testing.T) {
	t.Parallel()
	s, _, first, update := legacyStory(t)
	for n, hour := range map[*notice.Notice]int{first: 7, update: 10} {
		want := &notice.Shown{
			Lines:  []notice.Line{{Text: "sim-large: the model is stopped", Corrections: []string{"c-3"}}},
			HasEnd: true, Until: time.Date(2026, 12, 27, hour, 13, 0, 0, time.UTC),
			Instead: notice.List{"sim-small"}, Reason: "a short test",
		}
		if got := shownBy(n, s.Restrictions); !reflect.DeepEqual(got, want) || !lists(n, s.Restrictions) {
			t.Errorf("%s shows %+v, want %+v", n.ID, got, want)
		}
	}
	if got, want := first.PromiseLine(), "Next update: by 27 Dec 2026, 06:14 UTC"; got != want {
		t.Errorf("PromiseLine = %q, want %q", got, want)
	}
}

func TestDue_AfterLegacyNotices(t *testing.T) {
	t.Parallel()
	s, stop, first, update := legacyStory(t)
	s.told.Add(first, nil)
	stop.Changed = first.WrittenAt.Add(time.Millisecond) // a ratification changes nothing for readers
	if due := Due(&s.Situation, s.told); len(due) > 0 {
		t.Fatalf("%+v is due, although the first message is still true", due)
	}
	stop.ExpiresAt = stop.ExpiresAt.Add(3 * time.Hour)
	due := Due(&s.Situation, s.told)
	if len(due) != 1 || due[0].Kind != notice.Update || due[0].Before != first {
		t.Fatalf("due = %+v, want an update of the first message", due)
	}
	if f := s.Fields(notice.Public, notice.Update, due[0].Restrictions, first); len(f.Changes) != 1 {
		t.Errorf("Changes = %q, want only the new end", f.Changes)
	}
	s.told.Add(update, nil)
	if due := Due(&s.Situation, s.told); len(due) > 0 {
		t.Errorf("%+v is due, although the earlier release has sent this update", due)
	}
}
