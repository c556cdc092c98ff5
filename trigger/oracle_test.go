package trigger

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// oracle is the definition in the package comment, word for word and without any economy.
type oracle struct {
	rules []Rule
	had   map[ruleFor][]seen
	last  map[ruleFor]int64
	first map[string]int64      // by rule: when its first signal was observed
	gaps  map[string][][2]int64 // by rule
	asked int64                 // the last second at which shares and absences were asked
}

type ruleFor struct {
	rule string
	who  Subject
}

// seen is a signal as a rule counts it. input is the step of a sequence, or 1 for the whole of a share.
type seen struct {
	at, n int64
	value string
	input int
}

func newOracle(rules []Rule, start time.Time) *oracle {
	return &oracle{rules: rules, had: map[ruleFor][]seen{}, last: map[ruleFor]int64{}, first: map[string]int64{}, gaps: map[string][][2]int64{}, asked: start.Unix() - 1}
}

// conditions are the values of When in these tests, as Go.
var conditions = map[string]func(*Signal) bool{
	"":                    func(*Signal) bool { return true },
	"score >= 0.5":        func(s *Signal) bool { return s.Score >= 0.5 },
	"data.tool != '2'":    func(s *Signal) bool { return s.Data["tool"] != "" && s.Data["tool"] != "2" },
	"amounts.spend > 1.5": func(s *Signal) bool { return s.Amounts["spend"] > 3*Unit/2 },
}

func matches(m Match, s *Signal) bool {
	for field, want := range m.Where {
		if field == "key" && !slices.Contains(s.Keys, want) || field != "key" && s.Data[field] != want {
			return false
		}
	}
	return m.Signal == s.Type && conditions[m.When](s)
}

// readings returns what a signal is to a rule.
func readings(r *Rule, s *Signal, at int64) (out []seen) {
	inputs := append([]Match{r.Match}, r.Then...)
	if r.Of != "" {
		inputs = append(inputs, Match{Signal: r.Of})
		if key := r.Where["key"]; key != "" {
			inputs[1].Where = map[string]string{"key": key}
		}
	}
	for i, m := range inputs {
		x := seen{at: at, n: max(s.Count, 1), input: i}
		switch {
		case r.Distinct == "user":
			x.value = s.Orgs[0] + " " + s.Users[0]
		case r.Distinct != "":
			x.value = s.Data[r.Distinct]
		case r.Sum != "":
			x.n = s.Amounts[r.Sum]
		}
		if matches(m, s) && x.n > 0 && (r.Distinct == "" || x.value != "") {
			out = append(out, x)
		}
	}
	return out
}

func (o *oracle) countSignal(s *Signal) (out []string) {
	now := toTicks(s.Received)
	at := min(toTicks(s.At), now)
	for i := range o.rules {
		r, w := &o.rules[i], int64(o.rules[i].Window/tick)
		read := readings(r, s, at)
		if len(read) == 0 {
			continue
		}
		for _, who := range s.appendSubjects(nil, r.Per) {
			key := ruleFor{r.Name, who}
			o.had[key] = append(o.had[key], read...)
			if o.first[r.Name] == 0 && !s.Exercise {
				o.first[r.Name] = at
			}
			if r.Periodic() || s.Received.Before(r.Since) || now-at > w {
				continue
			}
			for end := at; end <= at+w; end++ { // every period that holds the signal
				if holds(r, within(o.had[key], end-w, end)) {
					out = o.reached(out, key, at, w)
					break
				}
			}
		}
	}
	return out
}

func within(all []seen, from, to int64) (out []seen) {
	for _, x := range all {
		if x.at >= from && x.at <= to {
			out = append(out, x)
		}
	}
	return out
}

func sum(all []seen, input int, until int64) (n int64) {
	for _, x := range all {
		if x.input == input && x.at <= until {
			n += x.n
		}
	}
	return n
}

// holds reports whether what a period holds reaches a rule.
func holds(r *Rule, period []seen) bool {
	part := sum(period, 0, never)
	switch {
	case r.Absent:
		return part < r.Count
	case r.Of != "":
		return part >= r.Count && part*100 >= int64(r.Share*100+0.5)*sum(period, 1, never)
	case r.Sum != "":
		return part >= r.Count*Unit
	case r.Distinct != "":
		values := map[string]bool{}
		for _, x := range period {
			values[x.value] = true
		}
		return int64(len(values)) >= r.Count
	case len(r.Then) > 0:
		return endsBy(r, period, len(r.Then), never)
	}
	return part >= r.Count
}

