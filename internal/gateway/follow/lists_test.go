package follow

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"strings"
	"testing"

	"andon/correction"
	named "andon/internal/lib/list"
	"andon/order"
)

// testList is one version of the caller list "banned".
type testList struct {
	ref      order.ListRef
	set      *named.Set
	manifest named.Manifest
	content  []byte
}

func newTestList(dimension, entries string) testList {
	set, _, err := named.Load(dimension, strings.NewReader(entries), named.Options{})
	if err != nil {
		panic(err)
	}
	var content bytes.Buffer
	must(set.WriteTo(&content))
	ref := order.ListRef{
		Name:      "banned",
		Dimension: dimension,
		Digest:    order.Hash(set.Manifest().Digest()),
		Entries:   int64(set.Len()),
		Bytes:     int64(content.Len()),
	}
	return testList{ref, set, set.Manifest(), content.Bytes()}
}

func (l testList) path() string { return "lists/" + l.ref.Digest.String() }

// answer answers a request for the manifest or for a whole chunk.
func (l testList) answer(data []byte) ([]byte, error) {
	part := l.manifest.Encode()
	if n := decode[order.ListRequest](data).Chunk; n > 0 {
		part = l.content[l.manifest[:n-1].Size():l.manifest[:n].Size()]
	}
	return append([]byte{byte(order.ListPart)}, part...), nil
}

func (r *rig) deliverList(ref order.ListRef) {
	r.deliver(r.issue(order.Order{PutLists: []order.ListRef{ref}}))
}

func (r *rig) reportList() order.ListHeld { return r.a.ListsHeld(r.gateway.InForce().Lists)["banned"] }

func TestLists_AreFetchedAndReplaced(t *testing.T) {
	t.Parallel()
	first := newTestList("users", "u1")
	second := newTestList("users", "u1\nu2")
	withSyncedRig(t, "the old version stays until the new one is complete", func(t *testing.T, r *rig) {
		go r.a.fetchLists(t.Context(), r.bus)
		r.bus.answers[order.SubjectList] = first.answer
		r.deliverList(first.ref)
		r.sleep(listPause / 2)
		expectEqual(t, "the first version", r.reportList(), order.ListHeld{Digest: first.ref.Digest})
		r.takeRequests()

		r.bus.broken[order.SubjectList] = true
		r.bus.answers[order.SubjectList] = second.answer
		r.deliverList(second.ref)
		r.sleep(listPause / 2)
		want := order.ListHeld{Digest: first.ref.Digest, Loading: second.ref.Digest, Error: errScripted.Error()}
		expectEqual(t, "without an answer", r.reportList(), want)
		expectEqual(t, "requests", r.takeRequests(), "heartbeat")

		r.bus.repair(order.SubjectList)
		r.sleep(listPause)
		expectEqual(t, "the second version", r.reportList(), order.ListHeld{Digest: second.ref.Digest})
		expectEqual(t, "files", r.listFiles("lists"), []string{second.ref.Digest.String()})
		r.expectWarnings()
	})
}

func TestLists_ThatCannotBeFetched(t *testing.T) {
	t.Parallel()
	l := newTestList("users", "u1")
	for name, c := range map[string]struct {
		prepare func(*rig, *order.ListRef)
		want    string
		warns   bool
	}{
		"replaced":          {func(r *rig, _ *order.ListRef) { r.bus.answerInTurn(order.SubjectList, "u") }, errListGone.Error(), true},
		"lost":              {func(r *rig, _ *order.ListRef) { r.bus.answerInTurn(order.SubjectList, "l") }, errListLost.Error(), true},
		"an unknown answer": {func(r *rig, _ *order.ListRef) { r.bus.answerInTurn(order.SubjectList, "x") }, "does not understand", false},
		"an empty answer":   {func(r *rig, _ *order.ListRef) { r.bus.answerInTurn(order.SubjectList, "") }, "does not understand", false},
		"another digest":    {func(_ *rig, ref *order.ListRef) { ref.Digest[0]++ }, "checksum", true},
		"another size":      {func(_ *rig, ref *order.ListRef) { ref.Bytes++ }, "according to its manifest", true},
		"another count":     {func(_ *rig, ref *order.ListRef) { ref.Entries++ }, "expects 2 users", true},
		"another dimension": {func(_ *rig, ref *order.ListRef) { ref.Dimension = "orgs" }, "expects 1 orgs", true},
		"other content": {func(r *rig, _ *order.ListRef) {
			damaged := l
			damaged.content = make([]byte, len(l.content))
			r.bus.answers[order.SubjectList] = damaged.answer
		}, "part 1 of", true},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			ref := l.ref
			r.bus.answers[order.SubjectList] = l.answer
			c.prepare(r, &ref)
			r.deliverList(ref)
			go r.a.fetchLists(t.Context(), r.bus)
			r.sleep(listPause / 2)
			r.bus.takeMessages(order.SubjectList)
			r.sleep(listPause)
			expectEqual(t, "it is requested again", len(r.bus.takeMessages(order.SubjectList)) > 0, true)

			held := r.reportList()
			r.expectError(errors.New(held.Error), c.want)
			expectEqual(t, "everyone counts as listed", held.Lost, name == "lost")
			expectEqual(t, "asks for the state", strings.Contains(r.takeRequests(), "state"), name == "replaced")
			expectEqual(t, "warned", len(r.log.takeWarnings()) > 0, c.warns)
		})
	}
}

