package console

import (
	"net/http"
	"net/url"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/ops"
)

// proof is what shows that a correction works: the first request that it refused, or else sent to a fallback.
type proof struct {
	Cut     int // running requests that it ended
	First   *refusal
	Seen    bool // the reader may see requests
	Waits   bool // none was refused or sent to a fallback yet, and one may be at any time
	Missing int  // gateways whose requests are not known
}

// refusal is a request that was refused, or sent to a fallback.
type refusal struct {
	Fallback    bool
	IsCheck     bool // of a hook, whose refusal is in the body of a response with status 200
	ID, Gateway string
	Status      int
	Named       string // the correction that the refusal named, if that is another one
	At          time.Time
	After       time.Duration // since the correction was saved; 0: not comparable
}

// refuses reports whether a correction refuses requests, so that a refusal shows that it works.
func refuses(c *correction.Correction) bool {
	return c.Mode != correction.Shadow && c.Action().Refuses()
}

// proof asks the gateways for the first request that a correction has refused, or else sent to a fallback.
func (v *visit) proof(c *api.Correction) (p proof, err error) {
	points := asApplied(c)
	if c.First != nil { // also those that are gone or behind by now
		points = c.First.Points
	}
	for _, x := range points {
		p.Cut += x.Cut
	}
	if !refuses(&c.Correction) || c.CurrentStatus.Scheduled() {
		return p, nil
	}
	since := c.AppliedAt.UTC()
	q := url.Values{"correction": {c.ID}, "outcome": {"refused"}, "order": {"oldest"}, "limit": {"1"}, "since": {since.Format(time.RFC3339Nano)}}
	q.Set("brief", "true")
	list, err := fetch(v, ops.Call(ops.ListRequests).WithQuery(q))
	// A failover refuses nothing by itself, so another correction's refusal does not show that it works.
	isOthers := err == nil && len(list.Requests) > 0 && c.IsFailover() && slices.Index(list.Requests[0].Corrections, c.ID) > 0
	fallback := err == nil && (len(list.Requests) == 0 || isOthers)
	if fallback {
		q.Set("outcome", "fallback")
		list, err = fetch(v, ops.Call(ops.ListRequests).WithQuery(q))
	}
	if hasStatus(err, http.StatusForbidden) {
		return p, nil
	} else if err != nil {
		return p, err
	}
	p.Seen, p.Missing = true, len(list.Missing)
	if len(list.Requests) == 0 {
		p.Waits = c.CurrentStatus.Active() && (c.Hits == nil || c.Hits.Calls == 0) // gateways count calls that they do not record
		return p, nil
	}
	r := &list.Requests[0]
	p.First = &refusal{Fallback: fallback, IsCheck: r.Hook != "", ID: r.ID, Gateway: r.Gateway, Status: r.Status, At: r.At}
	if !fallback && len(r.Corrections) > 0 && r.Corrections[0] != c.ID {
		p.First.Named = r.Corrections[0]
	}
	if after := r.At.Sub(since); after > 0 && after < time.Minute {
		p.First.After = after
	}
	return p, nil
}