// endsBy reports whether a period holds a sequence up to a step, no later than a time.
func endsBy(r *Rule, period []seen, step int, until int64) bool {
	if step == 0 {
		return sum(period, 0, until) >= r.Count
	}
	return slices.ContainsFunc(period, func(x seen) bool { return x.input == step && x.at <= until && endsBy(r, period, step-1, x.at) })
}

func (o *oracle) reached(out []string, key ruleFor, at, window int64) []string {
	if last, ok := o.last[key]; !ok || at > last+window {
		out = append(out, describe(key.rule, key.who, toTime(at)))
	}
	o.last[key] = max(o.last[key], at)
	return out
}

func describe(rule string, who Subject, at time.Time) string {
	return fmt.Sprint(rule, " ", who, " ", who.Exercise, " ", at.Format("04:05.00"))
}

func (o *oracle) advanceTo(complete time.Time) (out []string) {
	for ; o.asked < complete.Unix(); o.asked++ {
		t := (o.asked + 1) * ticksPerSecond
		for i := range o.rules {
			r, w := &o.rules[i], int64(o.rules[i].Window/tick)
			if !r.Periodic() || t < toTicks(r.Since) {
				continue
			}
			keys := slices.Collect(maps.Keys(o.had))
			if r.Absent {
				overlaps := func(gap [2]int64) bool { return gap[0] <= t && gap[1] > t-w }
				if first := o.first[r.Name]; first == 0 || t-w < first || slices.ContainsFunc(o.gaps[r.Name], overlaps) {
					continue
				}
				if keys = []ruleFor{{rule: r.Name}}; r.Per != "" {
					keys = nil
				}
				for _, name := range r.Names {
					keys = append(keys, ruleFor{r.Name, Subject{Model: name}})
				}
			}
			for _, key := range keys {
				if key.rule == r.Name && holds(r, within(o.had[key], t-w+1, t)) {
					out = o.reached(out, key, t, w)
				}
			}
		}
	}
	return out
}

var start = time.Unix(1_700_000_000, 0)

func pick[T any](rnd *rand.Rand, of ...T) T { return of[rnd.IntN(len(of))] }

func randomMatch(rnd *rand.Rand, signal string) Match {
	return Match{Signal: signal, When: pick(rnd, "", "", "", "", "", "score >= 0.5", "data.tool != '2'", "amounts.spend > 1.5"),
		Where: pick(rnd, nil, nil, nil, map[string]string{"mode": "enforce"}, map[string]string{"key": "k-1"}, map[string]string{"mode": "enforce", "key": "k-2"})}
}

// randomRules returns rules of these kinds, with windows of up to so many units of time.
func randomRules(rnd *rand.Rand, unit time.Duration, units int, kinds ...string) (rules []Rule) {
	for i := range 1 + rnd.IntN(6) {
		r := Rule{Match: randomMatch(rnd, "a"), Count: 1 + rnd.Int64N(6), Per: pick(rnd, "", "user", "org", "key", "model")}
		kind := pick(rnd, kinds...)
		switch kind {
		case "distinct":
			r.Distinct = pick(rnd, "tool", "user")
		case "sum":
			r.Sum, r.Count = "spend", 1+rnd.Int64N(12)
		case "sequence":
			r.Count = 1 + rnd.Int64N(3)
			for range 1 + rnd.IntN(3) {
				r.Then = append(r.Then, randomMatch(rnd, pick(rnd, "a", "b", "b")))
			}
		case "share":
			r.Of, r.Share = pick(rnd, "a", "b"), pick(rnd, 0.1, 0.5, 0.7, 1)
		case "absence":
			if r.Absent, r.Per = true, pick(rnd, "", "model"); r.Per != "" {
				r.Names = []string{"m-0", "m-1", "never-seen"}
			}
		}
		if r.Name = kind; i > 0 && rnd.IntN(2) == 0 { // it shares its counts with the rule before
			r = rules[i-1]
			r.Count = 1 + rnd.Int64N(6)
		}
		r.Name, r.Window = fmt.Sprint(r.Name[:3], i), time.Duration(1+rnd.IntN(units))*unit
		rules = append(rules, r)
	}
	return rules
}

func randomSignal(rnd *rand.Rand, now time.Time) Signal {
	return Signal{Type: pick(rnd, "a", "a", "b"), At: now, Received: now, Count: rnd.Int64N(3), Score: rnd.Float64(), Exercise: rnd.IntN(8) == 0,
		Models: []string{pick(rnd, "m-0", "m-1")}, Orgs: []string{pick(rnd, "acme", "acme", "globex")}, Users: []string{pick(rnd, "u-0", "u-1", "u-2")},
		Keys:    pick(rnd, nil, []string{"k-1"}, []string{"k-1", "k-2", "k-1"}, []string{"k-2"}),
		Data:    map[string]string{"mode": pick(rnd, "enforce", "enforce", "shadow"), pick(rnd, "tool", "tool", "tool", "other"): fmt.Sprint(rnd.IntN(5))},
		Amounts: map[string]int64{"spend": (rnd.Int64N(9) - 1) * Unit / 3}}
}

