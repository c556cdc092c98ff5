package problem

import (
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// RenewalAdvice says how to replace a filter that has an earlier release's built-in rules.
const RenewalAdvice = "To use the current rules, create the filter again with --ready, and then lift the old one"

// FindInFleet returns the problems that the gateways and the unended corrections show by themselves.
// former has the unchecked tool calls of gateways that have left or restarted.
func FindInFleet(gateways []api.Point, corrections []api.Correction, former ...api.Point) []api.WaitingItem {
	return slices.Concat(
		findUnrecordedOrders(gateways),
		findIneffectiveExceptions(corrections),
		findMissingHooks(gateways),
		findOlderGateways(gateways),
		findOlderRules(gateways, corrections),
		findUncheckedCalls(slices.Concat(gateways, former)),
		findSpreadSessions(gateways),
	)
}

// findUnrecordedOrders returns the emergency orders that gateways obey, and that the control plane has not taken over.
// They are in no list of corrections, and nobody can lift them.
func findUnrecordedOrders(gateways []api.Point) (items []api.WaitingItem) {
	holders := map[string][]*api.Point{}
	for i := range gateways {
		for _, id := range gateways[i].Emergencies {
			holders[id] = append(holders[id], &gateways[i])
		}
	}
	advice := "If this persists, add the public key that signed the order to the control plane's gateway.emergency_trust setting, and restart the control plane"
	if slices.ContainsFunc(gateways, func(p api.Point) bool { return p.IsOlder }) {
		advice = "The control plane cannot record an order that an older gateway could not enforce, so upgrade or delete those gateways. " + advice
	}
	for _, id := range slices.Sorted(maps.Keys(holders)) {
		items = append(items, api.WaitingItem{
			Kind:   Emergency.Name,
			ID:     id,
			Late:   true,
			Says:   describeUnrecordedOrder(id, holders[id]) + ". " + advice,
			Action: words.ListGateways.With(),
			Route:  ops.ListPoints.Spec.RequestLine(),
		})
	}
	return items
}

// maxNames limits the gateways or corrections that one sentence names.
const maxNames = 5

// describeUnrecordedOrder says where an emergency order is enforced, and where it is only observed.
func describeUnrecordedOrder(id string, holders []*api.Point) string {
	var enforcing, observing, sentences []string
	for _, p := range holders {
		gateway := effect.Gateway{Observes: p.Mode == order.ModeObserve, Endpoints: p.Endpoints}
		if gateway.CanRefuse() {
			enforcing = append(enforcing, p.Name)
		} else {
			observing = append(observing, p.Name)
		}
	}
	subject := "Emergency order " + id
	if len(enforcing) > 0 {
		sentences = append(sentences, subject+" is enforced by "+words.Few(enforcing, maxNames)+", but you cannot lift it until the control plane has recorded it")
	}
	if len(observing) > 0 {
		sentences = append(sentences, subject+" is only observed by "+words.Few(observing, maxNames)+", where requests are still served")
	}
	if len(enforcing) == 0 {
		sentences = append(sentences, "The control plane has not recorded it")
	}
	return strings.Join(sentences, ". ")
}

// findIneffectiveExceptions returns an item for each exception that exempts nobody.
func findIneffectiveExceptions(corrections []api.Correction) (items []api.WaitingItem) {
	for i := range corrections {
		v := &corrections[i]
		for _, text := range v.Unspared() {
			items = append(items, api.WaitingItem{
				Kind:   Exception.Name,
				ID:     v.ID,
				Says:   "Correction " + v.ID + ": " + text,
				Action: words.ShowCorrection.On(v.ID),
				Route:  ops.GetCorrection.Spec.RequestLine(v.ID),
			})
		}
	}
	return items
}

// findMissingHooks returns one item for the gateways without agent hooks, if other gateways have them.
func findMissingHooks(gateways []api.Point) []api.WaitingItem {
	isAgentHook := func(e order.Endpoint) bool { return e.Type == order.EndpointAgentHooks }
	var missing []string
	usesHooks := false
	for i := range gateways {
		p := &gateways[i]
		hasReported := p.State == "synced" || !p.LastSeen.IsZero()
		if slices.ContainsFunc(p.Endpoints, isAgentHook) {
			usesHooks = true
		} else if hasReported {
			missing = append(missing, p.Name)
		}
	}
	if !usesHooks || len(missing) == 0 {
		return nil
	}
	says := "Agent hooks are off on " + words.Few(missing, maxNames) + ", so checks that are sent there fail. To turn them on, set gateway.hooks.agents to true"
	return []api.WaitingItem{{Kind: Hooks.Name, Says: says}}
}

// findOlderGateways returns one item for all gateways with an older protocol.
func findOlderGateways(gateways []api.Point) []api.WaitingItem {
	var names []string
	for _, p := range gateways {
		if p.IsOlder {
			names = append(names, p.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []api.WaitingItem{{
		Kind:   Gateway.Name,
		Says:   "Andon cannot verify any correction, because " + DescribeOlderGateways(names),
		Action: Gateway.List,
		Route:  ops.ListPoints.Spec.RequestLine(),
	}}
}

// DescribeOlderGateways says that gateways run an older release, and what to do. It can follow "because".
func DescribeOlderGateways(names []string) string {
	if len(names) == 1 {
		return "gateway " + names[0] + " runs an older release than the control plane. Upgrade it, or delete it if it is shut down permanently"
	}
	return "the gateways " + words.Few(names, maxNames) + " run an older release than the control plane. Upgrade them, or delete those that are shut down permanently"
}

// findOlderRules returns one item for the filters that have an earlier release's patterns instead of the built-in
// rules. Renewing them helps only once every gateway has been upgraded.
func findOlderRules(gateways []api.Point, corrections []api.Correction) []api.WaitingItem {
	var ids []string
	for i := range corrections {
		if ready.HasOlderPatterns(&corrections[i].Params) {
			ids = append(ids, corrections[i].ID)
		}
	}
	if len(ids) == 0 || len(findOlderGateways(gateways)) > 0 {
		return nil
	}
	says := "An older version of the built-in rules is still used by " + words.Few(ids, maxNames) + ". " + RenewalAdvice
	return []api.WaitingItem{{Kind: OlderRules.Name, ID: ids[0], Says: says}}
}

// findUncheckedCalls returns one item for the recent tool calls that gateways have not fully checked.
func findUncheckedCalls(gateways []api.Point) []api.WaitingItem {
	var names []string
	var total int64
	var largest order.UncheckedCalls
	for i := range gateways {
		report := gateways[i].UncheckedCalls
		if report.Count > 0 {
			names = slicesx.AppendUnique(names, gateways[i].Name)
			total += report.Count
		}
		if report.Count > largest.Count {
			largest = report
		}
	}
	if total == 0 {
		return nil
	}
	item := api.WaitingItem{
		Kind:    UncheckedCalls.Name,
		Says:    words.Plural(total, "tool call") + " went unchecked on " + words.Few(names, maxNames) + " in the last hour, so Andon may have missed a dangerous command",
		Details: "The arguments were too large or too complex, a caller sent more calls than the gateway could check, or the gateway shut down first",
		Action:  UncheckedCalls.List,
		Route:   ops.ListPoints.Spec.RequestLine(),
	}
	if largest.Request != "" {
		item.Details += ". To find the caller, see request " + largest.Request
		item.Action = words.ExplainRequest.On(largest.Request)
	}
	return []api.WaitingItem{item}
}

// findSpreadSessions returns one item if a load balancer has recently spread agent sessions over several gateways.
func findSpreadSessions(gateways []api.Point) []api.WaitingItem {
	most := 0 // Several gateways report the same session, so their counts cannot be added.
	for i := range gateways {
		most = max(most, gateways[i].SpreadSessions)
	}
	if most == 0 {
		return nil
	}
	return []api.WaitingItem{{
		Kind: SpreadSessions.Name,
		Says: "At least " + words.Plural(int64(most), "agent session") + " alternated between gateways in the last hour, so Andon may have missed a loop or a runaway agent. " +
			"Make your load balancer keep each session on one gateway",
		Details: "A new session cap also misses earlier steps at other gateways, an allowed request can be held again, and reviews and transcripts are repeated. " +
			"See docs/operations/gateways.md",
		Action: SpreadSessions.List,
		Route:  ops.ListPoints.Spec.RequestLine(),
	}}
}
