package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/order"
)

func holdAndReviewRoutes() []route {
	return []route{
		{"GET /holds", (*visit).holds},
		{"POST /holds/{id}", postHold},
		{"GET /reviews", (*visit).reviews},
		{"POST /reviews/{id}", postReview},
	}
}

// holdsShown is how many held requests the page lists.
const holdsShown = 20

// holdDecisions has the two decisions about a held request, by the values of their buttons.
var holdDecisions = map[string]struct {
	op     ops.Op[api.Lift, ops.None]
	result string
}{
	"release": {ops.ReleaseHold, "allowed"},
	"reject":  {ops.RejectHold, "rejected"},
}

// holdsData are the requests that wait for a decision.
type holdsData struct {
	api.HoldList
	Total int
	Form  incidentForm // Act is the ID of the held request
	Ask   *whomToAsk

	Rows    []heldRow
	StopID  string // the correction with which the reader has just stopped the request's agent
	Ended   bool   // the request that the address names is no longer held
	Decided string // "allowed" or "rejected", after the reader's decision

	Status   *api.HoldStatus // of the request that the address names, if it needs no decision any more
	Unlinked *unlinkedStop
}

// heldRow is a held request with what the reader can do about it.
type heldRow struct {
	order.Hold
	Reason    string // as it was typed into a form that was rejected
	Deadline  string // of a paused session
	IsAlone   bool   // the page shows only this request
	MayDecide bool
	MayStop   bool
}

// IsClipped reports whether a tool call's excerpt lacks a part of its arguments.
func (h heldRow) IsClipped() bool { return !strings.HasSuffix(h.Excerpt, h.Arguments) }

// SessionLink returns the address of the request's agent session.
func (h heldRow) SessionLink() string { return linkToAgent(h.Session, h.Org) }

func (v *visit) newHeldRows(holds []order.Hold, form incidentForm) (rows []heldRow) {
	reader, err := v.fetchReader() // The page's frame reports an error.
	mayDecide := err == nil && mayUse(reader, ops.RejectHold.Spec)
	mayStop := mayDecide && mayUse(reader, ops.CreateCorrection.Spec)
	for _, h := range holds {
		row := heldRow{Hold: h, Reason: form.Kept(h.ID, "reason"), MayDecide: mayDecide, MayStop: mayStop}
		if h.Paused {
			row.Deadline = api.DescribePauseDeadline(&h, v.Now())
		}
		rows = append(rows, row)
	}
	return rows
}

func (v *visit) holds() error { return showHolds(v, incidentForm{}) }

func showHolds(v *visit, form incidentForm) error {
	list, err := v.fetchHolds()
	if err != nil {
		return err
	}
	d := &holdsData{HoldList: list, Total: len(list.Holds), Form: form}
	id := v.r.URL.Query().Get("hold")
	d.Decided = holdDecisions[v.r.URL.Query().Get("decided")].result
	if stop := v.r.URL.Query().Get("stop"); isID(kinds.Correction, stop) {
		d.StopID = stop
	}
	i := slices.IndexFunc(d.Holds, func(h order.Hold) bool { return h.ID == id })
	switch {
	case d.Decided != "" || id != "" && i < 0: // A second tap must not hit the buttons of another request.
		d.Holds, d.Ended = nil, d.Decided == ""
		d.Unconfirmed = slices.DeleteFunc(d.Unconfirmed, func(s api.HoldStatus) bool { return s.ID == id })
		d.Status = findHoldStatus(v, id)
		d.offerIncident(v)
	case i >= 0:
		d.Holds = d.Holds[i : i+1]
	default:
		d.Holds = d.Holds[:min(d.Total, holdsShown)]
	}
	err = v.addSteps(d.Holds)
	if err != nil {
		return err
	}
	d.Rows = v.newHeldRows(d.Holds, form)
	if len(d.Rows) == 1 && i >= 0 {
		d.Rows[0].IsAlone = true
	}
	if d.Total > 0 {
		d.Ask = v.askUnlessAllowed(ops.RejectHold.Spec)
	}
	return v.show("holds", "approvals", "Held requests", d)
}

// offerIncident offers to add the stop that a rejection has applied to an incident.
func (d *holdsData) offerIncident(v *visit) {
	id := d.StopID
	if d.Status != nil {
		id = cmp.Or(id, d.Status.Stop)
	}
	if id == "" {
		return
	}
	if stop, err := fetchPointer(v, ops.Call(ops.GetCorrection, id)); err == nil {
		d.Unlinked = v.findUnlinkedStop(stop)
	}
}