// comparison counts what an engine and an oracle have agreed on, by the first letters of the rules' kinds.
type comparison struct {
	t            *testing.T
	fired, again map[string]int
}

func compare(t *testing.T) *comparison { return &comparison{t, map[string]int{}, map[string]int{}} }

func (c *comparison) same(seed uint64, rules []Rule, all []Firing, want []string) {
	c.t.Helper()
	var got []string
	for _, f := range all {
		switch {
		case f.Shared:
			c.t.Fatal("a count is shared although there is room")
		case f.Again:
			c.again[f.Trigger[:3]]++
		default:
			c.fired[f.Trigger[:3]]++
			got = append(got, describe(f.Trigger, f.Subject, f.At))
		}
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		c.t.Fatalf("seed %d\nrules %+v\nfired %q\nwant  %q", seed, rules, got, want)
	}
}

func (c *comparison) enough(kinds ...string) {
	for _, kind := range kinds {
		if c.fired[kind[:3]] < 200 || c.again[kind[:3]] < 20 {
			c.t.Errorf("%s: %d firings and %d repetitions are too few to compare", kind, c.fired[kind[:3]], c.again[kind[:3]])
		}
	}
}

func newEngine(t testing.TB, cfg Config, rules ...Rule) *Engine {
	t.Helper()
	e, err := New(cfg, rules)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

var growing = []string{"threshold", "sum", "distinct", "sequence"}

// TestFiresAsDefined compares the engine with the oracle on random rules and signals: late ones,
// bursts, several at once, rules that begin in between.
func TestFiresAsDefined(t *testing.T) {
	c := compare(t)
	for seed := range uint64(200) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		rules := randomRules(rnd, tick, 40, growing...)
		rules[0].Since = pick(rnd, time.Time{}, start.Add(50*tick))
		e, o := newEngine(t, Config{}, rules...), newOracle(rules, start)
		now, pause := start, 2+rnd.IntN(12)
		for range 150 {
			now = now.Add(time.Duration(rnd.IntN(pause)) * tick)
			s := randomSignal(rnd, now)
			if rnd.IntN(3) == 0 {
				s.At = now.Add(-time.Duration(rnd.IntN(60)-3) * tick) // late, or from the future
			}
			c.same(seed, rules, e.Take(&s), o.countSignal(&s))
		}
	}
	c.enough(growing...)
}

// TestLongSequencesFireAsDefined has sequences keep three samples completely, instead of thousands.
func TestLongSequencesFireAsDefined(t *testing.T) {
	c := compare(t)
	for seed := range uint64(60) {
		rnd := rand.New(rand.NewPCG(seed, 2))
		rules := randomRules(rnd, tick, 60, "sequence")
		e, o := newEngine(t, Config{batchLimit: 3}, rules...), newOracle(rules, start)
		now := start
		for range 150 {
			now = now.Add(time.Duration(rnd.IntN(5)) * tick)
			s := randomSignal(rnd, now)
			c.same(seed, rules, e.Take(&s), o.countSignal(&s))
		}
	}
	c.enough("sequence")
}

// TestSharesAndAbsencesFireAsDefined: signals are complete with a delay that varies, some come after all, and
// some are lost.
func TestSharesAndAbsencesFireAsDefined(t *testing.T) {
	c := compare(t)
	for seed := range uint64(120) {
		rnd := rand.New(rand.NewPCG(seed, 3))
		rules := randomRules(rnd, time.Second, 12, "share", "absence")
		rules[0].Since = pick(rnd, time.Time{}, start.Add(20500*time.Millisecond))
		e, o := newEngine(t, Config{}, rules...), newOracle(rules, start)
		e.Advance(start.Add(-time.Second))
		now, pause := start, 1+rnd.IntN(300)
		for range 100 {
			now = now.Add(time.Duration(rnd.IntN(pause)) * tick)
			s := randomSignal(rnd, now)
			s.At = now.Add(-time.Duration(pick(rnd, 0, 0, 0, 70, 900)) * tick)
			c.same(seed, rules, e.Take(&s), o.countSignal(&s))
			if name := pick(rnd, rules...).Name; rnd.IntN(25) == 0 {
				from := now.Add(-time.Duration(rnd.IntN(300)) * tick)
				e.Gap(name, from, now)
				o.gaps[name] = append(o.gaps[name], [2]int64{toTicks(from), toTicks(now)})
			}
			if complete := now.Add(-time.Duration(rnd.IntN(200)) * tick); rnd.IntN(2) == 0 {
				c.same(seed, rules, e.Advance(complete), o.advanceTo(complete))
			}
		}
	}
	c.enough("share", "absence")
}

