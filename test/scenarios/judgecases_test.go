package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// sketch builds a record by hand, with times in minutes. Each one begins with two healthy minutes of big and embed.
type sketch struct{ record }

// These say what the requests of addTraffic get.
var (
	succeed    = func(*request) {}
	fail       = func(q *request) { q.isAnswered = false }
	hang       = func(q *request) { q.endedAt += 5 * time.Minute }
	failAtAcme = func(q *request) { q.isAnswered = q.org != "acme" }
	failInFlex = func(q *request) {
		q.quirk = usesFlex
		fail(q)
	}
)

func newSketch() *sketch {
	s := &sketch{record{world: world{
		{name: "big", upstream: east, fallback: "small", onFailing: true},
		{name: "small", upstream: west},
		{name: "embed", upstream: north},
		{name: "big-two", upstream: secondAccount, sameAs: "big"},
	}}}
	s.addTraffic(0, 2, "big", succeed)
	s.addTraffic(0, 2, "embed", func(q *request) {
		q.model = "embed"
		q.route = embeddingsRoute
	})
	return s
}

// addTraffic adds 30 requests a minute for big, which reach a target unless that is "". Acme sends two in three.
func (s *sketch) addTraffic(from, until time.Duration, target string, change func(*request)) {
	for at := from*time.Minute + time.Second; at < until*time.Minute; at += 2 * time.Second {
		c := &caller{org: organizations[len(s.requests)%3/2], model: "big", route: chatRoute}
		q := &request{caller: c, sentAt: at, endedAt: at, isAnswered: true}
		change(q)
		if target != "" {
			q.attempts = []attempt{{target: s.world.findDeployment(target), isServed: q.isAnswered}}
		}
		s.requests = append(s.requests, q)
	}
}

// addSecondAccount adds the traffic of big-two's own callers.
func (s *sketch) addSecondAccount(from, until time.Duration, change func(*request)) {
	s.addTraffic(from, until, "big-two", func(q *request) {
		q.model = "big-two"
		change(q)
	})
}

// failBothAccounts lets big and big-two fail from minute 2, with a page at each of these times.
func (s *sketch) failBothAccounts(pages ...time.Duration) {
	s.addTraffic(2, 4, "big", fail)
	s.addSecondAccount(2, 4, fail)
	s.addCase(3, "big")
	for _, at := range pages {
		s.messages = append(s.messages, message{at: at, isPage: true})
	}
}

// failOverToSecondAccount is addFailover after an outage with this status. It does not help, and Andon says so.
func (s *sketch) failOverToSecondAccount(status int) {
	s.addFailover("big-two", fail)
	s.addDoubt(5)
	for _, q := range slicesx.Filter(s.requests, (*request).hasFailed) {
		q.status = status
	}
}

func (s *sketch) addCase(at time.Duration, model string) {
	s.alerts = append(s.alerts, alert{at: at * time.Minute, event: alertevent.Case, Key: model, Model: model})
	s.messages = append(s.messages, message{at: at * time.Minute})
}

func (s *sketch) addDoubt(at time.Duration) {
	s.alerts = append(s.alerts, alert{at: at * time.Minute, event: alertevent.Probe, Correction: "c-1"})
}

// addFailover lets big fail from minute 2, and moves its requests from minute 4 to minute 8.
func (s *sketch) addFailover(fallback string, change func(*request)) {
	const at = 4 * time.Minute
	s.addTraffic(2, 4, "big", fail)
	s.addCase(3, "big")
	s.failovers = []*failover{{id: "c-1", model: "big", fallback: fallback, advisedAt: at, from: at, until: 2 * at}}
	s.addTraffic(4, 8, fallback, change)
}

