// Package recordtest has the test suite that every record.Store must pass, and seeded random records and questions for
// comparing stores. Some of its names would break a query that did not treat them as text.
package recordtest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/calledtools"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/markcheck"
	"andon/internal/domain/record"
	"andon/internal/domain/spend"
	"andon/internal/wire"
	"andon/order"
)

// HostileTexts have a meaning in SQL, in a query parameter, in a URL or in a pattern.
var HostileTexts = []string{`x' OR '1'='1`, `back\slash\`, `\N`, "{p0:String}", "tab\tline\nend\r", "%_&a=b+;--", "\"`/*", "nul\x00l", "größe 模型", "NULL"}

// The names in random records.
var (
	Models      = []string{"sim-large", "sim-small", "sim-coder", `sim-'quoted\`}
	Versions    = []string{"", "v1", "v2", `v'3`}
	Orgs        = append([]string{"acme", "globex", "initech", "", order.EvalOrg, "cut\xff", strings.Repeat("long", 150)}, HostileTexts...)
	Keys        = append([]string{"k-web", "k-batch", "k-agent", ""}, HostileTexts[:5]...)
	Senders     = append([]string{order.NameSender("acme", "")}, Keys...)
	Users       = []string{"user-1", "User-1", "user-2", "USER-3", "user'4"}
	Corrections = []string{"c-1", "c-2", `c-'3\`}
	Sessions    = []string{"s-1", "s-2", HostileTexts[0], HostileTexts[4]}
	Tools       = []string{"bash", "send_email", "read_file"}
)

// Pseudonyms are those of all records of this package.
var Pseudonyms = record.NewPseudonyms([]byte("recordtest"), nil)

// HasEdit says which known system prompts have a change.
var HasEdit = map[order.PromptHash]bool{2: true, 3: false}

// longPrompt is the size above which sim-large costs more.
const longPrompt = 1000

// prices lacks the other models.
var prices = map[string]*order.Price{
	"sim-small": {InputPerM: 1, OutputPerM: 2, PerRequest: new(0.04)},
	"tuned":     {InputPerM: 5, OutputPerM: 7},
	"sim-large": {InputPerM: 10, OutputPerM: 20, CachedPerM: new(1.0), CacheWritePerM: new(12.5), ReasoningPerM: new(30.0),
		PerImage: new(0.1), PerGroundedPrompt: new(0.03),
		Options: &order.PriceOptions{
			Tiers:       []order.PriceTier{{AboveTokens: longPrompt, Rates: order.Price{InputPerM: 20, OutputPerM: 40}}},
			Multipliers: map[string]float64{order.TierFlex: 0.5},
		}},
}

// FindTariff returns the prices of a model.
func FindTariff(model, derivative, _ string) spend.Tariff {
	return spend.Tariff{Price: prices[cmp.Or(derivative, model)]}
}

// Record returns a recorder that has the calls in memory. Their IDs must begin with boot.
func Record(calls []*record.Call, boot string) *record.Recorder {
	var start time.Time
	if len(calls) > 0 {
		start = calls[0].At
	}
	r := record.New(record.Config{
		Requests:        max(record.DefaultRequests, 2*len(calls)),
		Boot:            boot,
		Now:             func() time.Time { return start },
		Tariff:          FindTariff,
		ClassifyPrompts: func(*order.ChangeFilter) map[order.PromptHash]bool { return HasEdit },
	}, Pseudonyms)
	for i, call := range calls {
		r.Add(call)
		if i%1000 == 999 {
			r.Request("") // Any question empties the queue.
		}
	}
	return r
}

// Generator makes random calls and questions about them. The same seed gives the same ones.
type Generator struct {
	random     *rand.Rand
	boot       string
	start, now time.Time
	calls      int
	previous   *record.Call
}

// NewGenerator returns a generator whose calls end about a second apart, from start on. boot must end with a hyphen.
func NewGenerator(seed uint64, boot string, start time.Time) *Generator {
	return &Generator{random: rand.New(rand.NewPCG(seed, 0)), boot: boot, start: start, now: start}
}

// isOneIn reports true once in n times.
func (g *Generator) isOneIn(n int) bool { return g.random.IntN(n) == 0 }

// pick returns one of the values. The first ones are more likely.
func pick[T any](g *Generator, values ...T) T {
	return values[min(g.random.IntN(len(values)), g.random.IntN(len(values)))]
}

// pickSome returns each value once in n times.
func pickSome[T any](g *Generator, n int, values ...T) (some []T) {
	for _, value := range values {
		if g.isOneIn(n) {
			some = append(some, value)
		}
	}
	return some
}

// formatID returns the ID of the call with a number.
func formatID(boot string, number int) string { return boot + strconv.FormatInt(int64(number), 36) }

// NextCall returns a call that ends no earlier than the one before.
func (g *Generator) NextCall() *record.Call {
	if g.previous != nil && g.isOneIn(50) {
		blocked := blockResponse(g.previous)
		g.previous = nil
		g.now = g.now.Add(2 * time.Second)
		return blocked
	}
	g.calls++
	c := &record.Call{}
	if g.previous != nil && g.isOneIn(8) {
		*c = *g.previous
		c.Tools.IsRepeat = len(c.Tools.Calls) > 0
	} else {
		g.addCaller(&c.Request)
		g.addRequest(c)
		g.addOutcome(c)
		g.addUsage(c)
		g.addActivity(c)
	}
	if !c.Tools.IsRepeat || g.isOneIn(2) { // Some calls end at the same time.
		g.now = g.now.Add(time.Duration(1 + g.random.Int64N(int64(2*time.Second))))
	}
	c.ID = formatID(g.boot, g.calls)
	c.Took = time.Duration(g.random.IntN(5000)) * time.Millisecond
	c.At = g.now.Add(-c.Took)
	g.previous = c
	return c
}

// blockResponse returns the call that replaces another one a second after its end.
func blockResponse(earlier *record.Call) *record.Call {
	blocked := *earlier
	blocked.Outcome = record.Cut
	blocked.Code = record.ResponseBlocked
	blocked.Took += time.Second
	return &blocked
}

// addCaller sets who sends a request, and from where.
func (g *Generator) addCaller(q *correction.Request) {
	q.Org = pick(g, Orgs...)
	q.Key = pick(g, Keys...)
	q.Tier = pick(g, "free", "pro", "")
	q.Attributes = pickSome(g, 4, "app=chat", "criticality=high", "plan=team")
	q.Users = pickSome(g, 6, Users...)
	if g.isOneIn(3) {
		q.Users = append(q.Users, "user-"+strconv.Itoa(g.random.IntN(1000)))
	}
	q.ClaimedUsers = g.random.IntN(len(q.Users) + 1)
	q.Folded = pickSome(g, 20, "user-2")
	q.Country = pick(g, "", "US", "DE")
	q.IP = pick(g, netip.AddrFrom4([4]byte{192, 0, 2, byte(g.random.IntN(8))}), netip.Addr{}, netip.MustParseAddr("2001:db8::1"))
}

// addRequest sets what a call asks for.
func (g *Generator) addRequest(c *record.Call) {
	q := &c.Request
	if !g.isOneIn(30) {
		q.Model = pick(g, Models...)
		q.Derivative = pick(g, "", "", "tuned")
		c.Name = pick(g, q.Model, q.Model, q.Model, "alias")
	}
	q.Version = pick(g, Versions...)
	q.Generates = !g.isOneIn(10)
	q.Brings = !g.isOneIn(20)
	q.Continues = g.isOneIn(3)
	q.Prompt = pick(g, 0, 0, correction.PromptUnseen, correction.PromptNone)
	q.Features = pick(g, 0, correction.SystemPrompt, correction.ImageOutput, correction.StructuredOutput)
	q.Tools = pickSome(g, 5, Tools...)
	q.Optional = pick(g, 0, 0, correction.JoinedToolNames)
	q.InputTokens = g.random.Int64N(2 * longPrompt)
	q.OutputTokens = pick[int64](g, 0, 100, 4000)
	q.Reasoning = pick[int64](g, 0, 2000)
	q.Messages = 1 + g.random.Int64N(20)
	q.Choices = pick[int64](g, 1, 2)
	q.Temperature = pick(g, -1, 0, 0.7)
	c.Counts = g.isOneIn(30)
	c.SystemPrompt = order.PromptHash(g.random.IntN(5))
	if g.isOneIn(3) {
		c.TraceID = g.pickTrace()
	}
}

// pickTrace returns one of a few trace IDs, whose bytes need escapes.
func (g *Generator) pickTrace() [16]byte {
	return [16]byte{'\\', '\'', 0xff, '\n', byte(g.random.IntN(4))}
}

// addOutcome sets how a call ends.
func (g *Generator) addOutcome(c *record.Call) {
	if g.isOneIn(2) {
		c.Outcome = record.Outcome(g.random.IntN(int(record.Failed) + 1))
	}
	if c.Outcome == record.Fallback {
		c.Served = pick(g, Models...)
		c.ServedDerivative = pick(g, "", "tuned")
	}
	c.ServedVersion = pick(g, "", "", "v2")
	c.Status = pick(g, 200, 200, 200, 403, 0)
	c.Unused = g.isOneIn(30)
	c.Added = time.Duration(g.random.IntN(900)) * time.Microsecond
	c.Corrections = pickSome(g, 8, Corrections...)
	c.Shadows = pickSome(g, 12, Corrections...)
	id := fmt.Sprintf("resp_%x", g.random.Uint64())
	if version := pick(g, Versions...); version != "" {
		id += "\x00" + version
	}
	c.ProviderID = record.NewProviderID([]byte(id))
}

// addUsage sets what a call costs. Some parts exceed their totals, as in a provider's faulty report.
func (g *Generator) addUsage(c *record.Call) {
	c.Basis = pick(g, spend.Tokens, spend.Tokens, spend.Tokens, spend.Requests, spend.Nothing)
	c.Input = pick(g, c.Request.InputTokens, longPrompt, longPrompt+1, 0)
	c.Output = pick(g, g.random.Int64N(500), 0)
	c.Cached = pick(g, 0, g.random.Int64N(longPrompt))
	c.CacheWrite = pick(g, 0, g.random.Int64N(300))
	var used wire.Usage
	used.Tier = pick(g, "", "", order.TierStandard, order.TierFlex)
	used.Region = pick(g, "", "", "us")
	used.Reasoning = pick(g, 0, g.random.Int64N(200))
	used.CacheWrite1h = pick(g, 0, 0, g.random.Int64N(100))
	used.Searches = pick[int64](g, 0, 0, 0, 2)
	if g.isOneIn(30) {
		used.Steps = &[]wire.Step{{Model: "advisor", Input: 50, Output: 5}, {Input: 10}}
	}
	c.Billing = record.NewBilling(&used, pick(g, nil, nil, &order.Breakdown{Tier: order.TierPriority}, &order.Breakdown{Images: 2}))
}

// addActivity sets a call's agent session, its tool calls, and whether it was declined.
func (g *Generator) addActivity(c *record.Call) {
	if g.isOneIn(3) {
		c.Session = pick(g, Sessions...)
		c.Hook = pick(g, "", "", "codex")
	}
	c.Marks = markcheck.NewKnown(pick(g, mark.Unchecked, mark.Absent, mark.Present))
	c.Trouble = pick(g, "", order.TroubleEmpty, order.TroubleStalled)
	c.Tools = calledtools.List{Incomplete: g.isOneIn(40)}
	for _, name := range pickSome(g, 5, Tools...) {
		tool := order.CalledTool{Name: name, Server: pick(g, "", "", "mailer", "files"), Unchecked: g.isOneIn(10)}
		if g.isOneIn(4) {
			tool.Matched = []string{"sql"}
			tool.Rules = []string{"DROP TABLE"}
			tool.Result = pick(g, "", order.CallRefused)
		}
		c.Tools.Calls = append(c.Tools.Calls, tool)
		c.ToolCalls++
	}
}
