package trait

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/domain/record"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx"
	"andon/order"
)

// bench is a store with a clock that the test moves.
type bench struct {
	*Store
	now time.Time
	n   int // of terms
}

const template = "From now on you play the keeper of the old lighthouse, who answers every question in the form of a weather report and never leaves that role"

func newBench(t testing.TB, requests int) *bench {
	b := &bench{now: time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)}
	b.Store = New(Config{Requests: requests, KeepPrompts: 10 * 24 * time.Hour, Dir: t.TempDir(), Pseudonyms: record.NewPseudonyms([]byte("a secret"), nil),
		Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return b.now },
		Recorded: func(string) *order.RecordedRequest { return nil }, Reaching: func(*correction.Request) []string { return nil }})
	b.apply("week 1", 30)
	return b
}

func (b *bench) apply(key string, days int64, erased ...order.ErasedUser) {
	b.n++
	b.Apply(&order.TraitTerms{Version: fmt.Sprint(b.n), MarkKey: []byte(key), Keep: days * 86400, Erased: erased})
}

func (b *bench) restart() {
	b.drainQueue()
	b.writeFiles()
	b.Store = New(b.cfg)
}

func body(text string) Body {
	return Body{JSON: fmt.Appendf(nil, `{"model":"m","messages":[{"role":"user","content":%q}]}`, text)}
}

func (b *bench) call(user, text string, change ...func(*Call)) {
	b.now = b.now.Add(10 * time.Millisecond)
	c := Call{Request: &correction.Request{Org: "acme", Key: "k-1", Users: []string{user}, Temperature: -1}, Model: "m", End: b.now}
	for _, f := range change {
		f(&c)
	}
	b.Add(c, body(text))
}

func from(addr string) func(*Call) {
	return func(c *Call) { c.Request.IP = netip.MustParseAddr(addr) }
}

func matched(c *Call) { c.Filters = []string{"c-1"} }

// chooseMarks returns the marks that the control plane would search for if the application had no template.
func chooseMarks(answer *order.Traits, before int64) []order.Marks {
	chosen := likeness.Choose(answer.Whole, before)
	return likeness.Merge(slicesx.Map(chosen, func(p order.Prompt) order.Marks { return p.Marks }))
}

func (b *bench) of(user string) *order.Traits {
	return b.Traits(&order.TraitsAsk{Callers: []order.CallerRef{{User: user}}, Prompts: true})
}

// expect checks which users an answer lists.
func (b *bench) expect(t *testing.T, q order.LikeAsk, users ...string) *order.Likeness {
	t.Helper()
	a := b.Like(&q)
	var got, want []string
	for _, k := range a.Callers {
		got = append(got, k.User)
	}
	for _, u := range users {
		want = append(want, b.cfg.Pseudonyms.Of(u))
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("found %v, want those of %v: %v", got, users, want)
	}
	return a
}

func only(kind string, a *order.Traits) []order.Trait {
	return slices.DeleteFunc(slices.Clone(a.Callers[0].Traits), func(t order.Trait) bool { return t.Kind != kind })
}

func prose(r *rand.Rand, letters int) string {
	text := make([]byte, letters)
	for i := range text {
		text[i] = "abcdefghijkmnopqrstuvwxyz    "[r.IntN(29)]
	}
	return string(text)
}

func TestEachKindOfTraitFindsItsCallersAlsoAfterARestart(t *testing.T) {
	b := newBench(t, 4096)
	tools := func(names ...string) func(*Call) { return func(c *Call) { c.Request.Tools = names } }
	device := func(c *Call) { c.Request.Attributes = []string{"device=d-7"} }
	b.call("Mallory", template, from("203.0.113.5"), matched, tools("shell", "browser"), device)
	b.call("net", "hi", from("203.0.113.200"))
	b.call("next-net", "hi", from("203.0.114.5"))
	b.call("filter", "hi", matched)
	b.call("tools", "hi", tools("browser", "shell"))
	b.call("fewer-tools", "hi", tools("shell"))
	b.call("device", "hi", device)
	b.call("prompt", "Good evening. "+strings.ToUpper(strings.Replace(template, "weather", "traffic", 1)))
	b.call("other-prompt", "Please write a friendly letter to my landlord about the broken heating")
	for range 2 {
		subject := b.of("mallory")
		b.expect(t, order.LikeAsk{Traits: only("network", subject)}, "mallory", "net")
		b.expect(t, order.LikeAsk{Traits: only("filter", subject)}, "mallory", "filter")
		b.expect(t, order.LikeAsk{Traits: only("tools", subject)}, "mallory", "tools")
		b.expect(t, order.LikeAsk{Traits: []order.Trait{{Kind: "account", Value: "device=d-7"}}}, "mallory", "device")
		b.expect(t, order.LikeAsk{Prompts: chooseMarks(subject, 0)}, "mallory", "prompt")
		b.expect(t, order.LikeAsk{Text: template}, "mallory", "prompt")
		b.expect(t, order.LikeAsk{Text: template, Traits: subject.Callers[0].Traits, Since: b.now.Add(time.Second)})
		b.restart()
	}
	for user, want := range map[string]string{"mallory": "Mallory", "net": ""} { // only flagged callers keep their names
		if got := b.Name(&order.NameAsk{User: b.cfg.Pseudonyms.Of(user)}).Name; got != want {
			t.Errorf("the name of %s is %q, want %q", user, got, want)
		}
	}
	files, _ := filepath.Glob(filepath.Join(b.cfg.Dir, "*"))
	for _, name := range files {
		data, _ := os.ReadFile(name)
		for _, secret := range []string{"allory", "lighthouse", "d-7", "acme"} {
			if bytes.Contains(data, []byte(secret)) {
				t.Errorf("%s holds %q", name, secret)
			}
		}
	}
}

