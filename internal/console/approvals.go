package console

import (
	"cmp"
	"slices"
	"strconv"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/values"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func approvalRoutes() []route {
	return []route{
		{"GET /approvals", (*visit).listApprovals},
		{"GET /approvals/{id}", (*visit).approval},
		{"POST /approvals/{id}", postApproval},
	}
}

const (
	approvalsPerPage = 40
	heldOnApprovals  = 5
	affectedShown    = 6 // corrections whose values one page shows
)

// approvalView is an approval request as pages name it.
type approvalView struct{ api.PendingAct }

// Heading returns a short name. Says has the details.
func (a approvalView) Heading() string {
	corrections := listNames(values.SelectCorrectionIDs(append([]string{a.Subject}, a.Subjects...)))
	return cmp.Or(map[string]string{
		"lift":        "Lift " + corrections,
		"except":      "Add an exception to " + corrections,
		"level":       "Lower the level of " + corrections,
		"restoration": "Restore access restricted by " + corrections,
		"restore":     "Revert corrections",
		"evaluate":    "Run eval " + a.Subject,
	}[a.Do], words.Shorten(capital(a.Says), maxRowText))
}

// Left returns how many approvals are still needed.
func (a approvalView) Left() int { return max(0, a.Takes.Approvals-a.Counted) }

func newApprovalView(a api.PendingAct) approvalView { return approvalView{a} }

// approvalsData is a page of the list of approval requests.
type approvalsData struct {
	Rows     []approvalView
	All      bool // not only the pending ones
	Total    int
	NextPage int // offset; 0: this is the last page

	Unconfirmed []api.Correction
	MoreDue     bool // there may be further unconfirmed corrections

	Held      []heldRow // the requests that a filter has held longest
	HeldTotal int
}

func (v *visit) listApprovals() error {
	q := v.r.URL.Query()
	d := &approvalsData{All: q.Get("state") == "all"}
	approvals := ops.Call(ops.ListApprovals)
	if !d.All {
		approvals = approvals.With("state", "open")
	}
	list, err := fetch(v, approvals)
	if err != nil {
		return err
	}
	d.Total = len(list.Approvals)
	from, _ := strconv.Atoi(q.Get("offset"))
	if from < 0 || from >= d.Total {
		from = 0
	}
	to := min(from+approvalsPerPage, d.Total)
	if to < d.Total {
		d.NextPage = to
	}
	d.Rows = slicesx.Map(list.Approvals[from:to], newApprovalView)
	request := ops.Call(ops.ListCorrections).
		With("due", "true").
		With("brief", "true").
		With("order", "newest").
		With("limit", "30")
	due, err := fetch(v, request)
	if err != nil {
		return err
	}
	d.MoreDue = due.Next != ""
	d.Unconfirmed = slices.DeleteFunc(due.Corrections, func(c api.Correction) bool {
		return c.Ratification == nil || c.Ratification.State == "ratified" || c.With != ""
	})
	if held, err := v.fetchHolds(); err == nil { // Approving must work without this list.
		d.HeldTotal = len(held.Holds)
		shown := held.Holds[:min(d.HeldTotal, heldOnApprovals)]
		_ = v.addSteps(shown) // The hold's own page reports an error.
		d.Held = v.newHeldRows(shown, incidentForm{})
	}
	return v.show("approvals", "approvals", "Approvals", d)
}

// affectedCorrections are the corrections that a decision is about.
type affectedCorrections struct {
	Planned     []*correction.Correction // with the values that the decision gives them
	MorePlanned int                      // how many of those do not fit on the page
	Shown       []api.Correction         // with their current values
	Others      []string                 // IDs of those that do not fit on the page, or could not be read
}

// Linked returns those of Others that the page links to.
func (a affectedCorrections) Linked() []string { return a.Others[:min(len(a.Others), 100)] }

// readAffected reads the corrections with these IDs, except those whose values are about to be replaced by planned ones.
func (v *visit) readAffected(ids []string, planned []*correction.Correction) (a affectedCorrections) {
	a.Planned = planned[:min(len(planned), affectedShown)]
	a.MorePlanned = len(planned) - len(a.Planned)
	ids = slices.DeleteFunc(ids, func(id string) bool {
		return slices.ContainsFunc(planned, func(c *correction.Correction) bool { return c.ID == id })
	})
	for i, id := range ids {
		if len(a.Planned)+i < affectedShown {
			if c, err := fetch(v, ops.Call(ops.GetCorrection, id)); err == nil {
				a.Shown = append(a.Shown, c)
				continue
			}
		}
		a.Others = append(a.Others, id)
	}
	return a
}

