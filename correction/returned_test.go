package correction

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// seeded runs a property on the same inputs each time.
func seeded(property func(*rapid.T)) {
	runs := 2000
	if testing.Short() {
		runs = 200
	}
	for seed := range runs {
		rapid.Custom(func(t *rapid.T) bool { property(t); return true }).Example(seed)
	}
}

func genClause(t *rapid.T, stage string) Clause {
	cl := Clause{Stage: stage, Scope: genScope(t, "clause", false, false), Seed: rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "seed"),
		Share: rapid.SampledFrom([]float64{0, 0.1, 0.5, 0.9, 1}).Draw(t, "share"), By: rapid.SampledFrom([]string{"", ByUser, ByKey, ByOrg}).Draw(t, "by")}
	if cl.check() != nil || rapid.Bool().Draw(t, "for all") {
		cl.Scope = Scope{All: true}
	}
	return cl
}

// genReturned returns corrections with up to two clauses each.
func genReturned(t *rapid.T) []Correction {
	cs := append(genCorrections(t, 4), genCorrection(t, "z"))
	for i := range cs {
		for n := range rapid.IntRange(0, 2).Draw(t, "clauses") {
			if cs[i].Level() < 5 {
				cs[i].Returned = append(cs[i].Returned, genClause(t, strconv.Itoa(n)))
			}
		}
	}
	return cs
}

// neverRestrictsMore checks that a change to the clauses of a correction takes nothing from any request.
func neverRestrictsMore(t *testing.T, change func(*rapid.T, *Correction)) {
	gave := 0
	seeded(func(rt *rapid.T) {
		cs, lists := genReturned(rt), genLists(rt)
		changed := slices.Clone(cs)
		for i := range changed {
			if c := &changed[i]; c.Level() < 5 {
				c.Returned = slices.Clone(c.Returned)
				change(rt, c)
			}
		}
		before, after := mustCompile(rt, cs, lists), mustCompile(rt, changed, lists)
		var v, w Verdict
		for range 8 {
			r, now := genRequest(rt), genSpan(rt)
			was, is := judged(before, &r, now, &v), judged(after, &r, now, &w)
			if more := looser(is, was); more != "" || w.NoneNew && !v.NoneNew {
				t.Fatalf("it restricts %+v more (%s)\nbefore %+v\nafter %+v", r, more, cs, changed)
			}
			if looser(was, is) != "" {
				gave++
			}
		}
	})
	if gave == 0 {
		t.Error("no request was given back; the generators do not meet")
	}
}

func TestAnotherClauseNeverRestrictsMore(t *testing.T) {
	neverRestrictsMore(t, func(t *rapid.T, c *Correction) { c.Returned = append(c.Returned, genClause(t, "new")) })
}

func TestALargerShareTakesFromNobody(t *testing.T) {
	neverRestrictsMore(t, func(t *rapid.T, c *Correction) {
		for i := range c.Returned {
			if cl := &c.Returned[i]; cl.Share > 0 {
				cl.Share = min(1, cl.Share+rapid.SampledFrom([]float64{0.01, 0.4, 0.8}).Draw(t, "more"))
			}
		}
	})
}

// What is given back is decided as if the correction were lifted, and all else as if it had no clauses.
func TestAClauseLiftsOrDoesNothing(t *testing.T) {
	seeded(func(rt *rapid.T) {
		cs, lists := genReturned(rt), genLists(rt)
		r, now := genRequest(rt), genSpan(rt)
		var v, w Verdict
		got := judged(mustCompile(rt, cs, lists), &r, now, &v)
		var plain []Correction
		for i := range cs {
			if !slices.ContainsFunc(v.Returned, func(g Return) bool { return g.Rule.Correction.ID == cs[i].ID }) {
				plain = append(plain, *cs[i].Keeping(func(*Clause) bool { return false }))
			}
		}
		if want := judged(mustCompile(rt, plain, lists), &r, now, &w); looser(want, got)+looser(got, want) != "" || len(w.Returned) > 0 {
			t.Fatalf("%+v gets %+v, not %+v, under %+v", r, got, want, cs)
		}
	})
}

func stopWith(id string, clauses ...Clause) Correction {
	return Correction{ID: id, Kind: Stop, Params: Params{Level: "L3"}, Scope: Scope{All: true}, Reason: "r", Returned: clauses}
}

