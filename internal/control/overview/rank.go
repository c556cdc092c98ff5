package overview

import (
	"cmp"
	"slices"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

// rank is a group of waiting items. Lower ranks come first.
type rank int

const (
	rankControl  rank = iota // The control plane may be unable to act, or may have lost some of what is below.
	rankHeld                 // A caller waits, and is refused within minutes.
	rankApproval             // Another operator waits.
	rankFailed               // A correction does not work, although someone relies on it.
	rankHarm                 // Traffic, users or data are being harmed.
	rankDegraded             // Something has failed, but no harm is known.
	rankOther
	rankUnlisted // Any caller can cause these with a typing error.
	rankChore
)

var ranksByKind = map[string]rank{
	"control":     rankControl,
	"ledger":      rankControl,
	"backup":      rankControl,
	"restored":    rankControl,
	"hold":        rankHeld,
	"approval":    rankApproval,
	"probe":       rankFailed,
	"actuator":    rankFailed,
	"agent":       rankHarm,
	"outage":      rankDegraded,
	"failover":    rankDegraded,
	"source":      rankDegraded,
	"restoration": rankDegraded,
	"unlisted":    rankUnlisted,
}

// choreKinds lists the kinds whose items are all chores.
var choreKinds = []string{"after-action", "detector", "drill", "plan", "review"}

type itemKey struct{ kind, id string }

// noteHarm records that the harm of an item is still going on.
func (m *maker) noteHarm(item *api.WaitingItem) {
	if m.harming == nil {
		m.harming = map[itemKey]bool{}
	}
	m.harming[itemKey{item.Kind, item.ID}] = true
}

// addOwnProblems adds the items about the control plane and the gateways.
func (m *maker) addOwnProblems() {
	out := m.out
	out.Waiting = slices.Concat(m.listFaults(), out.Waiting, m.gateways())
	if out.Trouble != "" {
		out.Waiting = slices.Insert(out.Waiting, 0, api.WaitingItem{Kind: "control", Late: true, Says: out.Trouble})
	}
	if out.Cluster.Warning != "" {
		out.Waiting = append(out.Waiting, api.WaitingItem{Kind: "cluster", Says: out.Cluster.Warning})
	}
}

func (m *maker) findRank(item *api.WaitingItem) rank {
	switch {
	case item.Chore:
		return rankChore
	case item.Exercise:
		return rankOther
	case m.harming[itemKey{item.Kind, item.ID}]:
		return rankHarm
	case item.Kind == "gateway" && item.Late:
		return rankDegraded
	}
	if r, isListed := ranksByKind[item.Kind]; isListed {
		return r
	}
	return rankOther
}

// rankItems marks the chores, and sorts the items by rank. Within a rank, harm is sorted by its severity, and kinds keep
// the order in which they were read.
func (m *maker) rankItems() {
	items := m.out.Waiting
	positions := map[string]int{}
	for i := range slices.Backward(items) {
		item := &items[i]
		item.Chore = item.Chore || slices.Contains(choreKinds, item.Kind) && !item.Exercise
		positions[item.Kind] = i
	}
	slices.SortStableFunc(items, func(a, b api.WaitingItem) int {
		rankOfA := m.findRank(&a)
		order := cmp.Compare(rankOfA, m.findRank(&b))
		if order == 0 && rankOfA == rankHarm {
			order = cmp.Compare(rateHarm(&a), rateHarm(&b))
		}
		return cmp.Or(order, cmp.Compare(positions[a.Kind], positions[b.Kind]), compareWithinKind(&a, &b))
	})
}

// rateHarm returns an item's severity. An outage or an agent without a case counts as much as its case would.
func rateHarm(item *api.WaitingItem) string { return cmp.Or(item.Severity, string(incident.Sev3)) }

// compareWithinKind puts the reader's own items first, then overdue ones, and then sorts by deadline.
func compareWithinKind(a, b *api.WaitingItem) int {
	switch {
	case a.Yours != b.Yours:
		return first(a.Yours)
	case a.Late != b.Late:
		return first(a.Late)
	case a.Due.IsZero() != b.Due.IsZero():
		return first(b.Due.IsZero())
	}
	return a.Due.Compare(b.Due)
}
