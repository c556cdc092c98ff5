package notice

import (
	"testing"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/domain/monitoring/incident"
)

// ledger folds events as they come back from their entries.
type ledger struct {
	*testing.T
	Book
	size uint64
}

func (l *ledger) try(actor string, e Event) error {
	raw, err := json.Marshal(e)
	if err == nil {
		e, err = Read(e.Type(), raw)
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

func (l *ledger) add(actor string, e Event) {
	l.Helper()
	if err := l.try(actor, e); err != nil {
		l.Fatal(err)
	}
}

func (l *ledger) write(actor string, w Written) *Notice {
	l.Helper()
	w.ID, w.Text = l.NextID(0), "text"
	l.add(actor, &w)
	return l.Get(w.ID)
}

func TestAuthoritiesNeedTwoOperators(t *testing.T) {
	l := ledger{T: t}
	n := l.write("op-1", Written{Kind: First, Audience: Authorities, Needs: 2, Agreed: true})
	if l.try("op-1", &Release{Ref: n.Ref}) == nil || l.try("system", &Release{Ref: n.Ref, Timed: true}) == nil || n.Released() {
		t.Fatal("released without a second operator")
	}
	if l.add("op-2", &Release{Ref: n.Ref}); !n.Released() || l.Unsettled[n.ID] == nil || l.Waiting[n.ID] != nil {
		t.Errorf("not released by the second: %+v", n)
	}
	if l.try("op-1", &Withdrawal{Ref: n.Ref}) == nil {
		t.Error("a released notice was withdrawn")
	}
}

func TestOnlyWhatAnOperatorReleasedIsPublished(t *testing.T) {
	l := ledger{T: t}
	if l.try("system", &Written{Ref: Ref{ID: "n-1"}, Kind: First, Audience: Public, Public: true, Text: "x"}) == nil {
		t.Error("published without an operator")
	}
	l.write("op-1", Written{Kind: First, Audience: Public, Public: true, Needs: 1, Agreed: true, Exercise: true})
	withdrawn := l.write("system", Written{Kind: Last, Audience: Public, Public: true, Needs: 1})
	l.add("op-1", &Withdrawal{Ref: withdrawn.Ref, Reason: "wrong"})
	held := l.write("system", Written{Kind: Last, Audience: Public, Public: true, Needs: 1})
	if l.try("op-1", &Release{Ref: withdrawn.Ref}) == nil || len(l.Published()) != 0 {
		t.Fatalf("published: %v", l.Published())
	}
	if l.add("op-1", &Release{Ref: held.Ref}); len(l.Published()) != 1 {
		t.Error("the released notice is not published")
	}
}

func TestOnlyAMessageToTheSameAudienceKeepsAPromise(t *testing.T) {
	l := ledger{T: t}
	promise := l.write("op-1", Written{Ref: Ref{Incident: "i-1"}, Kind: First, Audience: Customers, NextUpdate: time.Unix(99, 0)})
	l.write("system", Written{Ref: Ref{Incident: "i-1"}, Kind: Update, Audience: Staff})
	l.write("op-1", Written{Ref: Ref{Incident: "i-2"}, Kind: Update, Audience: Customers})
	if promise.Followed {
		t.Fatal("kept by a message to others")
	}
	if l.write("op-1", Written{Ref: Ref{Incident: "i-1"}, Kind: Update, Audience: Customers}); !promise.Followed || len(l.Promised) > 0 {
		t.Error("not kept by the update")
	}
}

func TestARestorePausesAndSkipsIDs(t *testing.T) {
	l := ledger{T: t}
	old := l.write("op-1", Written{Kind: First, Audience: Named})
	l.Restored(l.size)
	if !l.Paused || l.NextID(0) != "n-100000" {
		t.Fatalf("paused %v, next %s", l.Paused, l.NextID(0))
	}
	if l.add("op-1", &Resumed{Reason: "the original is gone"}); l.Paused || old.Order >= l.Stale {
		t.Errorf("paused %v; entry %d is not before %d", l.Paused, old.Order, l.Stale)
	}
}

func TestAnAnswerToATestVerifiesUntilTheAddressChanges(t *testing.T) {
	l := ledger{T: t}
	l.add("system", &Acknowledged{Ref: l.write("op-1", Written{Kind: First, Audience: Named}).Ref, Contact: "desk", Channel: "email"})
	if len(l.VerifiedAt()) > 0 {
		t.Fatal("verified without a test")
	}
	l.add("system", &Acknowledged{Ref: l.write("op-1", Written{Kind: Test, Audience: Named}).Ref, Contact: "desk", Channel: "email", Address: "a"})
	if l.VerifiedAt()["desk"].IsZero() {
		t.Fatal("not verified")
	}
	if l.add("system", &Unverified{Addresses: map[string][]string{"desk": {"a"}}}); len(l.VerifiedAt()) > 0 {
		t.Error("still verified")
	}
}