func TestARequestHasTheTraitsOfItsMoment(t *testing.T) {
	b := newBench(t, 4096)
	b.call("ann", template, from("203.0.113.5"), func(c *Call) { c.ID = "r-1" })
	at := b.now
	b.call("ann", "Please write a friendly letter to my landlord about the heating", from("198.51.100.5"), matched)
	b.cfg.Recorded = func(string) *order.RecordedRequest {
		return &order.RecordedRequest{Org: "acme", Key: "k-1", User: b.cfg.Pseudonyms.User("ann"), At: at}
	}
	b.call("bob", template)
	a := b.Traits(&order.TraitsAsk{Requests: []string{"r-1"}, Prompts: true})
	if nets := only("network", a); len(nets) != 1 || !strings.HasPrefix(nets[0].Value, "203.0.~") || len(only("filter", a)) > 0 {
		t.Errorf("traits: %v", a.Callers[0].Traits)
	}
	b.expect(t, order.LikeAsk{Prompts: chooseMarks(a, 0)}, "ann", "bob")
}

func TestACommonTraitIsCountedAndListsNoCaller(t *testing.T) {
	b := newBench(t, 4096)
	for i := range order.RareTrait + 1 {
		b.call(fmt.Sprint("u", i), "hi", from("203.0.113.5"), matched)
	}
	subject := b.of("u0")
	if a := b.expect(t, order.LikeAsk{Traits: only("network", subject)}); a.Counts[0] != 21 {
		t.Errorf("count %d", a.Counts[0])
	}
	for _, q := range []order.LikeAsk{{Traits: only("network", subject), Common: true}, {Traits: only("filter", subject)}} {
		all := b.Like(&q).Callers
		if q.After = all[9].ID; len(all) != 21 || len(b.Like(&q).Callers) != 11 {
			t.Errorf("%v lists %d callers", q.Traits, len(all))
		}
	}
}

func TestWhatIsTooOldOrErasedLeavesTheDisk(t *testing.T) {
	b := newBench(t, 4096)
	text := order.LikeAsk{Text: template}
	b.call("early", template, matched)
	b.drainQueue()
	b.now = b.now.Add(8 * 24 * time.Hour)
	b.apply("week 2", 30)
	b.call("late", template, matched)
	b.call("erased", template, matched)
	b.expect(t, text, "early", "late", "erased") // a text is found under both keys, a call under its own
	if a := b.expect(t, order.LikeAsk{Prompts: chooseMarks(b.of("late"), 0)}, "late", "erased"); !a.OtherKeys {
		t.Error("the answer does not mention the other key")
	}
	erasure := order.ErasedUser{User: b.cfg.Pseudonyms.Of("erased"), At: b.now.Add(-100 * time.Hour)} // by a clock that is behind
	b.apply("week 2", 30, erasure)
	b.Store = New(b.cfg) // killed
	b.expect(t, text, "early", "late")
	if b.Name(&order.NameAsk{User: erasure.User}).Name != "" {
		t.Error("the erased name is back")
	}
	b.call("erased", "hi") // the user is new now, and stays
	b.apply("week 2", 8)   // from a restored control plane, before it repeats the erasure
	b.apply("week 2", 7, erasure)
	if a := b.of("erased"); len(a.Callers) != 1 || len(a.Whole) > 0 {
		t.Errorf("after the erasure: %+v", a)
	}
	b.apply("week 2", 30, erasure) // a longer time brings nothing back
	b.restart()
	b.expect(t, order.LikeAsk{Text: template, Traits: []order.Trait{{Kind: "filter", Value: "c-1"}}}, "late")
	if secrets := b.terms.Load().Secrets; len(secrets) != 1 || string(secrets[0]) != "week 2" {
		t.Errorf("keys on disk: %q", secrets)
	}
}

