package trigger

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"
)

// TestSubjectsCannotGrowBeyondTheBound: a few hundred users who are counted already send more and more, for each
// kind of rule. Both what the engine accounts for and what the heap holds stay within the bound.
func TestSubjectsCannotGrowBeyondTheBound(t *testing.T) {
	const memory, users = 1 << 20, 300
	var reachedAtOnce []Rule
	for i := range 100 {
		reachedAtOnce = append(reachedAtOnce, Rule{Count: 1, Window: time.Duration(i) * time.Second})
	}
	for name, rules := range map[string][]Rule{
		"threshold": {{Count: 1000}},
		"sum":       {{Count: 1e6, Sum: "spend"}},
		"distinct":  {{Count: 100, Distinct: "session"}},
		"sequence":  {{Count: 3, Then: []Match{{Signal: "y"}}}},
		"share":     {{Count: 1000, Of: "y", Share: 0.5}},
		"firings":   reachedAtOnce,
	} {
		for i := range rules {
			r := &rules[i]
			r.Name, r.Match, r.Window, r.Per = fmt.Sprint(i), x, r.Window+time.Hour, "user"
		}
		before := heapBytes()
		e, most := newEngine(t, Config{Memory: memory}, rules...), int64(0)
		for i := range 120 * users {
			s := by(fmt.Sprint("u-", i%users), noon.Add(time.Duration(i)*tick))
			s.Sessions, s.Amounts = []string{fmt.Sprint(i)}, map[string]int64{"spend": Unit}
			e.Take(s)
			most = max(most, e.Bytes())
		}
		if heap := heapBytes() - before; most > memory/2 || most < memory/8*3 || heap > memory/8*5 {
			t.Errorf("%s: at most %d bytes were counted, and the heap has %.0f; the bound is %d", name, most, heap, memory/2)
		}
		if e.Advance(noon.Add(24 * time.Hour)); e.Bytes() != 0 {
			t.Errorf("%s: %d bytes are taken a day later", name, e.Bytes())
		}
		runtime.KeepAlive(e)
	}
}

// TestAFloodLeavesRoomForOtherRules: three sets of counts take all that they can, and a fourth still names its subject.
func TestAFloodLeavesRoomForOtherRules(t *testing.T) {
	const memory = 1 << 20
	rules := []Rule{{Name: "other", Signal: "y", Count: 1, Window: time.Hour, Per: "user"}}
	for _, field := range []string{"type", "org", "source"} {
		where := map[string]string{field: map[string]string{"type": "x", "org": "acme", "source": "s"}[field]}
		rules = append(rules, Rule{Name: field, Signal: "x", Where: where, Count: 1000, Window: time.Hour, Per: "user"})
	}
	e := newEngine(t, Config{Memory: memory}, rules...)
	for i := range 30_000 {
		s := by(fmt.Sprint(i), noon)
		if s.Source = "s"; i > 20_000 {
			s.Marking = fmt.Sprint(i)
		}
		if e.Take(s); e.Bytes() > memory {
			t.Fatalf("%d bytes after %d signals", e.Bytes(), i)
		}
	}
	s := by("mallory", noon)
	s.Type = "y"
	if got := e.Take(s); len(got) != 1 || got[0].Subject.User != "mallory" || !e.Status(noon)["org"].Full {
		t.Errorf("%+v, %+v", got, e.Status(noon)["org"])
	}
}

// crowd returns a random signal about one of so many users, a few of whom send much more than the others.
func crowd(rnd *rand.Rand, now time.Time, users int) Signal {
	s := randomSignal(rnd, now)
	s.Orgs, s.Users = []string{"acme"}, []string{fmt.Sprint("u-", rnd.IntN(1+rnd.IntN(1+rnd.IntN(users))))}
	s.Amounts["spend"] *= pick[int64](rnd, 1, 1, 1, 2)
	return s
}

