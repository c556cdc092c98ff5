package follow

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/lib/bus"
	"andon/order"
)

// takeHandedIn describes what the agent has sent to a restored control plane since the last call.
func (r *rig) takeHandedIn() string {
	var parts []string
	for _, data := range r.bus.takeMessages(order.SubjectForgotten) {
		switch q := decode[order.ForgottenRequest](data); {
		case q.Held != nil:
			parts = append(parts, fmt.Sprint("revision ", must(q.Held.Open(r.a.Trust().Control)).Revision))
		case q.List != nil:
			parts = append(parts, fmt.Sprintf("%d bytes of a list", len(q.List.Data)))
		default:
			parts = append(parts, fmt.Sprintf("%d erasures", len(q.Erased.Signed)))
		}
	}
	return strings.Join(parts, ", ")
}

func TestHandIn(t *testing.T) {
	t.Parallel()
	const taken, failed = `{"taken":true}`, `{"error":"not now"}`
	askFor := func(digest byte) string { return `{"lists":["` + order.Hash{digest}.String() + `"]}` }
	const stored, empty, missing, unreadable = 1, 2, 3, 4
	for name, c := range map[string]struct {
		answers       []string
		sent, warning string
	}{
		"accepted":                {[]string{taken}, "revision 1", ""},
		"refused":                 {[]string{failed}, "revision 1", "not now"},
		"a malformed answer":      {[]string{"junk"}, "revision 1", "invalid character"},
		"with a list":             {[]string{askFor(stored), "{}", taken}, "revision 1, 7 bytes of a list, revision 1", ""},
		"with an empty list":      {[]string{askFor(empty), "{}", taken}, "revision 1, 0 bytes of a list, revision 1", ""},
		"with a missing list":     {[]string{askFor(missing), "{}", taken}, "revision 1, 0 bytes of a list, revision 1", ""},
		"with an unreadable list": {[]string{askFor(unreadable)}, "revision 1", "is a directory"},
		"the list is refused":     {[]string{askFor(stored), failed}, "revision 1, 7 bytes of a list", "cannot send caller list"},
		"refused after the list":  {[]string{askFor(stored), "{}", failed}, "revision 1, 7 bytes of a list, revision 1", "not now"},
		"the list is asked anew":  {[]string{askFor(stored)}, "revision 1, 7 bytes of a list, revision 1", "already sent"},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			r.restore(2)
			r.sync()
			r.log.takeLines()
			r.writeFile("lists/"+order.Hash{stored}.String(), []byte("content"))
			r.writeFile("lists/"+order.Hash{empty}.String(), nil)
			r.blockFile("lists/" + order.Hash{unreadable}.String())
			r.bus.answerInTurn(order.SubjectForgotten, c.answers...)

			refused := r.a.handIn(t.Context(), r.bus, false)
			expectEqual(t, "refused", refused, c.warning != "")
			expectEqual(t, "asks for the state", r.takeRequests() == "state", !refused)
			expectEqual(t, "sent", r.takeHandedIn(), c.sent)
			r.expectWarnings(c.warning)
		})
	}
}

func TestHandIn_SendsOnlyWhatWasLostAndCanBeProved(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		restored      int // the control plane's revision; -1: it has lost nothing
		damaged       bool
		sent, warning string
	}{
		"nothing is lost":                {-1, false, "", ""},
		"the control plane is behind":    {0, false, "revision 1", ""},
		"it is behind, and the disk bad": {0, true, "", "cannot prove"},
		"it is ahead, and the disk bad":  {2, true, "", ""},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			if c.damaged {
				r.writeFile("state.json", []byte("junk"))
			}
			if c.restored >= 0 {
				r.restore(c.restored)
			}
			r.fetch()
			r.log.takeLines()
			r.a.handIn(t.Context(), r.bus, true) // An earlier refusal is not logged again.
			expectEqual(t, "sent", r.takeHandedIn(), c.sent)
			r.expectWarnings(c.warning)
		})
	}
}