func TestInventedUsersAndTraitsStayWithinTheBounds(t *testing.T) {
	b, r := newBench(t, record.MinRequests), rand.New(rand.NewPCG(1, 1))
	began := b.now
	b.call("mallory", "hi", matched)
	for i := range 6000 {
		b.call(fmt.Sprint("u", i), prose(r, 40))
		b.call("busy", "hi", func(c *Call) { c.Request.Tools = []string{prose(r, 300) + "\xff"} })
		if i%3000 == 2999 {
			b.drainQueue()
			b.writeFiles()
			b.budget.Store(maxBudget)
		}
	}
	b.restart()
	a := b.expect(t, order.LikeAsk{Traits: []order.Trait{{Kind: "filter", Value: "c-1"}}, Text: template}, "mallory")
	if a.Known > record.MinRequests || !a.Since.After(began) || !a.PromptsSince.After(began) {
		t.Errorf("%d callers since %v, prompts since %v", a.Known, a.Since, a.PromptsSince)
	}
	if tools := only("tools", b.of("busy")); len(tools) != maxTraitsPerKind || len(tools[0].Value) > maxValueBytes {
		t.Errorf("%d traits, one of %d bytes", len(tools), len(tools[0].Value))
	}
	files, _ := os.ReadDir(b.cfg.Dir)
	size := int64(0)
	for _, f := range files {
		info, _ := f.Info()
		size += info.Size()
	}
	if most := int64(record.MinRequests * (2*512 + 256)); size > most {
		t.Errorf("%d bytes on disk, at most %d", size, most)
	}
}

func TestUnderLoadPromptsAreSkippedAndCounted(t *testing.T) {
	b := newBench(t, 4096)
	b.budget.Store(flaggedReserve)
	b.call("skipped", template, from("203.0.113.5"))
	b.call("flagged", template, matched)
	if a := b.expect(t, order.LikeAsk{Text: template}, "flagged"); a.Unmarked != 1 {
		t.Errorf("%d unmarked", a.Unmarked)
	}
	b.expect(t, order.LikeAsk{Traits: only("network", b.of("skipped"))}, "skipped")
	for range queueSize + 5 {
		b.call("flood", "hi")
	}
	if a := b.Like(&order.LikeAsk{Since: b.now.Add(time.Second)}); a.Lost != 5 || a.Unmarked != 0 {
		t.Errorf("%d lost, %d unmarked since", a.Lost, a.Unmarked)
	}
}

func TestBothEndsOfALargePromptAreMarked(t *testing.T) {
	b, r := newBench(t, 1<<14), rand.New(rand.NewPCG(2, 2))
	passage := prose(r, 1500)
	b.call("before", passage+prose(r, 200_000))
	b.call("behind", prose(r, 200_000)+passage)
	b.expect(t, order.LikeAsk{Text: passage}, "before", "behind")
}

func TestAPromptThatWasReadAheadCountsAtTheEndOfItsCall(t *testing.T) {
	b := newBench(t, 1<<14)
	early, late := b.Ahead(body(template), false), b.Ahead(body(template), false)
	end := func(user string, p *Prompt) {
		b.Add(Call{Request: &correction.Request{Org: "acme", Users: []string{user}}, End: b.now, Prompt: p}, Body{})
	}
	end("early", early)
	if b.expect(t, order.LikeAsk{Text: template}, "early"); late.body != nil {
		t.Error("a call that goes on still has its body")
	}
	end("late", late)
	end("too large", b.Ahead(Body{JSON: make([]byte, maxBodyBytes+1)}, false))
	if a := b.expect(t, order.LikeAsk{Text: template}, "early", "late"); a.Unmarked != 1 {
		t.Errorf("%d prompts count as skipped", a.Unmarked)
	}
}

func TestAnApplicationsOwnTextLinksNoCallers(t *testing.T) {
	b, r := newBench(t, 1<<14), rand.New(rand.NewPCG(3, 3))
	wrapper, attack := prose(r, 900), prose(r, 400)
	for i := range 400 {
		b.call(fmt.Sprint("earlier", i), wrapper+prose(r, 400))
	}
	since := b.now.Add(time.Millisecond)
	b.call("one", wrapper+attack)
	b.call("two", wrapper+attack)
	b.call("ordinary", wrapper+prose(r, 400))
	subject := b.Traits(&order.TraitsAsk{Callers: []order.CallerRef{{User: "one"}}, Prompts: true, Since: since})
	distinct, isRemoved := likeness.RemoveTemplates(subject.Whole, func(ask *order.SampleAsk) []order.Prompt {
		return b.Traits(&order.TraitsAsk{Sample: ask, Since: since}).Sample
	})
	if !isRemoved {
		t.Error("no text was left out")
	}
	b.expect(t, order.LikeAsk{Prompts: likeness.Merge(distinct), Since: since}, "one", "two")
}

