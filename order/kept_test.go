package order

import (
	"encoding/json/jsontext"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/lib/durable"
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
	all.Scope.Users, all.Needs, fewer.Scope.Users = []string{"ann", "~0000000000000001"}, []string{"user.pseudonym"}, []string{"ann"}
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

// restoration has two histories that part after revision 1. The gateway's ends at revision 2.
type restoration struct {
	lost, restored *chain
}

func newRestoration(t *testing.T) restoration {
	lost := &chain{t: t}
	lost.put("c-1")
	restored := fork(t, lost.state)
	lost.put("c-2")
	restored.put("c-3")
	restored.put("c-4")
	return restoration{lost, restored}
}

// openFollower returns a follower that has stored the lost history.
func (r restoration) openFollower(t *testing.T) *Follower {
	dir := t.TempDir()
	writeTail(t, dir, r.lost.sent...)
	return reopen(t, dir)
}

// resync gives the follower the restored history.
func (r restoration) resync(t *testing.T, f *Follower) {
	t.Helper()
	ok(t, f.ResyncAfter(sign(t, r.restored.state, control), descends(f.State(), &r.restored.state, false)))
}

func TestResyncAfter_ChecksTheDescent(t *testing.T) {
	t.Parallel()
	r := newRestoration(t)
	own, restored := &r.lost.state, &r.restored.state
	other := &State{Revision: 2, Head: Hash{2}}
	adopted := *restored
	adopted.Adopted = []string{own.Position().Name()}
	for name, c := range map[string]struct {
		state    *State
		by       Signer
		descent  Descent
		want     error
		enforced []string
	}{
		"another history":            {restored, control, descends(own, restored, false), nil, []string{"c-1", "c-2", "c-3", "c-4"}},
		"one that took it over":      {&adopted, control, descends(own, &adopted, false), nil, []string{"c-1", "c-3", "c-4"}},
		"the active state":           {own, control, descends(&State{}, own, false), nil, []string{"c-1", "c-2"}},
		"an untrusted state":         {restored, stranger, descends(own, restored, false), ErrSignature, []string{"c-1", "c-2"}},
		"a descent of another state": {restored, control, descends(own, other, true), ErrMismatch, []string{"c-1", "c-2"}},
		"a descent from elsewhere":   {restored, control, descends(other, restored, true), ErrMismatch, []string{"c-1", "c-2"}},
		"a conflicting revision":     {other, control, descends(own, other, false), ErrRollback, []string{"c-1", "c-2"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := r.openFollower(t)
			expectErrorIs(t, f.ResyncAfter(sign(t, *c.state, c.by), c.descent), c.want)
			expectEqual(t, "enforced", f.enforced(), c.enforced)
			expectEqual(t, "something is kept", len(f.Kept()) > 0, name == "another history")
		})
	}
}

func TestResyncAfter_KeepsNothingOfAnEmptyPolicy(t *testing.T) {
	t.Parallel()
	r := newRestoration(t)
	r.restored.next(Order{PutKeys: []Key{{ID: "k-1", Hash: "01"}}})
	f := reopen(t, t.TempDir())
	r.resync(t, f)
	expectEqual(t, "enforced", *f.InForce(), r.restored.state)
}

func TestResyncAfter_KeepsCorrectionsThatItCannotProve(t *testing.T) {
	t.Parallel()
	r := newRestoration(t)
	f := r.openFollower(t)
	ok(t, os.Remove(f.path(tailFile)))
	writeTail(t, f.dir, r.lost.sent[0])
	r.resync(t, f)
	persist(t, f)

	f = reopen(t, f.dir)
	ok(t, f.Damage())
	expectEqual(t, "enforced", f.enforced(), []string{"c-1", "c-2", "c-3", "c-4"})
	expectEqual(t, "proof", f.Kept()[0].Held, Held{})
}

func TestFollower_Held(t *testing.T) {
	t.Parallel()
	c := chain{t: t}
	first := c.put("c-1")
	state := sign(t, c.state, control)
	second := c.put("c-2")
	for name, row := range map[string]struct {
		damage func(t *testing.T, dir string)
		want   string
	}{
		"intact":                  {func(*testing.T, string) {}, ""},
		"only the copy is left":   {func(t *testing.T, dir string) { ok(t, os.Remove(filepath.Join(dir, stateFile))) }, ""},
		"the tail repeats orders": {func(t *testing.T, dir string) { writeTail(t, dir, first, second) }, ""},
		"an unreadable state":     {func(t *testing.T, dir string) { blockFile(t, dir, stateFile) }, "directory"},
		"a damaged state":         {func(t *testing.T, dir string) { writeFile(t, dir, stateFile, []byte("junk")) }, "cannot verify"},
		"an unreadable tail":      {func(t *testing.T, dir string) { blockFile(t, dir, tailFile) }, "directory"},
		"a forged order":          {func(t *testing.T, dir string) { writeTail(t, dir, c.by(stranger)) }, "not trusted"},
		"a gap":                   {func(t *testing.T, dir string) { writeTail(t, dir, sign(t, Order{Revision: 9}, control)) }, "are missing"},
		"an empty tail":           {func(t *testing.T, dir string) { writeFile(t, dir, tailFile, nil) }, "on disk has revision 1"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeFile(t, dir, stateFile, state)
			writeTail(t, dir, second)
			f := reopen(t, dir)
			row.damage(t, dir)
			_, err := f.Held()
			expectError(t, err, row.want)
		})
	}
}

