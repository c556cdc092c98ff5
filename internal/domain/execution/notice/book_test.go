package notice_test

import (
	"encoding/json/v2"
	"testing"
	"time"

	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
)

// ledger folds events as they come back from their entries.
type ledger struct {
	*testing.T
	notice.Book
	size uint64
}

func (l *ledger) try(actor string, e notice.Event) error {
	raw, err := json.Marshal(e)
	if err == nil {
		e, err = notice.Read(e.Type(), raw)
	}
	if err != nil {
		l.Fatal(err)
	}
	apply, err := l.Fold(incident.Meta{Seq: l.size, At: time.Unix(int64(1+l.size), 0), Actor: actor}, e)
	if err == nil {
		apply()
		l.size++
	}
	return err
}

func (l *ledger) add(actor string, e notice.Event) {
	l.Helper()
	if err := l.try(actor, e); err != nil {
		l.Fatal(err)
	}
}

func (l *ledger) write(actor string, w notice.Written) *notice.Notice {
	l.Helper()
	w.ID, w.Text = l.NextID(0), "text"
	l.add(actor, &w)
	return l.Get(w.ID)
}

func TestAuthoritiesNeedTwoOperators(t *testing.T) {
	l := ledger{T: t}
	n := l.write("op-1", notice.Written{Kind: notice.First, Audience: notice.Authorities, Needs: 2, Agreed: true})
	if l.try("op-1", &notice.Release{Ref: n.Ref}) == nil || l.try("system", &notice.Release{Ref: n.Ref, Timed: true}) == nil || n.Released() {
		t.Fatal("released without a second operator")
	}
	if l.add("op-2", &notice.Release{Ref: n.Ref}); !n.Released() || l.Unsettled[n.ID] == nil || l.Waiting[n.ID] != nil {
		t.Errorf("not released by the second: %+v", n)
	}
	if l.try("op-1", &notice.Withdrawal{Ref: n.Ref}) == nil {
		t.Error("a released notice was withdrawn")
	}
}

func TestOnlyWhatAnOperatorReleasedIsPublished(t *testing.T) {
	l := ledger{T: t}
	if l.try("system", &notice.Written{ID: "n-1", Kind: notice.First, Audience: notice.Public, Public: true, Text: "x"}) == nil {
		t.Error("published without an operator")
	}
	l.write("op-1", notice.Written{Kind: notice.First, Audience: notice.Public, Public: true, Needs: 1, Agreed: true, Exercise: true})
	withdrawn := l.write("system", notice.Written{Kind: notice.Last, Audience: notice.Public, Public: true, Needs: 1})
	l.add("op-1", &notice.Withdrawal{Ref: withdrawn.Ref, Reason: "wrong"})
	held := l.write("system", notice.Written{Kind: notice.Last, Audience: notice.Public, Public: true, Needs: 1})
	if l.try("op-1", &notice.Release{Ref: withdrawn.Ref}) == nil || len(l.Published()) != 0 {
		t.Fatalf("published: %v", l.Published())
	}
	if l.add("op-1", &notice.Release{Ref: held.Ref}); len(l.Published()) != 1 {
		t.Error("the released notice is not published")
	}
}

func TestOnlyAMessageToTheSameAudienceKeepsAPromise(t *testing.T) {
	l := ledger{T: t}
	promise := l.write("op-1", notice.Written{Incident: "i-1", Kind: notice.First, Audience: notice.Customers, NextUpdate: time.Unix(99, 0)})
	l.write("system", notice.Written{Incident: "i-1", Kind: notice.Update, Audience: notice.Staff})
	l.write("op-1", notice.Written{Incident: "i-2", Kind: notice.Update, Audience: notice.Customers})
	if promise.Followed {
		t.Fatal("kept by a message to others")
	}
	if l.write("op-1", notice.Written{Incident: "i-1", Kind: notice.Update, Audience: notice.Customers}); !promise.Followed || len(l.Promised) > 0 {
		t.Error("not kept by the update")
	}
}

func TestARestorePausesAndSkipsIDs(t *testing.T) {
	l := ledger{T: t}
	old := l.write("op-1", notice.Written{Kind: notice.First, Audience: notice.Named})
	l.Restored(l.size)
	if !l.Paused || l.NextID(0) != "n-100000" {
		t.Fatalf("paused %v, next %s", l.Paused, l.NextID(0))
	}
	if l.add("op-1", &notice.Resumed{Reason: "the original is gone"}); l.Paused || old.Order >= l.Stale {
		t.Errorf("paused %v; entry %d is not before %d", l.Paused, old.Order, l.Stale)
	}
}

func TestAnAnswerToATestVerifiesUntilTheAddressChanges(t *testing.T) {
	l := ledger{T: t}
	l.add("system", &notice.Acknowledged{Ref: l.write("op-1", notice.Written{Kind: notice.First, Audience: notice.Named}).Ref, Contact: "desk", Channel: "email"})
	if len(l.VerifiedAt()) > 0 {
		t.Fatal("verified without a test")
	}
	l.add("system", &notice.Acknowledged{Ref: l.write("op-1", notice.Written{Kind: notice.Test, Audience: notice.Named}).Ref, Contact: "desk", Channel: "email", Address: "a"})
	if l.VerifiedAt()["desk"].IsZero() {
		t.Fatal("not verified")
	}
	if l.add("system", &notice.Unverified{Addresses: map[string][]string{"desk": {"a"}}}); len(l.VerifiedAt()) > 0 {
		t.Error("still verified")
	}
}

func TestListCurrent_AfterTheClockWentBack(t *testing.T) {
	l := ledger{T: t, size: 1000} // The size is also the time.
	recent := l.write("system", notice.Written{Kind: notice.First, Audience: notice.Staff})
	l.add("system", &notice.Settled{Totals: map[string]notice.Totals{recent.ID: {}}})
	l.size = 10
	l.write("system", notice.Written{Kind: notice.First, Audience: notice.Staff})
	for listed := range l.ListCurrent(time.Unix(500, 0)) {
		if listed.ID == recent.ID {
			return
		}
	}
	t.Error("the recent notice is missing")
}