// approvalData is the page of an approval request.
type approvalData struct {
	approvalView
	Affected    affectedCorrections
	Restoration *api.Restoration    // only if the request is to start it, so that its stages are the requested ones
	Eval        *api.EvaluationView // that the request is to run
	EvalValues  values.Rows         // nil if its file cannot be read
	Stages      []requestedStage
	cannotMatch bool           // nothing checks the requests of these stages
	Others      []approvalView // pending requests that the reader can approve, oldest first
	Form        incidentForm
}

func (d *approvalData) exercise() bool { return d.Exercise }

// Impact returns what the request says about traffic, unless a warning or the list of stages says the same.
func (d *approvalData) Impact() []api.AffectedTraffic {
	return slices.DeleteFunc(slices.Clone(d.Traffic), func(t api.AffectedTraffic) bool {
		return t.Stage > 0 && t.Requests != nil && d.Stages != nil ||
			slices.ContainsFunc(d.Warnings, func(w api.Warning) bool { return w.Detail == t.Says })
	})
}

func (v *visit) approval() error { return v.showApproval(incidentForm{}) }

func (v *visit) showApproval(form incidentForm) error {
	a, err := fetch(v, ops.Call(ops.GetApproval, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d := &approvalData{approvalView: approvalView{a}, Form: form}
	subjects := slices.Concat([]string{a.Subject}, a.Subjects, a.Corrections)
	var planned []*correction.Correction
	for _, change := range a.Changes {
		if change.Correction != nil && change.What != api.ChangeEnds {
			planned = append(planned, change.Correction)
		} else if change.What != api.ChangeBegins {
			subjects = append(subjects, change.Subject)
		}
	}
	d.Affected = v.readAffected(values.SelectCorrectionIDs(subjects), planned)

	// The page does not depend on the rest, because the request itself describes all that it changes.
	switch a.Do {
	case "restoration":
		r, err := fetchPointer(v, ops.Call(ops.GetRestoration, a.Subject))
		if err == nil && a.State == "open" && len(r.History) == 1 { // a later request may replace the stages
			d.Restoration = r
		}
		if err == nil {
			d.Stages = d.listStages(r)
			d.cannotMatch = r.CannotMatch() && slices.ContainsFunc(a.Warnings, func(w api.Warning) bool { return w.Code == "not_watched" })
		}
	case "evaluate":
		if eval, err := fetchPointer(v, ops.Call(ops.GetEvaluation, a.Subject)); err == nil {
			d.Eval = eval
			d.EvalValues, _ = fetchEvalValues(v, &eval.EvaluationCase) // The page warns if they are missing.
		}
	}
	pending, _ := fetch(v, ops.Call(ops.ListApprovals).With("state", "open"))
	for _, other := range slices.Backward(pending.Approvals) {
		if other.ID != a.ID && other.YourWord == "" && len(d.Others) < 3 {
			d.Others = append(d.Others, approvalView{other})
		}
	}
	return v.show("approval", "approvals", d.Heading(), d)
}

// postApproval approves, declines or withdraws a request.
func postApproval(v *visit) error {
	id := v.r.PathValue("id")
	do := v.r.PostFormValue("do")
	reason := v.trimmedField("reason")
	reject := func(why string) error { return v.showApproval(incidentForm{do, v.r.PostForm, why}) }

	var request ops.Request[api.PendingAct]
	switch do {
	case "approve":
		request = ops.Send(ops.GiveApproval, api.Approve{Reason: reason}, id)
	case "decline":
		if reason == "" {
			return reject("Enter a reason for declining. The requester will see it.")
		}
		request = ops.Send(ops.DeclineApproval, api.Lift{Reason: reason}, id)
	case "withdraw":
		request = ops.Send(ops.WithdrawApproval, api.Lift{Reason: reason}, id)
	default:
		return reject("Choose whether to approve or decline the request.")
	}
	_, err := send(v, request)
	if p := correctable(err); p != nil {
		return reject(explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Approval.Link(id))
}

// fetchEvalValues downloads the file of an eval and lists its settings.
func fetchEvalValues(v *visit, eval *api.EvaluationCase) (values.Rows, error) {
	if len(eval.From) > 0 { // Its file is a transcript, which nobody should read by opening a page.
		return values.Rows{{Label: "Replays", Values: eval.From}}, nil
	}
	file, err := ops.Call(ops.GetAttachment, eval.Incident, eval.Attachment).Message.Open(v.r.Context(), v.client())
	if err != nil {
		return nil, err
	}
	defer file.Body.Close()
	return values.ReadEval(file.Body)
}
