package intake

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/operators"
	"andon/internal/domain/monitoring/incident"
)

// event is an event of PagerDuty's Events API v2.
type event struct {
	RoutingKey string `json:"routing_key"`
	Action     string `json:"event_action"` // trigger, acknowledge or resolve
	Dedup      string `json:"dedup_key"`
	Client     string `json:"client"`
	Payload    struct {
		Summary   string         `json:"summary"`
		Source    string         `json:"source"`
		Severity  string         `json:"severity"`
		Timestamp string         `json:"timestamp"`
		Component string         `json:"component"`
		Group     string         `json:"group"`
		Class     string         `json:"class"`
		Details   jsontext.Value `json:"custom_details"`
	} `json:"payload"`
}

// postPagerDuty answers as PagerDuty does. resolve ends the signal, and acknowledge changes nothing.
// Neither closes a case: an operator decides that.
func (c *Service) postPagerDuty(cl *core.Call) error {
	var e event
	if err := read(cl, &e); err != nil {
		return invalid(cl, err)
	}
	op, err := c.operators.ByToken(cmp.Or(e.RoutingKey, cl.R.Header.Get("X-Routing-Key")), false)
	if err == nil {
		err = op.May("signal.send")
	}
	if err != nil {
		return invalid(cl, api.BadField("routing_key", api.AsProblem(err).Detail))
	}
	if wait := c.operators.Logins.General.Take(op.Via.Cred.ID, c.Cfg.Now()); wait > 0 {
		cl.W.Header().Set("Retry-After", core.Seconds(wait))
		return cl.Reply(http.StatusTooManyRequests, api.PagerDutyAnswer{Status: "throttle exceeded", Message: "this token has sent too many events in a short time"})
	}
	dedup := cmp.Or(e.Dedup, digest([]byte(e.Payload.Source+"\x00"+e.Payload.Summary)))
	var x *casework.Incoming
	switch {
	case e.Action != "trigger" && e.Action != "acknowledge" && e.Action != "resolve":
		err = api.BadField("event_action", "must be trigger, acknowledge or resolve")
	case e.Action != "trigger" && e.Dedup == "":
		err = api.BadField("dedup_key", "missing: it says which event to "+e.Action)
	case e.Action == "resolve":
		x = &casework.Incoming{Ends: true, SignalSpec: incident.SignalSpec{Dedup: key(dedup)}}
	case e.Action == "acknowledge":
	case e.Payload.Summary == "" || e.Payload.Source == "":
		err = api.BadField("payload", "summary and source are required")
	default:
		x = &casework.Incoming{SignalSpec: e.signal(key(dedup))}
	}
	if x != nil {
		_, err = c.receiveOne(context.WithValue(cl.R.Context(), operators.CallerKey{}, op.Via), op.ID, x)
	}
	if err != nil {
		return invalid(cl, err)
	}
	return cl.Reply(http.StatusAccepted, api.PagerDutyAnswer{Status: "success", Message: "Event processed", Dedup: dedup})
}

func (e *event) signal(dedup string) incident.SignalSpec {
	p := &e.Payload
	labels := map[string]string{"source": p.Source, "component": p.Component, "group": p.Group, "class": p.Class}
	var details map[string]jsontext.Value
	if json.Unmarshal(p.Details, &details, tolerant) == nil { // anything but an object has no labels
		for name, value := range details {
			var text string
			if json.Unmarshal(value, &text, tolerant) != nil {
				text = strings.ToValidUTF8(string(value), "\uFFFD")
			}
			labels[name] = text
		}
	}
	x := incident.SignalSpec{Type: "alert.firing", Source: fit(oneLine(cmp.Or(e.Client, p.Source)), incident.MaxName), Title: oneLine(p.Summary),
		Severity: severity(p.Severity), Dedup: dedup, Subject: about(labels), Data: dataOf(labels)}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700"} { // a time without a zone counts as now
		if at, err := time.Parse(layout, p.Timestamp); err == nil {
			x.ObservedAt = at
		}
	}
	return x
}

// invalid answers a sender's mistake in the form that clients of PagerDuty read. They send again
// after other errors.
func invalid(cl *core.Call, err error) error {
	p := api.AsProblem(err)
	if p.Status >= 500 {
		return err
	}
	status, why := http.StatusBadRequest, p.Detail
	if p.Status == http.StatusRequestEntityTooLarge {
		status = p.Status
	}
	if p.Field != "" {
		why = p.Field + ": " + why
	}
	return cl.Reply(status, api.PagerDutyAnswer{Status: "invalid event", Message: "Event object is invalid", Errors: []string{why}})
}