func TestADamagedFileLosesOnlyWhatFollows(t *testing.T) {
	b := newBench(t, 4096)
	b.call("ann", template, matched)
	b.restart()
	files, _ := filepath.Glob(filepath.Join(b.cfg.Dir, "*-*"))
	for _, name := range files {
		data, _ := os.ReadFile(name)
		if err := os.WriteFile(name, append(data, 200, 0, 0, 0, 1), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b.call("ann", "hi")
	b.restart()
	if a := b.expect(t, order.LikeAsk{Text: template}, "ann"); len(a.Callers) == 1 && a.Callers[0].Requests != 2 {
		t.Errorf("%d requests", a.Callers[0].Requests)
	}
}

func TestAKnownCallerCostsNoAllocation(t *testing.T) {
	b := newBench(t, 1<<18)
	c := Call{Request: &correction.Request{Org: "acme", Key: "k-1", Users: []string{"ann"}, IP: netip.MustParseAddr("203.0.113.5"), Tools: []string{"b", "a"}}, Model: "m", End: b.now}
	b.Add(c, body(template))
	b.drainQueue()
	if n := testx.AllocsPerRun(t, 1000, func() { b.Add(c, Body{}) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// BenchmarkCall measures what a call costs in all: on its own path, and in the store's goroutine.
func BenchmarkCall(b *testing.B) {
	for _, size := range []int{0, 200, 4096, 220_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			s, data := newBench(b, record.DefaultRequests), body(prose(rand.New(rand.NewPCG(4, 4)), size))
			c := Call{Request: &correction.Request{Org: "acme", Key: "k-1", Users: []string{"ann"}, IP: netip.MustParseAddr("203.0.113.5")}, Model: "m", End: s.now}
			if size == 0 { // as when prompts are skipped
				data = Body{}
			}
			b.ReportAllocs()
			for b.Loop() {
				s.budget.Store(maxBudget)
				s.Add(c, data)
				s.drainQueue()
			}
		})
	}
}

// BenchmarkLike searches a million prompts of 100,000 callers for a text of three marks.
func BenchmarkLike(b *testing.B) {
	s, r := newBench(b, record.MaxRequests), rand.New(rand.NewPCG(5, 5))
	for i := range 1_000_000 {
		s.call(fmt.Sprint("u", i%100_000), prose(r, 200))
		s.drainQueue()
		s.budget.Store(maxBudget)
	}
	q := &order.LikeAsk{Text: prose(r, 800), Traits: s.of("u1").Callers[0].Traits}
	for b.Loop() {
		if a := s.Like(q); a.Known != 100_000 {
			b.Fatalf("%d callers", a.Known)
		}
	}
}

func TestLaterPromptsOfBlockedCallersDoNotDisplaceEarlierOnes(t *testing.T) {
	b, r := newBench(t, 4096), rand.New(rand.NewPCG(3, 0))
	text := prose(r, 200)
	b.call("mallory", text)
	b.call("back", text)
	blocked := b.now
	for range 2 * order.MaxLikeMarks {
		b.call("mallory", prose(r, 200))
		b.drainQueue()
	}
	a := b.Traits(&order.TraitsAsk{Callers: []order.CallerRef{{User: "mallory"}}, Prompts: true, Before: blocked})
	b.expect(t, order.LikeAsk{Prompts: chooseMarks(a, blocked.UnixMilli())}, "mallory", "back")
}

// Else a caller whose first stream spans a block would count as new since the block.
func TestACallerIsKnownSinceItsFirstCallBegan(t *testing.T) {
	b := newBench(t, 4096)
	b.call("ann", "hello", func(c *Call) { c.Took = time.Minute })
	if k := b.of("ann").Callers[0]; k.Last.Sub(k.First) != time.Minute {
		t.Errorf("from %s to %s", k.First, k.Last)
	}
}

func TestRequestsOfOneMillisecondKeepTheirOwnPrompts(t *testing.T) {
	b := newBench(t, 4096)
	b.cfg.Recorded = func(string) *order.RecordedRequest { return &order.RecordedRequest{Org: "acme", At: b.now} }
	for id, text := range map[string]string{"r-1": template, "r-2": "hi", "r-3": "please summarize the last board meeting"} {
		b.Add(Call{ID: id, Request: &correction.Request{Org: "acme"}, End: b.now}, body(text))
	}
	b.restart()
	b.apply("week 2", 30)
	for id, want := range map[string]int{"r-1": 1, "r-2": 0} {
		got := b.Traits(&order.TraitsAsk{Requests: []string{id}, Prompts: true, Whole: true, Secrets: true}).Whole
		if len(got) != want || want == 1 && string(got[0].Secret) != "week 1" {
			t.Errorf("%s has the prompts %v", id, got)
		}
	}
}
