package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/ops"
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

	Single  bool   // the page shows only the request that its address names
	Ended   bool   // that request is no longer held
	Decided string // "allowed" or "rejected", after the reader's decision

	Status *api.HoldStatus // of the request that the address names, if it needs no decision any more
}

// IsClipped reports whether a tool call's excerpt lacks a part of its arguments.
func (*holdsData) IsClipped(h order.Hold) bool { return !strings.HasSuffix(h.Excerpt, h.Arguments) }

func (v *visit) holds() error { return showHolds(v, incidentForm{}) }

func showHolds(v *visit, form incidentForm) error {
	list, err := fetch(v, ops.Call(ops.ListHolds))
	if err != nil {
		return err
	}
	d := &holdsData{HoldList: list, Total: len(list.Holds), Form: form}
	id := v.r.URL.Query().Get("hold")
	d.Decided = holdDecisions[v.r.URL.Query().Get("decided")].result
	switch i := slices.IndexFunc(d.Holds, func(h order.Hold) bool { return h.ID == id }); {
	case d.Decided != "" || id != "" && i < 0: // A second tap must not hit the buttons of another request.
		d.Holds, d.Ended = nil, d.Decided == ""
		d.Unconfirmed = slices.DeleteFunc(d.Unconfirmed, func(s api.HoldStatus) bool { return s.ID == id })
		d.Status = findHoldStatus(v, id)
	case i >= 0:
		d.Holds, d.Single = d.Holds[i:i+1], true
	default:
		d.Holds = d.Holds[:min(d.Total, holdsShown)]
	}
	if d.Total > 0 {
		d.Ask = v.askUnlessAllowed(ops.RejectHold.Spec)
	}
	return v.show("holds", "approvals", "Held requests", d)
}

// postHold lets a held request through, or refuses it.
func postHold(v *visit) error {
	id := v.r.PathValue("id")
	do := v.r.PostFormValue("do")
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
	list, _ := fetch(v, ops.Call(ops.ListHolds))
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