// firedFor returns for whom the rules fire, if the signals arrive in this order.
func firedFor(e *Engine, signals []Signal) map[ruleFor]bool {
	out := map[ruleFor]bool{}
	for i := range signals {
		for _, f := range e.Take(&signals[i]) {
			out[ruleFor{f.Trigger, f.Subject}] = true
		}
	}
	return out
}

// delayed returns signals in the order of their arrival, each up to so many steps after it was observed.
func delayed(rnd *rand.Rand, signals []Signal, most int) []Signal {
	out := slices.Clone(signals)
	for i := range out {
		out[i].Received = out[i].At.Add(time.Duration(rnd.IntN(most+1)) * tick)
	}
	slices.SortStableFunc(out, func(a, b Signal) int { return a.Received.Compare(b.Received) })
	return out
}

func randomSignals(rnd *rand.Rand, n, pause int) (out []Signal) {
	for now := start; len(out) < n; now = now.Add(time.Duration(rnd.IntN(pause)) * tick) {
		out = append(out, randomSignal(rnd, now))
	}
	return out
}

// TestOrderMakesNoDifference delays each signal by up to the shortest window.
func TestOrderMakesNoDifference(t *testing.T) {
	for seed := range uint64(150) {
		rnd := rand.New(rand.NewPCG(seed, 4))
		rules, signals := randomRules(rnd, 10*tick, 4, growing...), randomSignals(rnd, 60, 15)
		want, got := firedFor(newEngine(t, Config{}, rules...), signals), firedFor(newEngine(t, Config{}, rules...), delayed(rnd, signals, 10))
		if !maps.Equal(got, want) {
			t.Fatalf("seed %d: fired for %v, and in order for %v", seed, got, want)
		}
	}
}

// TestLateSignalsFireAsIfInTime: a backlog that arrives an hour late makes nothing fire, and Look finds what the
// oracle finds for the same signals in time.
func TestLateSignalsFireAsIfInTime(t *testing.T) {
	c := compare(t)
	for seed := range uint64(50) {
		rnd := rand.New(rand.NewPCG(seed, 5))
		rules, signals := randomRules(rnd, tick, 40, growing...), randomSignals(rnd, 100, 10)
		e, o := newEngine(t, Config{}, rules...), newOracle(rules, start)
		var want []string
		for i := range signals {
			want = append(want, o.countSignal(&signals[i])...)
			signals[i].Received = start.Add(time.Hour)
		}
		rnd.Shuffle(len(signals), func(i, j int) { signals[i], signals[j] = signals[j], signals[i] })
		if fired := firedFor(e, signals); len(fired) > 0 {
			t.Fatalf("seed %d: late signals fired for %v", seed, fired)
		}
		var got []Firing
		for _, late := range e.Late() {
			found, err := late.Look(Config{batchLimit: pick(rnd, 0, 7)}, func(_ time.Time, each func(*Signal) error) (err error) {
				for i := 0; i < len(signals) && err == nil; i++ {
					err = each(&signals[i])
				}
				return err
			})
			if err != nil || slices.ContainsFunc(found, func(f Firing) bool { return !f.Late }) {
				t.Fatalf("seed %d: %v, %+v", seed, err, found)
			}
			got = append(got, found...)
		}
		if c.same(seed, rules, got, want); len(e.Late()) > 0 {
			t.Fatal("the same signals are late twice")
		}
	}
	if len(c.fired) != len(growing) {
		t.Errorf("fired: %v", c.fired)
	}
}

// TestThreeWindowsAreEnough: an engine that begins three windows before a time fires from then on like one that
// has taken all signals.
func TestThreeWindowsAreEnough(t *testing.T) {
	for seed := range uint64(200) {
		rnd := rand.New(rand.NewPCG(seed, 6))
		rules, signals := randomRules(rnd, tick, 20, growing...), delayed(rnd, randomSignals(rnd, 150, 6), 25)
		whole, restarted, restart := newEngine(t, Config{}, rules...), newEngine(t, Config{}, rules...), signals[100].Received
		c := compare(t)
		for i := range signals {
			var want []string
			for _, f := range whole.Take(&signals[i]) {
				if !f.Again {
					want = append(want, describe(f.Trigger, f.Subject, f.At))
				}
			}
			if s := &signals[i]; !s.Received.Before(restart.Add(-3 * 20 * tick)) {
				if got := restarted.Take(s); s.Received.After(restart) {
					c.same(seed, rules, got, want)
				}
			}
		}
	}
}
