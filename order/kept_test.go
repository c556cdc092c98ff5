package order

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"andon/correction"
)

func ok(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fork returns a chain that continues from a state of another one, like a control plane that
// was restored from a backup.
func fork(t *testing.T, from State) *chain { return &chain{t: t, state: from} }

// descends returns the control plane's Descent for a follower with state h.
func descends(h, s *State, yes bool) Descent {
	return Descent{Held: h.Position(), State: s.Position(), Descends: yes}
}

func (f *Follower) enforced() []string { return ids(f.InForce()) }

func TestALiftThatWasMissedApplies(t *testing.T) {
	c := chain{t: t}
	f := reopen(t, t.TempDir())
	c.put("c-1", "c-2")
	ok(t, f.Resync(sign(t, c.state, control)))
	held := *f.State()
	c.next(Order{Drop: []string{"c-1"}}) // while the gateway is offline
	ok(t, f.ResyncAfter(sign(t, c.state, control), descends(&held, &c.state, true)))
	if got := f.enforced(); !slices.Equal(got, []string{"c-2"}) || len(f.Kept()) > 0 {
		t.Error(got, f.Kept())
	}
}

func TestForgottenCorrectionsStayInForce(t *testing.T) {
	dir := t.TempDir()
	c := chain{t: t}
	f := reopen(t, dir)
	c.put("c-1", "c-2")
	backup := c.state
	c.put("c-3")
	ok(t, f.Resync(sign(t, c.state, control)))
	ok(t, f.Persist())
	held := *f.State()

	// The restored control plane lifts a correction that it knows, uses an id a second time,
	// and goes beyond the gateway's revision.
	b := fork(t, backup)
	b.next(Order{Drop: []string{"c-2"}})
	other := stop("c-3")
	other.Scope = correction.Scope{Orgs: []string{"acme"}}
	b.next(Order{Put: []correction.Correction{other}})
	b.put("c-4")
	d := descends(&held, &b.state, false)
	lifted := stop("c-2")
	d.Ended = []correction.Correction{lifted}
	if err := f.Resync(sign(t, backup, control)); !errors.Is(err, ErrRollback) {
		t.Error("an older state was taken:", err)
	}
	ok(t, f.ResyncAfter(sign(t, b.state, control), d))
	want := []string{"c-1", "c-3", "c-3-r2", "c-4"}
	if got := f.enforced(); !slices.Equal(got, want) {
		t.Fatalf("in force are %v, not %v", got, want)
	}
	ok(t, f.Persist())
	f = reopen(t, dir)
	if got := f.enforced(); !slices.Equal(got, want) || f.Damage() != nil {
		t.Fatalf("after a restart %v are in force: %v", got, f.Damage())
	}
	if s, err := f.Kept()[0].Held.Open(f.Keys()); err != nil || s.Position() != held.Position() {
		t.Error("it cannot be proved:", s.Revision, err)
	}
	b.put("c-5") // new orders continue to apply
	if step, err := f.Offer(b.sent[len(b.sent)-1]); step != Applied || err != nil {
		t.Fatal(step, err)
	}
	if got := f.enforced(); !slices.Equal(got, append(want, "c-5")) {
		t.Error(got)
	}
	b.next(Order{Put: []correction.Correction{stop("c-3-r2")}, Adopted: []string{held.Position().Name()}})
	if step, err := f.Offer(b.sent[len(b.sent)-1]); step != Applied || err != nil {
		t.Fatal(step, err)
	}
	ok(t, f.Persist())
	if left, _ := os.ReadDir(f.path(keptDir)); len(f.Kept()) > 0 || len(left) > 0 {
		t.Error("what was taken over is kept twice:", f.Kept(), left)
	}
	b.next(Order{Drop: []string{"c-3-r2"}})
	f.Offer(b.sent[len(b.sent)-1])
	if got := f.enforced(); slices.Contains(got, "c-3-r2") {
		t.Error("it cannot be lifted:", got)
	}
}

func TestForgottenKeysAndLists(t *testing.T) {
	key := func(id string) Key { return Key{ID: id, Hash: "hash of " + id} }
	block := stop("c-1")
	block.Scope = correction.Scope{Lists: []string{"banned"}}
	held := State{Revision: 9, Head: Hash{9}, Corrections: []*correction.Correction{&block}, Lists: []ListRef{listed("banned", 2)}, Keys: []Key{key("k-1"), key("k-3")}}
	now := State{Revision: 12, Head: Hash{12}, Corrections: []*correction.Correction{&block}, Lists: []ListRef{listed("banned", 1)}, Keys: []Key{key("k-1"), key("k-2"), key("k-9")}}
	k := Forgotten(&held, &now, Since{IsNew: func(k *Key) bool { return k.ID == "k-9" }, Revoked: func(*Key) bool { return false },
		List: func(l ListRef) string { return Suffixed(l.Name, 9, maxListName) }})
	s := now.With([]*Kept{&k})
	if got := ids(s); !slices.Equal(got, []string{"c-1", "c-1-r9"}) || s.Corrections[1].Scope.Lists[0] != "banned-r9" {
		t.Errorf("%v names %v", got, s.Corrections[1].Scope.Lists)
	}
	if len(s.Lists) != 2 || s.Lists[1] != func() ListRef { l := listed("banned", 2); l.Name = "banned-r9"; return l }() {
		t.Error(s.Lists)
	}
	var keys []string
	for _, k := range s.Keys {
		keys = append(keys, k.ID)
	}
	if !slices.Equal(keys, []string{"k-1", "k-9", "k-3"}) { // k-2 was revoked, k-3 is newer than the backup
		t.Error(keys)
	}
}

// A correction is dropped only if another one refuses as much.
func TestCovers(t *testing.T) {
	base := func(change func(*correction.Correction)) *correction.Correction {
		c := stop("c-1")
		c.ExpiresAt = time.Unix(1000, 0)
		c.Links, c.Acknowledged = []string{"org=a"}, []string{"b"}
		if change != nil {
			change(&c)
		}
		return &c
	}
	for name, x := range map[string]struct {
		other *correction.Correction
		want  bool
	}{
		"the same":             {base(nil), true},
		"another reason":       {base(func(c *correction.Correction) { c.Reason = "x" }), true},
		"ends later":           {base(func(c *correction.Correction) { c.ExpiresAt = time.Time{} }), true},
		"ends earlier":         {base(func(c *correction.Correction) { c.ExpiresAt = time.Unix(999, 0) }), false},
		"fewer links":          {base(func(c *correction.Correction) { c.Links = nil }), false},
		"more links":           {base(func(c *correction.Correction) { c.Links = []string{"org=a", "org=c"} }), true},
		"more acknowledged":    {base(func(c *correction.Correction) { c.Acknowledged = []string{"b", "d"} }), false},
		"nobody acknowledged":  {base(func(c *correction.Correction) { c.Acknowledged = nil }), true},
		"a lower level":        {base(func(c *correction.Correction) { c.Params.Level = "L1" }), false},
		"somebody is excepted": {base(func(c *correction.Correction) { c.Except = &correction.Scope{Orgs: []string{"a"}} }), false},
	} {
		if got := covers(x.other, base(nil)); got != x.want {
			t.Errorf("%s: covers it: %v", name, got)
		}
	}
}

func TestACorrectionDoesNotCoverALaterStageWithACap(t *testing.T) {
	closed, open, capped := stop("c-1"), stop("c-1"), stop("c-1")
	all := correction.Scope{All: true}
	open.Returned = []correction.Clause{{Stage: "s1", Scope: all}}
	capped.Returned = []correction.Clause{open.Returned[0], {Stage: "s2", Scope: all, Cap: &correction.Cap{Metric: "concurrent", Limit: 1}}}
	if covers(&open, &capped) {
		t.Error("a restored backup takes the cap away")
	}
	if !covers(&closed, &capped) {
		t.Error("a correction without stages refuses all that a cap refuses")
	}
}

func TestACorrectionCoversItselfWithFewerUsers(t *testing.T) {
	all, fewer := stop("c-1"), stop("c-1")
	all.Scope.Users, all.Needs, fewer.Scope.Users = []string{"ann", "~0000000000000001"}, []string{correction.NeedsPseudonyms}, []string{"ann"}
	if !covers(&all, &fewer) || covers(&fewer, &all) {
		t.Error("only the one with more users covers the other")
	}
	other := fewer
	other.Reason = "another"
	if covers(&all, &other) {
		t.Error("the id was used twice")
	}
	all.Kind, fewer.Kind = correction.Access, correction.Access
	if all.Params.Mode, fewer.Params.Mode = "allow_only", "allow_only"; covers(&all, &fewer) {
		t.Error("it allows more users")
	}
}

func TestErasuresAreKeptAndCompared(t *testing.T) {
	file := t.TempDir() + "/erasures"
	keys := []PublicKey{control.Public()}
	one := sign(t, Erasure{Type: "personal.erased", Body: []byte(`{"commitments":["00"]}`)}, control)
	two := sign(t, Erasure{Type: "personal.erased", Body: []byte(`{"commitments":["01"]}`)}, control)
	forged := sign(t, Erasure{Type: "personal.erased", Body: []byte(`{"commitments":["02"]}`)}, stranger)
	a, _, err := OpenErasures(file, keys)
	ok(t, err)
	if fresh, err := a.Add(keys, one, forged, one); len(fresh) != 1 || !errors.Is(err, ErrSignature) {
		t.Error(fresh, err)
	}
	f, err := os.OpenFile(file, os.O_APPEND|os.O_WRONLY, 0)
	ok(t, err)
	f.WriteString(`{"payloadType":"torn`) // by a crash
	f.Close()
	b, others, err := OpenErasures(file, keys)
	if err != nil || others != 1 || b.Digest() != a.Digest() {
		t.Error("read back:", others, err)
	}
	_, err = b.Add(keys, two)
	ok(t, err)
	if b, others, err = OpenErasures(file, keys); err != nil || others != 1 || len(b.All()) != 2 {
		t.Error("after a torn line:", len(b.All()), others, err)
	}
	if missing := b.Signed(a.Signed(nil)); len(missing) != 1 || b.Digest() == a.Digest() {
		t.Error("one side lacks", len(missing))
	}
}

func TestKept_LostLiftIsHandedIn(t *testing.T) {
	c := chain{t: t}
	f := reopen(t, t.TempDir())
	c.put("c-1")
	replica := fork(t, c.state)
	c.next(Order{Drop: []string{"c-1"}})
	ok(t, f.Resync(sign(t, c.state, control)))
	held := *f.State()
	replica.put("c-2")
	replica.put("c-3")
	ok(t, f.ResyncAfter(sign(t, replica.state, control), descends(&held, &replica.state, false)))
	if got := f.enforced(); !slices.Equal(got, []string{"c-1", "c-2", "c-3"}) || len(f.Kept()) != 1 || f.Kept()[0].Position != held.Position() {
		t.Error(got, f.Kept())
	}
}
