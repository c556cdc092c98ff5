package order

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
)

func emergencyStop(t testing.TB) Emergency {
	t.Helper()
	e, err := NewEmergency("ops@acme", t0, time.Hour, stop(""), stop(""))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func TestEmergencyLife(t *testing.T) {
	dir := t.TempDir()
	c := chain{t: t}
	f := reopen(t, dir)
	e := emergencyStop(t)
	signed := sign(t, e, emergency)
	now := t0.Add(time.Minute)

	got, err := f.OfferEmergency(signed, now)
	if err != nil || got.ID != e.ID || len(got.Corrections) != 2 || got.Corrections[1].ID != e.ID+"-2" {
		t.Fatal(got, err)
	}
	if again, err := f.OfferEmergency(signed, now); !errors.Is(err, ErrDuplicate) || again.ID != e.ID {
		t.Fatal(again, err)
	}
	forged := e
	forged.By = "another"
	if _, err := f.OfferEmergency(sign(t, forged, emergency), now); !errors.Is(err, ErrForged) {
		t.Fatal(err)
	}
	// It stays after a restart long after its window, since it was accepted in time.
	f = reopen(t, dir)
	if len(f.Emergencies()) != 1 || string(f.Signed(e.ID)) != string(signed) {
		t.Fatal("lost over a restart")
	}
	// It stays after a resync to a state without it.
	c.put("c-1")
	if err := f.Resync(sign(t, c.state, control)); err != nil {
		t.Fatal(err)
	}
	persist(t, f)
	if len(f.Emergencies()) != 1 || len(reopen(t, dir).Emergencies()) != 1 {
		t.Fatal("lost over a resync")
	}
	// After it is adopted, the state has its corrections.
	offer(t, f, c.next(Order{Put: e.Corrections, Adopted: []string{e.ID}}), Applied)
	if len(f.Emergencies()) != 0 || len(f.State().Corrections) != 3 {
		t.Fatal("not adopted")
	}
	if g := reopen(t, dir); len(g.Emergencies()) != 1 {
		t.Fatal("dropped from disk before the order that adopts it is durable")
	}
	persist(t, f)
	if _, err := os.Stat(f.emergencyPath(e.ID)); !os.IsNotExist(err) {
		t.Fatal("left on disk:", err)
	}
	// After it is lifted, a replay does not bring it back.
	offer(t, f, c.next(Order{Drop: []string{e.ID + "-1", e.ID + "-2"}}), Applied)
	if _, err := f.OfferEmergency(signed, now); !errors.Is(err, ErrAdopted) {
		t.Fatal(err)
	}
	// Nor does its file, for example after the folder was restored from a copy.
	persist(t, f)
	if err := os.WriteFile(f.emergencyPath(e.ID), signed, 0o600); err != nil {
		t.Fatal(err)
	}
	if f = reopen(t, dir); len(f.Emergencies()) != 0 {
		t.Fatal("back from disk")
	}
}

func TestEmergencyRefused(t *testing.T) {
	f := reopen(t, t.TempDir())
	e := emergencyStop(t)
	now := t0.Add(time.Minute)
	for name, tc := range map[string]struct {
		signed []byte
		now    time.Time
		want   error
	}{
		"expired":        {sign(t, e, emergency), e.NotAfter.Add(time.Nanosecond), ErrExpired},
		"by control key": {sign(t, e, control), now, ErrSignature},
		"by a stranger":  {sign(t, e, stranger), now, ErrSignature},
		"an order":       {sign(t, Order{Revision: 1}, emergency), now, ErrSignature},
		"shadow":         {sign(t, with(e, func(e *Emergency) { e.Corrections[0].Mode = correction.Shadow }), emergency), now, ErrMalformed},
	} {
		if got, err := f.OfferEmergency(tc.signed, tc.now); !errors.Is(err, tc.want) || got.ID != "" {
			t.Errorf("%s: %v %v", name, got, err)
		}
	}
	if len(f.Emergencies()) != 0 {
		t.Error("one was kept")
	}
	if _, err := f.OfferEmergency(sign(t, e, emergency), e.NotAfter); err != nil {
		t.Error("at the last moment:", err)
	}
}

func with(e Emergency, f func(*Emergency)) Emergency {
	e.Corrections = append([]correction.Correction(nil), e.Corrections...)
	f(&e)
	return e
}

func TestEmergencyValidate(t *testing.T) {
	e := emergencyStop(t)
	for name, bad := range map[string]Emergency{
		"id":         with(e, func(e *Emergency) { e.ID = "e-XYZ" }),
		"upper case": with(e, func(e *Emergency) { e.ID = strings.ToUpper(e.ID[:2]) + e.ID[2:] }),
		"path":       with(e, func(e *Emergency) { e.ID = "e-../../../../x" }),
		"by":         with(e, func(e *Emergency) { e.By = "" }),
		"no end":     with(e, func(e *Emergency) { e.NotAfter = time.Time{} }),
		"too long":   with(e, func(e *Emergency) { e.NotAfter = e.IssuedAt.Add(MaxEmergencyWindow + 1) }),
		"empty":      with(e, func(e *Emergency) { e.Corrections = nil }),
		"foreign id": with(e, func(e *Emergency) { e.Corrections[0].ID = "c-1" }),
		"order":      with(e, func(e *Emergency) { e.Corrections[0], e.Corrections[1] = e.Corrections[1], e.Corrections[0] }),
		"shadow":     with(e, func(e *Emergency) { e.Corrections[0].Mode = correction.Shadow }),
		"kind":       with(e, func(e *Emergency) { e.Corrections[0].Kind = "lift" }),
		"scope":      with(e, func(e *Emergency) { e.Corrections[0].Scope = correction.Scope{} }),
		"reason":     with(e, func(e *Emergency) { e.Corrections[0].Reason = "" }),
	} {
		if err := bad.Validate(); err == nil {
			t.Errorf("%s: allowed", name)
		}
	}
	if err := e.Validate(); err != nil {
		t.Error(err)
	}
}

func TestEmergencyObeyedWithAFullDisk(t *testing.T) {
	dir := t.TempDir()
	f := reopen(t, dir)
	if err := os.RemoveAll(filepath.Join(dir, emergencyDir)); err != nil { // writing there fails now
		t.Fatal(err)
	}
	e := emergencyStop(t)
	got, err := f.OfferEmergency(sign(t, e, emergency), t0)
	if !errors.Is(err, ErrNotKept) || got.ID != e.ID || len(f.Emergencies()) != 1 {
		t.Fatal(got, err)
	}
	if err := f.Persist(); err == nil {
		t.Fatal("persisted nowhere")
	}
	if err := os.Mkdir(filepath.Join(dir, emergencyDir), 0o700); err != nil {
		t.Fatal(err)
	}
	persist(t, f)
	if len(reopen(t, dir).Emergencies()) != 1 {
		t.Fatal("not kept")
	}
}

func TestBrokenEmergencyFile(t *testing.T) {
	dir := t.TempDir()
	f := reopen(t, dir)
	e := emergencyStop(t)
	if _, err := f.OfferEmergency(sign(t, e, emergency), t0); err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{"e-0000000000000000": []byte("{"), "e-1111111111111111": f.Signed(e.ID), e.ID + "x.tmp": nil} {
		if err := os.WriteFile(f.emergencyPath(name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f = reopen(t, dir)
	if len(f.Emergencies()) != 1 || f.Damage() == nil {
		t.Fatal(f.Emergencies(), f.Damage())
	}
}

func TestEmergency_L2StopLetsRunningCallsDrain(t *testing.T) {
	t.Parallel()
	const drain = 5 * time.Minute
	gentle := stop("")
	gentle.Params = correction.Params{Level: "L2", Drain: correction.Duration(drain)}
	e, err := NewEmergency("ops@acme", t0, time.Hour, gentle)
	if err != nil {
		t.Fatal(err)
	}
	policy, err := correction.Compile(e.Corrections)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		isRunning bool
		after     time.Duration
		allowed   bool
	}{
		"a new call":                      {false, time.Second, false},
		"a running call during the drain": {true, drain - time.Second, true},
		"a running call after the drain":  {true, drain, false},
	} {
		var verdict correction.Verdict
		request := correction.Request{Model: "sim-large", Live: c.isRunning}
		policy.Decide(&request, correction.At(t0.Add(c.after)), &verdict)
		if verdict.Allowed() != c.allowed {
			t.Errorf("%s: allowed is %v, want %v", name, verdict.Allowed(), c.allowed)
		}
	}
}

func TestEmergency_ValidateLimits(t *testing.T) {
	t.Parallel()
	setCount := func(e *Emergency, n int) {
		e.Corrections = slices.Repeat(e.Corrections[:1], n)
		for i := range e.Corrections {
			e.Corrections[i].ID = e.correctionID(i)
		}
	}
	const badID, badWindow = "16 hex digits", "not_after must be later"
	for name, c := range map[string]struct {
		change func(*Emergency)
		want   string
	}{
		"an ID without its prefix":   {func(e *Emergency) { e.ID = "0123456789abcdef" }, badID},
		"a short ID":                 {func(e *Emergency) { e.ID = "e-0123" }, badID},
		"an ID with more characters": {func(e *Emergency) { e.ID = "e-0123456789abcdefx" }, badID},
		"an ID in upper case":        {func(e *Emergency) { e.ID = "e-0123456789ABCDEF" }, badID},
		"the longest signer":         {func(e *Emergency) { e.By = strings.Repeat("a", 200) }, ""},
		"a longer signer":            {func(e *Emergency) { e.By = strings.Repeat("a", 201) }, "at most 200"},
		"the longest window":         {func(e *Emergency) { e.NotAfter = t0.Add(MaxEmergencyWindow) }, ""},
		"a longer window":            {func(e *Emergency) { e.NotAfter = t0.Add(MaxEmergencyWindow + 1) }, badWindow},
		"an empty window":            {func(e *Emergency) { e.NotAfter = t0 }, badWindow},
		"no time of issue": {func(e *Emergency) {
			e.IssuedAt = time.Time{}
			e.NotAfter = e.IssuedAt.Add(time.Hour)
		}, badWindow},
		"the most corrections": {func(e *Emergency) { setCount(e, maxEmergencyCorrections) }, ""},
		"more corrections":     {func(e *Emergency) { setCount(e, maxEmergencyCorrections+1) }, "must have 1 to"},
		"an instruction":       {func(e *Emergency) { e.Corrections[0].Params.Instruct = new(correction.Instruction) }, "cannot change the system prompt"},
		"the mode enforce":     {func(e *Emergency) { e.Corrections[0].Mode = correction.Enforce }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			expectError(t, new(with(emergencyStop(t), c.change)).Validate(), c.want)
		})
	}
}

func TestEmergency_Unadopted(t *testing.T) {
	t.Parallel()
	e := emergencyStop(t)
	for name, c := range map[string]struct {
		adopted []string
		wantID  string // "": it is adopted
	}{
		"nothing is adopted":                 {nil, e.ID},
		"adopted":                            {[]string{e.ID, e.ContentID()}, ""},
		"adopted by an earlier release":      {[]string{e.ID}, ""},
		"the same, before another entry":     {[]string{e.ID, "r2-0"}, ""},
		"another order with its ID is taken": {[]string{e.ID, e.ID + "-0"}, e.ContentID()},
	} {
		form, active := e.Unadopted(c.adopted)
		expectEqual(t, name, form.ID, c.wantID)
		expectEqual(t, name, active, c.wantID != "")
	}
}