func part(stage string, share float64, by string) Clause {
	return Clause{Stage: stage, Scope: Scope{All: true}, Share: share, Seed: "seed", By: by}
}

func verdictOn(p *Policy, r Request) *Verdict {
	v := new(Verdict)
	p.Decide(&r, At(at), v)
	return v
}

func TestWhoIsDrawn(t *testing.T) {
	const callers = 4000
	user := func(n string) Request { return Request{Org: "acme", Key: "k", Users: []string{"u" + n}} }
	for _, c := range []struct {
		name, by string
		caller   func(n string) Request
		drawn    bool // else all have the same fate
	}{
		{"users", ByUser, user, true},
		{"the same name in other orgs", ByUser, func(n string) Request { return Request{Org: n, Users: []string{"1"}} }, true},
		{"keys without users", ByUser, func(n string) Request { return Request{Org: "acme", Key: n} }, true},
		{"users that the caller picks", ByUser, func(n string) Request { r := user(n); r.ClaimedUsers = 1; return r }, false},
		{"a picked user beside the verified one", ByUser, func(n string) Request { return Request{Users: []string{"u", n}, ClaimedUsers: 1} }, false},
		{"users of one key", ByKey, user, false},
		{"keys of one org", ByOrg, func(n string) Request { return Request{Org: "acme", Key: n} }, false},
		{"orgs", ByOrg, func(n string) Request { return Request{Org: n, Key: "k"} }, true},
	} {
		p, inside := compile(t, stopWith("c-1", part("1", 0.25, c.by))), 0
		for n := range callers {
			if verdictOn(p, c.caller(strconv.Itoa(n))).Allowed() {
				inside++
			}
		}
		if c.drawn && math.Abs(float64(inside)/callers-0.25) > 0.03 || !c.drawn && inside%callers != 0 {
			t.Errorf("%s: %d of %d are inside", c.name, inside, callers)
		}
	}
	unknown := Request{Users: []string{"picked"}, ClaimedUsers: 1}
	if verdictOn(compile(t, stopWith("c-1", part("1", 0.999999, ""))), unknown).Allowed() || !verdictOn(compile(t, stopWith("c-1", part("1", 1, ""))), unknown).Allowed() {
		t.Error("an unknown caller does not come last")
	}
}

// The draw is part of the protocol: gateways of all releases must agree on it, for every correction.
func TestTheDrawStaysTheSame(t *testing.T) {
	drawn := func(c Correction) (inside string) {
		for n := range 24 {
			if verdictOn(compile(t, c), Request{Org: "acme", Users: []string{strconv.Itoa(n)}}).Allowed() {
				inside += " " + strconv.Itoa(n)
			}
		}
		return inside
	}
	const want = " 1 3 6 9 15 19 23"
	other := part("1", 0.3, "")
	other.Seed = "another"
	if a, b := drawn(stopWith("c-1", part("1", 0.3, ""))), drawn(stopWith("c-2", part("2", 0.3, ByUser))); a != want || b != want || drawn(stopWith("c-1", other)) == want {
		t.Errorf("inside are %q and %q", a, b)
	}
}

func TestTheOldestClauseCountsAndTheNewestCaps(t *testing.T) {
	of := func(stage string, limit int64, orgs ...string) Clause {
		cl := Clause{Stage: stage, Scope: Scope{Orgs: orgs}}
		if limit > 0 {
			cl.Cap = &Cap{Metric: "requests", Limit: limit, Window: Duration(time.Minute)}
		}
		return cl
	}
	clauses := []Clause{of("1", 10, "acme", "andon-test"), of("2", 20, "acme", "globex"), of("3", 0, "initech"), of("4", 40, "initech"), of("5", 0, "andon-test")}
	p := compile(t, stopWith("c-1", clauses...), stopWith("c-2", clauses...))
	for org, want := range map[string]string{"acme": "1 1, cap of 2: 20", "globex": "2 2, cap of 2: 20", "initech": "4 4, cap of 4: 40", "andon-test": "1 1", "other": ""} {
		v := verdictOn(p, Request{Org: org})
		var stages []string
		for _, r := range v.Returned {
			stages = append(stages, r.Clause.Stage)
		}
		got := strings.Join(stages, " ")
		for _, r := range v.Limits {
			got += fmt.Sprintf(", %s: %d", r.Counter(), *r.Correction.Params.Limit)
		}
		if got != want || v.Allowed() != (want != "") {
			t.Errorf("%s: %q, not %q", org, got, want)
		}
	}
	if v := verdictOn(p, Request{Org: "acme", Live: true}); len(v.Limits) > 0 || !v.Allowed() {
		t.Errorf("a running call: %+v", v)
	}
	if beyond := (Verdict{Refused: verdictOn(p, Request{Org: "acme"}).Limits}); beyond.Fallback("own") != "own" {
		t.Error("a call beyond the cap of a stop does not get the model's fallback")
	}
}