func TestOpenFollower_ChecksWhatIsKept(t *testing.T) {
	t.Parallel()
	r := newRestoration(t)
	position := r.lost.state.Position()
	encode := func(orders ...jsontext.Value) []byte {
		data, err := canonical(Kept{Position: position, Held: Held{Orders: orders}})
		ok(t, err)
		return data
	}
	valid := encode(r.lost.sent[0], r.lost.sent[1])
	own := filepath.Join(keptDir, position.Name())
	for name, c := range map[string]struct {
		file   string
		data   []byte
		kept   int
		damage string
	}{
		"valid":                      {own, valid, 1, ""},
		"partly written":             {own + durable.Suffix, nil, 0, ""},
		"set aside":                  {own + brokenSuffix, nil, 0, ""},
		"an unknown field":           {own, []byte(`{"new":1}`), 0, "unknown"},
		"another name":               {own + "0", valid, 0, "contains a different policy"},
		"a proof of another policy":  {own, encode(r.lost.sent[0]), 0, "belongs to a different policy"},
		"a forged proof":             {own, encode(r.lost.by(stranger)), 0, "not trusted"},
		"a file in place of folders": {keptDir, nil, 0, "cannot read the policy folder"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeFile(t, dir, c.file, c.data)
			f := reopen(t, dir)
			expectEqual(t, "kept", len(f.Kept()), c.kept)
			expectEqual(t, "lost", f.Lost(), c.damage != "")
			expectError(t, f.Damage(), c.damage)
		})
	}
}

// The restored state must not reach the disk first, because a restart would then lift the lost corrections.
func TestPersist_StoresWhatIsKeptFirst(t *testing.T) {
	t.Parallel()
	r := newRestoration(t)
	f := r.openFollower(t)
	r.resync(t, f)

	writeFile(t, f.dir, keptDir, nil)
	expectError(t, f.Persist(), "mkdir")
	ok(t, os.Remove(f.path(keptDir)))
	blockFile(t, f.path(keptDir), r.lost.state.Position().Name())
	expectError(t, f.Persist(), "cannot write")
	expectEqual(t, "files", listFiles(t, f.dir), []string{emergencyDir, keptDir, tailFile})
}

func TestPersist_RemovesWhatWasTakenOver(t *testing.T) {
	t.Parallel()
	r := newRestoration(t)
	f := r.openFollower(t)
	r.resync(t, f)
	persist(t, f)
	writeFile(t, f.path(keptDir), "r1"+brokenSuffix, nil)
	offer(t, f, r.restored.next(Order{Adopted: []string{r.lost.state.Position().Name()}}), Applied)
	persist(t, f)
	expectEqual(t, "files", listFiles(t, f.path(keptDir)), []string{"r1" + brokenSuffix})

	blockFile(t, f.path(keptDir), "r1")
	expectError(t, f.Persist(), "cannot store")
}
