// Package conduct turns the tool calls of agents into the signals session.dangerous and session.loop.
//
// Guarantees:
//   - It sees only the names of rules and keyed hashes of calls, and stores nothing on disk.
//   - A call that Andon refused, or that an operator allowed, causes no signal and is no part of a loop.
//   - If the proxy and a hook of this gateway both see a call, there is one signal, and the hook's decision counts.
//   - Memory is bounded, whatever sessions callers invent.
//   - No request waits for it, except a check that is already held for an operator.
package conduct

import (
	"hash/maphash"
	"strconv"
	"sync"
	"time"

	"andon/internal/domain/execution/ready"
	"andon/internal/gateway/calledtools"
	"andon/internal/lib/loops"
	"andon/order"
	"andon/signaltype"
)

// maxSequences is how many sequences of calls are followed at least. At most twice as many are kept.
const maxSequences = 1 << 15

// Step says where the tool calls of one response, or of one hook's check, come from.
type Step struct {
	Org, Key, Model, Request string
	User                     string // the name, not the pseudonym

	// Session is the top session of the agent, which a stop has to name. It is "" if the calls belong to none.
	Session string
	// Sequence tells the session or subagent that made the calls from the caller's others. It is "" if no other step
	// can continue this one.
	Sequence string
	// Restarts means that the earlier steps of the sequence were another conversation.
	Restarts bool

	Began  time.Time
	AtHook bool
	// Passed means that Andon let the response or the check through. A single call can still have a Result.
	Passed bool
}

// Watcher follows the agents of one gateway. It is safe for concurrent use.
type Watcher struct {
	report   func(user string, s order.GatewaySignal)
	hasHooks bool
	seed     maphash.Seed

	mu              sync.Mutex
	recent, earlier map[uint64]*loops.Finder // by a hash of the sequence
	unpaired        []*finding               // oldest first
	held            map[*Step]bool           // the checks that wait for an operator
}

// NewWatcher returns a watcher that passes its signals to report, which must not block. hasHooks says whether the
// gateway answers the hooks of agents.
func NewWatcher(report func(user string, s order.GatewaySignal), hasHooks bool) *Watcher {
	return &Watcher{report: report, hasHooks: hasHooks, seed: maphash.MakeSeed(), held: map[*Step]bool{}}
}

// AddCalls looks at the checked tool calls of a step. The watcher keeps step.
func (w *Watcher) AddCalls(step *Step, tools *calledtools.List, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	passedUnasked := step.Passed
	for _, call := range tools.Calls {
		passedUnasked = passedUnasked && call.Result == ""
		if rule := findWorstRule(call.Rules); rule != nil {
			w.addFinding(&finding{
				step:      step,
				kind:      signaltype.SessionDangerous,
				rule:      rule.Name,
				data:      describeRule(rule),
				isSettled: !step.Passed || call.Result != "",
			}, now)
		}
	}
	if !passedUnasked {
		return
	}
	if cycle := w.findLoop(step, tools); cycle > 0 {
		data := map[string]string{"cycle": strconv.Itoa(cycle)}
		w.addFinding(&finding{step: step, kind: signaltype.SessionLoop, data: data}, now)
	}
}

// findWorstRule returns the first named rule, or else the first general one. It returns nil if all rules are local.
func findWorstRule(names []string) (worst *ready.Rule) {
	for _, name := range names {
		rule := ready.FindRule(name)
		if rule == nil || rule.IsLocal {
			continue
		}
		if worst == nil || worst.IsGeneral && !rule.IsGeneral {
			worst = rule
		}
	}
	return worst
}

func describeRule(rule *ready.Rule) map[string]string {
	kind := signaltype.RuleNamed
	if rule.IsGeneral {
		kind = signaltype.RuleGeneral
	}
	return map[string]string{"rule": rule.Name, "set": rule.Set, "rule_kind": kind}
}

// findLoop returns the number of calls in the cycle if a step's calls complete a loop, and otherwise 0.
func (w *Watcher) findLoop(step *Step, tools *calledtools.List) (cycle int) {
	finder := w.loadFinder(step)
	hasUnreadCalls := tools.Hashes == nil && (len(tools.Calls) > 0 || tools.Incomplete)
	if step.Restarts || hasUnreadCalls {
		*finder = loops.Finder{}
	}
	for _, hash := range tools.Hashes {
		cycle = max(cycle, finder.Add(hash))
	}
	return cycle
}

// loadFinder returns the finder of a step's sequence. The proxy and the hooks each have their own, because agents
// rename tools and change arguments between the two, so their calls cannot be compared.
func (w *Watcher) loadFinder(step *Step) *loops.Finder {
	if step.Sequence == "" {
		return new(loops.Finder)
	}
	key := maphash.Comparable(w.seed, [...]string{step.Org, step.Key, step.Sequence, step.nameEndpoint()})
	if finder := w.recent[key]; finder != nil {
		return finder
	}
	finder := w.earlier[key]
	if finder == nil {
		finder = new(loops.Finder)
	}
	if w.recent == nil || len(w.recent) >= maxSequences {
		w.earlier = w.recent
		w.recent = map[uint64]*loops.Finder{}
	}
	w.recent[key] = finder
	return finder
}

func (s *Step) nameEndpoint() string {
	if s.AtHook {
		return signaltype.SeenAtHook
	}
	return signaltype.SeenInResponse
}