func TestClausesAreChecked(t *testing.T) {
	for field, change := range map[string]func(*Clause){
		"stage": func(cl *Clause) { cl.Stage = "1" }, "share": func(cl *Clause) { cl.Share = math.NaN() }, "seed": func(cl *Clause) { cl.Seed = "" },
		"by": func(cl *Clause) { cl.By = "ip" }, "scope": func(cl *Clause) { cl.Scope = Scope{} }, "scope.lists": func(cl *Clause) { cl.Scope = Scope{Lists: []string{"l"}} },
		"cap.limit": func(cl *Clause) { cl.Cap = &Cap{Metric: "concurrent"} }, "watch[0]": func(cl *Clause) { cl.Watch = []string{""} },
		"unwatched": func(cl *Clause) { cl.Unwatched = -1 },
	} {
		c := stopWith("c-1", part("1", 0.1, ""), part("2", 0.5, ""))
		change(&c.Returned[1])
		var fault *FieldError
		if _, err := Compile([]Correction{c}); !errors.As(c.CheckReturned(), &fault) || fault.Field != "returned[1]."+field || err == nil {
			t.Errorf("%s: %v, %v", field, fault, err)
		}
	}
	c := stopWith("", part("1", 1, ""))
	if err := c.Validate(at); err == nil || !strings.Contains(err.Error(), "returned") {
		t.Errorf("an operator can write clauses: %v", err)
	}
	ordered, plain := c.Ordered(), stopWith("")
	if !slices.Equal(ordered.Needs, []string{"returned"}) {
		t.Errorf("it needs %v", ordered.Needs)
	}
	want, _ := json.Marshal(plain)
	got, _ := json.Marshal(ordered.Keeping(func(*Clause) bool { return false }))
	if string(got) != string(want) {
		t.Errorf("without its clauses it is %s", got)
	}
}

func TestReachesSaysWhoWasGivenBack(t *testing.T) {
	c := stopWith("c-1", part("1", 0.01, ""), Clause{Stage: "2", Scope: Scope{Orgs: []string{"acme"}}}, part("3", 0.07, ""))
	if got := c.Reaches(); got != "everything; access restored for org acme, and for 7% of all callers (by user)" {
		t.Error(got)
	}
}

func TestReachesLeavesOutStagesForOtherOrgs(t *testing.T) {
	c := stopWith("c-1", Clause{Stage: "1", Scope: Scope{Orgs: []string{"acme"}}})
	if c.Scope = (Scope{Orgs: []string{"globex"}}); c.Reaches() != "org globex" {
		t.Error(c.Reaches())
	}
}

func TestReachesGivesBackOnlyWhatWasRestricted(t *testing.T) {
	acme, globex := Scope{Orgs: []string{"acme"}}, Scope{Orgs: []string{"globex"}}
	c := stopWith("c-1", Clause{Stage: "1", Scope: acme}, Clause{Stage: "2", Scope: globex})
	if c.Except = &globex; c.Reaches() != "everything, except org globex; access restored for org acme" {
		t.Error(c.Reaches())
	}
	c = stopWith("c-1", Clause{Stage: "1", Scope: Scope{All: true}})
	if c.Scope = globex; c.Reaches() != "org globex; access restored for all callers in scope" {
		t.Error(c.Reaches())
	}
}

func BenchmarkDecideReturned(b *testing.B) {
	p := compile(b, stopWith("c-1", part("1", 0.1, ""), part("2", 0.5, "")))
	requests := make([]Request, 1024)
	for i := range requests {
		requests[i] = Request{Org: "acme", Users: []string{"user-" + strconv.Itoa(i)}}
	}
	var v Verdict
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		p.Decide(&requests[i%len(requests)], At(at), &v)
	}
}