func signErasure(n int, key order.Signer) jsontext.Value {
	return must(order.Sign(order.Erasure{Type: "personal.erased", Body: fmt.Append(nil, n)}, key))
}

// describeErasures returns the answer of a control plane that has these erasures.
func describeErasures(signed ...jsontext.Value) string {
	set, _, _ := order.OpenErasures("", nil)
	must(set.Add([]order.PublicKey{controlKey.Public(), strangerKey.Public()}, signed...))
	return string(must(json.Marshal(order.ForgottenAnswer{Erased: &order.ErasedSet{Digest: set.Digest(), Signed: signed}})))
}

func TestCompareErasures(t *testing.T) {
	t.Parallel()
	own := signErasure(1, controlKey)
	other := signErasure(2, controlKey)
	same := describeErasures(own)
	none := describeErasures()
	const once, twice = "0 erasures", "0 erasures, 1 erasures"
	for name, c := range map[string]struct {
		answers   []string
		sent, err string
		stored    int
		rests     bool
	}{
		"both have the same":         {[]string{same}, once, "", 1, false},
		"an older control plane":     {[]string{"{}"}, once, "", 1, false},
		"a refusal":                  {[]string{`{"error":"not now",` + none[1:]}, once, "not now", 1, false},
		"the gateway lacks one":      {[]string{describeErasures(own, other)}, once, "", 2, false},
		"the control plane lacks it": {[]string{none, same}, twice, "", 1, false},
		"it does not take it":        {[]string{none}, twice, "", 1, true},
		"it does not say":            {[]string{none, "{}"}, twice, "", 1, true},
		"it fails to store it":       {[]string{none, `{"error":"not now",` + same[1:]}, twice, "not now", 1, true},
		"a forged erasure":           {[]string{describeErasures(signErasure(2, strangerKey))}, once, "not trusted", 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(t *testing.T, r *rig) {
				r.writeFile(erasuresFile, own)
				r.bus.answerInTurn(order.SubjectForgotten, c.answers...)
				var state erasureSync
				r.expectError(r.a.compareErasures(t.Context(), r.bus, &state), c.err)
				expectEqual(t, "sent", r.takeHandedIn(), c.sent)
				expectEqual(t, "stored", len(state.set.All()), c.stored)
				expectEqual(t, "rests", state.restUntil.After(time.Now()), c.rests)
				r.expectWarnings()
			})
		})
	}
}

func TestCompareErasures_WithADamagedFile(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		var state erasureSync
		r.blockFile(erasuresFile)
		r.expectError(r.a.compareErasures(t.Context(), r.bus, &state), "cannot read")

		r.removeFile(erasuresFile)
		r.writeFile(erasuresFile, []byte("junk\n"))
		for range 2 {
			r.expectError(r.a.compareErasures(t.Context(), r.bus, &state), bus.ErrNoResponders.Error())
		}
		r.expectWarnings("cannot read some records")
	})
}

func TestHandOver_Schedule(t *testing.T) {
	t.Parallel()
	count := func(r *rig) int { return len(r.bus.takeMessages(order.SubjectForgotten)) }
	withSyncedRig(t, "a failure is repeated, and logged once", func(t *testing.T, r *rig) {
		go r.a.handOver(t.Context(), r.bus)
		r.sleep(3 * erasuresEvery)
		expectEqual(t, "requests", count(r), 3)
		r.expectWarnings("cannot sync the records")
	})
	withSyncedRig(t, "only a request ends a rest, and erasures go first", func(t *testing.T, r *rig) {
		r.restore(2)
		r.sync()
		r.log.takeLines()
		r.bus.answerInTurn(order.SubjectForgotten, `{"taken":true,"erased":{}}`)
		go r.a.handOver(t.Context(), r.bus)
		r.sleep(3 * erasuresEvery)
		expectEqual(t, "sent", r.takeHandedIn(), "0 erasures")
		r.a.ask(r.a.handing)
		synctest.Wait()
		expectEqual(t, "sent", r.takeHandedIn(), "0 erasures, revision 1")
		r.expectWarnings()
	})
}
