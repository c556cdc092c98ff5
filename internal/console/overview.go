package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/domain/execution/stoprows"
	"andon/internal/domain/monitoring/incident"
	problems "andon/internal/domain/monitoring/problem"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func overviewRoutes() []route {
	return []route{
		{"GET /{$}", (*visit).overview},
		{"GET /traffic", (*visit).overview},
		{"POST /backup-warning/dismiss", (*visit).dismissRestore},
	}
}

// How many incidents and gateways the overview names.
const (
	overviewIncidents = 3
	overviewGateways  = 4
)

type overviewData struct {
	LateIncidents map[string]bool // by ID

	Incidents     []api.OpenIncident // the most severe of those that are not resolved
	MoreIncidents int
	Card          *trafficCard
	Gateways      []api.Point // those with problems first

	Attention   []attentionRow
	Others      []attentionRow
	OthersCount int
	Chores      []attentionRow
	ChoresLine  string

	Hidden          []string // the parts that the reader's role cannot view
	SetupIncomplete bool
}

func (v *visit) overview() error {
	o, err := v.summary()
	if err != nil {
		return err
	}
	card, err := v.readTrafficCard("", stoprows.Merge(o.Corrections))
	if err != nil {
		return err
	}
	// Looking for a first request waits for every gateway, so all of them must just have responded.
	if t := card.traffic; t != nil && len(t.Models)+len(t.Missing) == 0 {
		if first, err := v.first(o); err != nil {
			return err
		} else if first != nil {
			return v.around(http.StatusOK, "first", "overview", "Set up", o, first)
		}
	}
	// The card's own figures go by outcomes, which count declined, empty, stalled and rejected requests as served.
	if o.Recent != nil && o.Recent.Declined+o.Recent.Failed > 0 {
		card.Recent = o.Recent
	}
	d := &overviewData{Card: card, Incidents: worst(o.Incidents), Gateways: sortGateways(o.Points)[:min(len(o.Points), overviewGateways)]}
	d.MoreIncidents = len(listUnresolved(o.Incidents)) + o.MoreIncidents - len(d.Incidents)
	d.splitWaiting(o)
	d.Hidden = slicesx.Map(o.Hidden, words.NameOverviewPart)
	setup, _ := fetch(v, ops.Call(ops.GetSetup).WithFlag("skip_traffic", true).WithFlag("skip_production", true)) // It only adds a link.
	d.SetupIncomplete = slices.ContainsFunc(setup.Steps, api.SetupStep.IsNeeded)
	request := ops.Call(ops.ListCorrections).
		With("state", "lifted", "expired").
		With("order", "newest").
		With("brief", "true").
		With("limit", "4")
	if ended, err := fetch(v, request); err == nil {
		d.Card.markEnded(ended.Corrections)
	}
	return v.around(http.StatusOK, "overview", "overview", "Overview", o, d)
}

// splitWaiting separates what the reader should see from what someone else is taking care of, and from chores.
// Everyone sees what is late or broken.
func (d *overviewData) splitWaiting(o *api.Overview) {
	var attention, others, chores []api.WaitingItem
	d.LateIncidents = map[string]bool{}
	counts, truncated := map[string]int{}, map[string]bool{}
	for _, t := range o.Waiting {
		counts[t.Kind]++
		truncated[t.Kind] = counts[t.Kind] >= listed && o.MoreYours+o.MoreOthers > 0
		hasBanner := t.Kind == problems.Incident.Name && slices.ContainsFunc(d.Incidents, func(i api.OpenIncident) bool { return i.ID == t.ID })
		switch {
		case hasBanner: // The banner says what is next.
			d.LateIncidents[t.ID] = t.Late
		case t.Chore:
			chores = append(chores, t)
		case t.Yours || t.Late || t.For == "":
			attention = append(attention, t)
		default:
			others = append(others, t)
		}
	}
	d.Attention = groupAttention(attention, truncated)
	d.Others = groupAttention(others, truncated)
	d.OthersCount = len(others) + o.MoreOthers
	d.Chores = groupAttention(chores, truncated)
	d.ChoresLine = api.DescribeChores(chores)
	if len(attention) > 0 {
		first := attention[0]
		outranksIncidents := first.Kind == problems.Hold.Name || first.Kind == problems.Approval.Name || first.Case != "" && first.Late ||
			first.Harm && first.Kind != problems.Incident.Name
		d.Attention[0].IsMain = first.Yours && (outranksIncidents || len(d.Incidents) == 0)
	}
}

// HasMainRow reports whether the page's main button is in the list of items, and not on an incident's banner.
func (d *overviewData) HasMainRow() bool { return len(d.Attention) > 0 && d.Attention[0].IsMain }

func listUnresolved(all []api.OpenIncident) []api.OpenIncident {
	return slices.DeleteFunc(slices.Clone(all), func(i api.OpenIncident) bool { return i.Status == incident.StatusResolved })
}

// worst returns the first of the unresolved incidents, the worst first and exercises last.
func worst(all []api.OpenIncident) []api.OpenIncident {
	out := listUnresolved(all)
	slices.SortStableFunc(out, func(a, b api.OpenIncident) int {
		drill := func(i api.OpenIncident) int { return strings.Compare(string(i.Kind), string(incident.Real)) } // "exercise" comes before "incident"
		return cmp.Or(cmp.Compare(drill(b), drill(a)), strings.Compare(string(a.Severity), string(b.Severity)))
	})
	return out[:min(len(out), overviewIncidents)]
}

// genuine returns how many incidents are open, without the listed exercises.
func genuine(o *api.Overview) int {
	n := o.MoreIncidents
	for i := range o.Incidents {
		if o.Incidents[i].Kind != incident.Exercise {
			n++
		}
	}
	return n
}