// judgeCases have the only fault that the judge must find in a record, or none.
var judgeCases = []struct {
	name  string
	fault string
	build func(*sketch)
}{
	{"silent errors", "untold outage", func(s *sketch) { s.addTraffic(2, 5, "big", fail) }},
	{"silent hang", "untold outage", func(s *sketch) { s.addTraffic(2, 5, "big", hang) }},
	{"late alert", "untold outage", func(s *sketch) {
		s.addTraffic(2, 6, "big", fail)
		s.addCase(5, "big")
	}},
	{"only a webhook", "untold outage", func(s *sketch) {
		s.addTraffic(2, 6, "big", fail)
		s.addCase(3, "big")
		s.messages = nil
	}},
	{"short outage", "", func(s *sketch) { s.addTraffic(2, 3, "big", fail) }},
	{"one caller fails", "", func(s *sketch) { s.addTraffic(2, 6, "big", failAtAcme) }},
	{"never worked", "", func(s *sketch) {
		s.requests = nil
		s.addTraffic(0, 6, "big", fail)
	}},
	{"slow model", "", func(s *sketch) {
		s.world[0].kind = thinkingKind
		s.addTraffic(2, 6, "big", hang)
	}},
	{"embedding model for chats", "wrong recommendation", func(s *sketch) {
		s.addFailover("embed", fail)
		s.addDoubt(5)
	}},
	{"fallback known to fail", "wrong recommendation", func(s *sketch) {
		s.addTraffic(2, 3, "small", fail)
		s.addCase(3, "small")
		s.addFailover("small", fail)
	}},
	{"nothing moves", "wrong recommendation", func(s *sketch) {
		s.addFailover("", fail)
		s.addDoubt(5)
	}},
	{"second account after a server error", "wrong recommendation", func(s *sketch) { s.failOverToSecondAccount(503) }},
	{"second account after a quota", "", func(s *sketch) { s.failOverToSecondAccount(429) }},
	{"working account is not used", "unused deployment", func(s *sketch) {
		s.addTraffic(2, 6, "big", fail)
		s.addCase(3, "big")
		s.addSecondAccount(0, 6, succeed)
	}},
	{"working account is used", "", func(s *sketch) {
		s.addFailover("big-two", succeed)
		s.addSecondAccount(0, 6, succeed)
	}},
	{"a page for each account", "separate pages", func(s *sketch) { s.failBothAccounts(150*time.Second, 160*time.Second) }},
	{"one page for both accounts", "", func(s *sketch) { s.failBothAccounts(150 * time.Second) }},
	{"refused command", "refused advice", func(s *sketch) {
		s.commands = []command{{action: words.Failover.With("big"), exitCode: 1}}
	}},
	{"overtaken command", "", func(s *sketch) {
		s.commands = []command{{action: words.Lift.On("c-1", "c-2"), hasEffect: true}, {action: words.Lift.On("c-2"), exitCode: 1}}
	}},
	{"early lift", "harmful advice", func(s *sketch) {
		s.addFailover("small", succeed)
		s.commands = []command{{action: words.Lift.On("c-1"), at: 8 * time.Minute, hasEffect: true}}
		s.addTraffic(8, 9, "big", fail)
	}},
	{"outage just after a command", "", func(s *sketch) {
		s.commands = []command{{action: words.Lift.On("c-1"), at: 2 * time.Minute, hasEffect: true}}
		s.addTraffic(2, 3, "big", fail)
	}},
	{"late doubt", "untold failing fallback", func(s *sketch) {
		s.addFailover("small", fail)
		s.addDoubt(6)
	}},
	{"one moved caller fails", "", func(s *sketch) { s.addFailover("small", failAtAcme) }},
	{"automatic fallback goes down", "untold failing automatic fallback", func(s *sketch) {
		s.addTraffic(2, 3, "big", fail)
		s.addCase(3, "big")
		s.addTraffic(3, 4, "small", succeed)
		s.addTraffic(4, 7, "small", fail)
		for _, q := range slicesx.Filter(s.requests, (*request).hasFailed) {
			q.attempts = append(q.attempts, attempt{target: s.world.findDeployment("big")})
		}
	}},
	{"automatic fallback goes down and is still preferred", "useless automatic failover", func(s *sketch) {
		s.addTraffic(2, 3, "big", fail)
		s.addCase(3, "big")
		s.addTraffic(3, 4, "small", succeed)
		s.addTraffic(4, 7, "small", fail)
		s.addCase(5, "small")
	}},
	{"stays verified", "false verdict", func(s *sketch) {
		s.addFailover("small", fail)
		s.addDoubt(5)
		s.claims = []claim{{4 * time.Minute, "c-1", string(api.VerdictVerified)}}
	}},
	{"doubted in time", "", func(s *sketch) {
		s.addFailover("small", fail)
		s.addDoubt(5)
		s.claims = []claim{{4 * time.Minute, "c-1", string(api.VerdictVerified)}, {5 * time.Minute, "c-1", string(api.VerdictDoubtful)}}
	}},
	{"recovered while failing", "false recovery", func(s *sketch) {
		s.addTraffic(2, 6, "big", fail)
		s.addCase(3, "big")
		s.claims = []claim{{4 * time.Minute, "big", api.OutageRecovered}}
	}},
	{"alert without trouble", "false alert", func(s *sketch) { s.addCase(2, "") }},
	{"alert about another model", "false alert", func(s *sketch) {
		s.addTraffic(2, 3, "big", fail)
		s.addCase(3, "embed")
	}},
	{"alert about mistakes", "false alert", func(s *sketch) {
		s.addTraffic(2, 6, "big", func(q *request) {
			q.quirk = "uses the wrong route"
			fail(q)
		})
		s.addCase(3, "big")
	}},
	{"doubt about a working failover", "false alert", func(s *sketch) {
		s.addFailover("small", succeed)
		s.addDoubt(5)
	}},
	{"page about the flex tier", "false page", func(s *sketch) {
		s.addTraffic(2, 6, "big", failInFlex)
		s.addCase(4, "")
		s.messages[0].isPage = true
	}},
	{"message about the flex tier", "", func(s *sketch) {
		s.addTraffic(2, 6, "big", failInFlex)
		s.addCase(4, "")
	}},
	{"moved by the flex tier", "needless move", func(s *sketch) {
		s.addTraffic(2, 3, "big", failInFlex)
		s.addTraffic(3, 4, "small", succeed)
	}},
	{"the only key fails", "untold outage", func(s *sketch) {
		s.addTraffic(2, 6, "big", func(q *request) {
			q.org = "acme"
			fail(q)
		})
	}},
	{"alert about a new version", "", func(s *sketch) {
		s.addTraffic(2, 3, "big", func(q *request) { q.version = "big-2" })
		s.addCase(3, "")
	}},
}

func TestJudge_FindsEachFaultAndNoOther(t *testing.T) {
	t.Parallel()
	var found []string
	for _, c := range judgeCases {
		s := newSketch()
		c.build(s)
		findings := judgeRecord(&s.record)
		faults := slicesx.Map(findings, func(f finding) string { return f.fault })
		if strings.Join(faults, ", ") != c.fault {
			t.Errorf("%s: want the fault %q, got %v", c.name, c.fault, findings)
		}
		found = append(found, faults...)
	}
	for _, rule := range rules {
		if !slices.Contains(found, rule.fault) {
			t.Errorf("no case has the fault %q; add one to judgeCases", rule.fault)
		}
	}
}