func crowdRules(rnd *rand.Rand) []Rule {
	rules := randomRules(rnd, tick, 20, growing...)
	for i := range rules {
		rules[i].Per = "user"
	}
	return rules
}

// seeds returns n, or a quarter of it with -short.
func seeds(n uint64) uint64 {
	if testing.Short() {
		return n / 4
	}
	return n
}

// TestManySubjectsFireAsDefined has enough users for shards to grow, to shrink, and to pack subjects again.
// The signals come in batches.
func TestManySubjectsFireAsDefined(t *testing.T) {
	c := compare(t)
	for seed := range seeds(12) {
		rnd := rand.New(rand.NewPCG(seed, 7))
		rules := crowdRules(rnd)
		e, o, now := newEngine(t, Config{}, rules...), newOracle(rules, start), start
		var batch []*Signal
		var want []string
		for i := range 4000 {
			if rnd.IntN(pick(rnd, 1000, 1000, 1+i%1000/10)) == 0 {
				now = now.Add(time.Duration(rnd.IntN(8)) * tick)
			}
			s := crowd(rnd, now, 3000)
			s.At = now.Add(-time.Duration(rnd.IntN(4)*rnd.IntN(8)) * tick)
			batch = append(batch, &s)
			want = append(want, o.countSignal(&s)...)
			if rnd.IntN(20) == 0 {
				c.same(seed, rules, e.TakeAll(batch), want)
				batch, want = nil, nil
			}
		}
	}
	if len(c.fired) != len(growing) && !testing.Short() || len(c.fired) == 0 {
		t.Errorf("fired: %v", c.fired)
	}
}

// TestAFullEngineIsNeverTooLate: wherever the oracle fires, an engine with too little memory reports the rule as well,
// for that subject or for a shared count. What it reports for a subject by name, the oracle has reached.
func TestAFullEngineIsNeverTooLate(t *testing.T) {
	named, shared := 0, 0
	for seed := range seeds(20) {
		rnd := rand.New(rand.NewPCG(seed, 8))
		rules := crowdRules(rnd)
		e, o, now := newEngine(t, Config{Memory: pick[int64](rnd, 8<<10, 32<<10)}, rules...), newOracle(rules, start), start
		for range 1500 {
			if rnd.IntN(20) == 0 {
				now = now.Add(time.Duration(rnd.IntN(4)) * tick)
			}
			s := crowd(rnd, now, 300)
			e.AskAgain()
			got, want := e.Take(&s), o.countSignal(&s)
			for _, f := range got {
				if f.Shared {
					shared++
				} else if named++; o.last[ruleFor{f.Trigger, f.Subject}] != toTicks(now) {
					t.Fatalf("seed %d: %+v is not reached", seed, f)
				}
				who := s.appendSubjects(nil, "user")[0]
				want = slices.DeleteFunc(want, func(w string) bool { return w == describe(f.Trigger, who, f.At) })
			}
			if len(want) > 0 {
				t.Fatalf("seed %d: %q did not fire; rules %+v", seed, want, rules)
			}
		}
	}
	if named < 200 || shared < 200 {
		t.Errorf("%d firings by name and %d shared ones are too few", named, shared)
	}
}

// TestACoarseShareKeepsItsSums: joining buckets for lack of memory loses no signal, and makes the firing rough.
func TestACoarseShareKeepsItsSums(t *testing.T) {
	e := newEngine(t, Config{Memory: 1}, Rule{Name: "share", Match: x, Of: "x", Share: 1, Count: 500, Window: time.Hour})
	for i := range 500 {
		at := noon.Add(time.Duration(i) * time.Second)
		e.Take(by("mallory", at))
		if got := e.Advance(at); len(got) > 0 != (i == 499) || i == 499 && (got[0].Count != 500 || got[0].Whole != 500 || !got[0].Rough) {
			t.Fatalf("second %d: %+v", i, got)
		}
	}
}