func TestLists_WithAFailingDisk(t *testing.T) {
	t.Parallel()
	l := newTestList("users", "u1")
	withSyncedRig(t, "a file in the place of the folder", func(t *testing.T, r *rig) {
		r.removeFile("lists")
		r.writeFile("lists", nil)
		r.restart()
		r.expectWarnings("cannot create the folder for caller lists")

		r.deliverList(l.ref)
		r.bus.answers[order.SubjectList] = l.answer
		r.expectError(r.a.fetchList(t.Context(), r.bus, l.ref), "cannot write")
		r.a.tidyLists(t.Context())
		r.expectWarnings("cannot delete unused")
	})
	withSyncedRig(t, "a failed write", func(t *testing.T, r *rig) {
		r.deliverList(l.ref)
		r.bus.answers[order.SubjectList] = l.answer
		closed, w := io.Pipe()
		closed.Close()
		f := &fetcher{l: r.a.lists, b: r.bus, ref: l.ref}
		r.expectError(f.chunk(t.Context(), w, l.manifest, 1), io.ErrClosedPipe.Error())
	})
	withSyncedRig(t, "files stay until the order is stored", func(t *testing.T, r *rig) {
		r.writeFile(l.path(), l.content)
		r.blockFile("tail.log")
		r.deliver(r.issue(putStop("c-2")))
		r.a.tidyLists(t.Context())
		expectEqual(t, "files", len(r.listFiles("lists")), 1)
	})
}

func TestLists_AreCheckedWhenTheyAreRead(t *testing.T) {
	t.Parallel()
	l := newTestList("users", "u1")
	other := newTestList("users", "u2")
	withRig(t, func(t *testing.T, r *rig) {
		r.writeFile(l.path(), l.content)
		r.a.lists.open([]order.ListRef{l.ref, other.ref})
		r.expectWarnings("cannot read a stored caller list")
		missing := other.ref
		missing.Name = "missing"
		policy := r.a.lists.resolve([]order.ListRef{l.ref, missing}, nil).Policy()
		expectEqual(t, "lists", policy, correction.Lists{"banned": l.set, "missing": correction.Lost})

		r.writeFile(l.path(), other.content)
		_, err := r.a.lists.read(l.ref, nil)
		r.expectError(err, "does not match its digest")
		_, err = r.a.lists.read(l.ref, l.manifest)
		r.expectError(err, "does not match")

		_, err = io.ReadAll(&checked{r: bytes.NewReader(other.content), m: l.manifest, sum: sha256.New()})
		r.expectError(err, "chunk 0")
	})
}

func TestLists_Resolve(t *testing.T) {
	t.Parallel()
	ref := newTestList("users", "u1").ref
	hold := func(l testList) Lists { return Lists{"banned": {l.ref.Digest, &volume{set: l.set}}} }
	older := hold(newTestList("users", "u2"))
	lost := Lists{"banned": {}}
	for name, c := range map[string]struct {
		before *InForce
		want   Lists
	}{
		"missing at the start":         {nil, lost},
		"a new list":                   {&InForce{}, Lists{}},
		"an older version":             {&InForce{Lists: older}, older},
		"a lost version":               {&InForce{Lists: lost}, lost},
		"a version of other dimension": {&InForce{Lists: hold(newTestList("orgs", "acme"))}, Lists{}},
	} {
		expectEqual(t, name, newListStore("", nil).resolve([]order.ListRef{ref}, c.before), c.want)
	}
}

func TestLists_ReuseOnlyIntactChunks(t *testing.T) {
	t.Parallel()
	l := newTestList("users", "u1")
	withRig(t, func(t *testing.T, r *rig) {
		r.a.lists.wanted(nil, Lists{"banned": {l.ref.Digest, &volume{l.set, l.manifest}}})
		copyFirstChunk := func() bool {
			old := (&fetcher{l: r.a.lists, ref: l.ref}).former()
			defer old.close()
			return old.copy(io.Discard, l.manifest[0])
		}
		expectEqual(t, "from a missing file", copyFirstChunk(), false)
		r.writeFile(l.path(), make([]byte, len(l.content)))
		expectEqual(t, "from a damaged file", copyFirstChunk(), false)
		r.writeFile(l.path(), l.content)
		expectEqual(t, "from an intact file", copyFirstChunk(), true)
	})
}

func TestLists_ThatAreNoLongerWanted(t *testing.T) {
	t.Parallel()
	l := newTestList("users", "u1")
	withRig(t, func(t *testing.T, r *rig) {
		r.do(r.a.relist) // There is no policy yet.
		r.a.tidyLists(t.Context())
		r.sync()
		r.do(r.a.relist)
		expectEqual(t, "policies", len(r.gateway.enforced), 1)

		r.deliverList(newTestList("users", "u2").ref)
		r.expectError(r.a.fetchList(t.Context(), r.bus, l.ref), errListGone.Error())
		r.a.lists.note(l.ref.Digest, progress{percent: 1})
		expectEqual(t, "progress", len(r.a.lists.progress), 0)
		expectEqual(t, "taken", r.a.lists.take(l.ref.Digest, &volume{}), false)
	})
}
