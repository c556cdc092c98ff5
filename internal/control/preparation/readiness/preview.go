package readiness

import (
	"slices"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// maxNamedCorrections is how many corrections a sentence of a preview names.
const maxNamedCorrections = 10

// previewedActs are the acts that a preview describes, apart from lifting corrections.
var previewedActs = []struct {
	act  authority.Act
	text string
}{
	{authority.Tighten, "apply every kind of correction"},
	{authority.ApplyPlan, "change the plan"},
	{authority.Staff, "assign roles"},
	{authority.Decide, "make incident decisions"},
	{authority.Disclose, "finalize filings"},
	{authority.Disclose, "warn peers"},
	{authority.Unmask, "unmask users"},
	{authority.Unmask, "erase personal data"},
	{authority.Rekey, "replace signing keys"},
}

// previewPlan says what the caller can do alone now, but no longer could under a plan.
func (c *Service) previewPlan(cl *core.Call, b api.NewPlan) (api.PlanPreview, error) {
	p, err := parseNewPlan(b.Plan)
	if err != nil {
		return api.PlanPreview{}, err
	}
	if err := cl.Pseudonymizer.Apply(p); err != nil {
		return api.PlanPreview{}, err
	}
	return core.Read(c.Core, func(s *state.State) api.PlanPreview {
		losses := lossFinder{state: s, operator: cl.Op, plan: p, preview: api.PlanPreview{Restrictions: []string{}, Corrections: []string{}}}
		now := c.EarliestNow()
		losses.addLifts(slicesx.Filter(c.Unended(s), func(r *state.Record) bool { return !r.Status(now).Ended() }))
		losses.addOtherActs()
		losses.addMissingApprovers()
		return losses.preview
	}), nil
}

// loss is what a plan changes for an act that the operator can do alone today.
type loss struct {
	approvals   int // how many others must approve first
	isForbidden bool
}

// describe returns a sentence about the loss for an act, such as "lift c-1".
func (l loss) describe(start, act string) string {
	switch {
	case l.isForbidden:
		return start + " cannot " + act + ", because the plan does not allow that for your role."
	case l.approvals == 1:
		return start + " cannot " + act + " without a second operator."
	}
	return start + " cannot " + act + " without the approval of " + words.Plural(int64(l.approvals), "other operator") + "."
}

// lossFinder compares the active approval rules with those of a plan, for one operator.
type lossFinder struct {
	state    *state.State
	operator *state.Operator
	plan     *plan.Plan

	preview        api.PlanPreview
	lacksApprovers bool
	unenrolled     []string // operators who could approve if they had enrolled
}

// find returns what the operator loses for one question. The zero value means nothing.
func (f *lossFinder) find(q authority.Question) loss {
	if q.Shadow { // No approval rule applies to a correction that only counts requests.
		return loss{}
	}
	before := core.Ask(f.state, q)
	after := authority.Ask(f.plan.Authority, true, q)
	isConfirmedLater := q.Act == authority.Tighten
	switch {
	case !core.MayBy(f.state, &before, f.operator), before.Approvals > 0 && !isConfirmedLater:
		return loss{}
	case !core.MayBy(f.state, &after, f.operator):
		return loss{isForbidden: true}
	case isConfirmedLater, after.Approvals == 0:
		return loss{}
	}
	approvers, _ := f.state.Eligible(state.FutureSignoff(q.Act, after.Approvers, f.operator.ID))
	if len(approvers.Ready) < after.Approvals {
		_, unenrolled := approvers.Names()
		f.lacksApprovers = true
		f.unenrolled = slicesx.AppendUnique(f.unenrolled, unenrolled...)
	}
	return loss{approvals: after.Approvals}
}

func (f *lossFinder) addLifts(active []*state.Record) {
	var found lossList
	for _, r := range active {
		if l := f.find(core.Question(f.state, authority.Loosen, &r.Correction, r.TrafficShare())); l != (loss{}) {
			found.add(l, r.ID)
			f.preview.Corrections = append(f.preview.Corrections, r.ID)
		}
	}
	if len(found) == 0 {
		found.add(f.find(authority.Question{Act: authority.Loosen}), "a correction")
	}
	for _, group := range found {
		names := group.names
		if more := len(names) - maxNamedCorrections; more > 0 {
			names = append(names[:maxNamedCorrections], words.Plural(int64(more), "other correction"))
		}
		f.addSentence(group.loss, "lift "+words.Either(names))
	}
}

func (f *lossFinder) addOtherActs() {
	var found lossList
	for _, previewed := range previewedActs {
		found.add(f.find(authority.Question{Act: previewed.act}), previewed.text)
	}
	for _, group := range found {
		f.addSentence(group.loss, words.Either(group.names))
	}
}

func (f *lossFinder) addSentence(l loss, act string) {
	start := "You also"
	if len(f.preview.Restrictions) == 0 {
		start = "After this, you"
	}
	f.preview.Restrictions = append(f.preview.Restrictions, l.describe(start, act))
}

func (f *lossFinder) addMissingApprovers() {
	if !f.lacksApprovers {
		return
	}
	sentence := "Too few other operators can give these approvals now. Before you apply the plan, "
	if len(f.unenrolled) > 0 {
		sentence += "ask " + words.And(f.unenrolled) + " to enroll."
	} else {
		sentence += "add an operator who can approve."
	}
	f.preview.Restrictions = append(f.preview.Restrictions, sentence)
}

// lossList groups corrections or acts by their loss, in the order in which they were added.
type lossList []lossGroup

type lossGroup struct {
	loss  loss
	names []string
}

func (list *lossList) add(l loss, name string) {
	if l == (loss{}) {
		return
	}
	i := slices.IndexFunc(*list, func(group lossGroup) bool { return group.loss == l })
	if i < 0 {
		i = len(*list)
		*list = append(*list, lossGroup{loss: l})
	}
	(*list)[i].names = append((*list)[i].names, name)
}