// postHold lets a held request through, or refuses it.
func postHold(v *visit) error {
	id := v.r.PathValue("id")
	do := v.r.PostFormValue("do")
	if do == "stop" {
		return rejectAndStop(v, id)
	}
	decision, ok := holdDecisions[do]
	if !ok {
		return showHolds(v, incidentForm{id, v.r.PostForm, "Choose whether to allow or reject the request."})
	}
	reason := cmp.Or(v.trimmedField("reason"), "no reason given") // The caller is waiting, so a reason is optional.
	_, err := send(v, ops.Send(decision.op, api.Lift{Reason: reason}, id))
	if p := correctable(err); p != nil {
		return showHolds(v, incidentForm{id, v.r.PostForm, explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo("/holds?decided=" + do + "&hold=" + url.QueryEscape(id))
}

// rejectAndStop rejects a held request, and stops its agent session. If the stop needs more than a reason, it
// continues with the form for a new correction.
func rejectAndStop(v *visit, id string) error {
	list, err := v.fetchHolds()
	if err != nil {
		return err
	}
	h := slicesx.FindPointer(list.Holds, func(h *order.Hold) bool { return h.ID == id })
	if h == nil || h.Session == "" {
		const why = "The agent was not stopped, because the request is no longer held. You can stop it on the Agents page."
		return showHolds(v, incidentForm{id, v.r.PostForm, why})
	}
	reason := cmp.Or(v.trimmedField("reason"), api.StopAgentReason)
	_, err = send(v, ops.Send(ops.RejectHold, api.Lift{Reason: reason}, id))
	if p := correctable(err); p != nil {
		return showHolds(v, incidentForm{id, v.r.PostForm, "The agent was not stopped. " + explained(p)})
	} else if err != nil {
		return err
	}
	agent := newAgentRow(api.Agent{ID: h.Session, Org: h.Org, Key: h.Key})
	stop := api.NewCorrection{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: agent.StopScope(), Reason: reason}
	made, err := send(v, ops.Send(ops.CreateCorrection, stop).With("wait", waitForGateways))
	if err != nil {
		v.Log.Info("could not stop the agent session of a rejected request", "hold", id, "error", err)
		return v.goTo(agent.StopLink())
	}
	return v.goTo("/holds?" + url.Values{"decided": {"reject"}, "hold": {id}, "stop": {made.ID}}.Encode())
}

// findHoldStatus returns the status of a hold, or nil if it is not known.
func findHoldStatus(v *visit, id string) *api.HoldStatus {
	if id == "" {
		return nil
	}
	status, err := fetchPointer(v, ops.Call(ops.GetHold, id))
	if err != nil {
		return nil
	}
	return status
}

// listHeldBy returns the requests that a filter is holding. It returns none if the reader may not list them.
func listHeldBy(v *visit, filter string) []order.Hold {
	list, _ := fetch(v, ops.Call(ops.ListHolds).With("steps", filter))
	return slices.DeleteFunc(list.Holds, func(h order.Hold) bool { return h.Correction != filter })
}

// reviewsShown is how many open reviews the page lists.
const reviewsShown = 25

// reviewsData are hard stops and uses of break-glass that others review: open ones, then the last
// concluded ones.
type reviewsData struct {
	api.ReviewList
	More bool         // further ones are open
	Form incidentForm // Act is the id of the review
}

func (v *visit) reviews() error { return showReviews(v, incidentForm{}) }

func showReviews(v *visit, form incidentForm) error {
	request := ops.Call(ops.ListReviews).With("state", "open").With("limit", strconv.Itoa(reviewsShown+1))
	list, err := fetch(v, request)
	if err != nil {
		return err
	}
	request = ops.Call(ops.ListReviews).With("state", "concluded").With("limit", strconv.Itoa(listed))
	done, err := fetch(v, request)
	if err != nil {
		return err
	}
	more := len(list.Reviews) > reviewsShown
	list.Reviews = append(list.Reviews[:min(len(list.Reviews), reviewsShown)], done.Reviews...)
	return v.show("reviews", "approvals", "Reviews", &reviewsData{list, more, form})
}

// postReview concludes a review. That cannot be changed, so "not justified" has to be confirmed.
func postReview(v *visit) error {
	id := v.r.PathValue("id")
	if v.r.PostFormValue("finding") == "not_justified" && v.r.PostFormValue("confirmed") == "" {
		return showReviews(v, incidentForm{id, v.r.PostForm, ""})
	}
	conclusion := api.Conclusion{Finding: v.r.PostFormValue("finding"), Statement: v.trimmedField("statement")}
	_, err := send(v, ops.Send(ops.ConcludeReview, conclusion, id))
	if p := correctable(err); p != nil {
		return showReviews(v, incidentForm{id, v.r.PostForm, "The review was not saved. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo("/reviews")
}
