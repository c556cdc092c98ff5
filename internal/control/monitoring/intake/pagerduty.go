package intake

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"net/http"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/operators"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/jsonlimit"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

// maxFiring is how many alerts of one event are read.
const maxFiring = 5000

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

func (c *Service) pagerDutyRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.SendPagerDuty, c.sendPagerDuty),
		core.Handle(ops.EnqueuePagerDuty, c.sendPagerDuty),
	}
}

// sendPagerDuty answers as PagerDuty does. resolve ends the signal, and acknowledge changes nothing.
// Neither closes a case: an operator decides that.
func (c *Service) sendPagerDuty(cl *core.Call) (api.PagerDutyAnswer, error) {
	var e event
	if err := read(cl, &e); err != nil {
		return describeInvalidEvent(cl, err)
	}
	op, err := c.operators.ByToken(cmp.Or(e.RoutingKey, cl.R.Header.Get("X-Routing-Key")), false)
	if err == nil {
		err = op.MayCall(ops.SendSignal.Spec)
	}
	if err != nil {
		return describeInvalidEvent(cl, api.BadField("routing_key", api.AsProblem(err).Detail))
	}
	if wait := c.operators.Logins.General.Take(op.Via.Cred.ID, c.Cfg.Now()); wait > 0 {
		cl.W.Header().Set("Retry-After", core.Seconds(wait))
		cl.Status = http.StatusTooManyRequests
		return api.PagerDutyAnswer{Status: "throttle exceeded", Message: "This token has sent too many events in a short time. Wait and try again."}, nil
	}
	dedup := cmp.Or(e.Dedup, digest([]byte(rand.Text()))) // without a key, each event is a new alert
	var x *casework.Incoming
	switch {
	case e.Action != "trigger" && e.Action != "acknowledge" && e.Action != "resolve":
		err = api.BadField("event_action", "The event action must be trigger, acknowledge or resolve.")
	case e.Action != "trigger" && e.Dedup == "":
		err = api.BadField("dedup_key", "A dedup_key is required to identify the event to "+e.Action+".")
	case e.Action == "resolve":
		x = &casework.Incoming{Ends: true, Dedup: key(dedup)}
	case e.Action == "acknowledge":
	case e.Payload.Summary == "" || e.Payload.Source == "":
		err = api.BadField("payload", "The event payload must include a summary and a source.")
	default:
		x = &casework.Incoming{SignalSpec: c.eventSignal(&e, key(dedup))}
	}
	if x != nil {
		_, err = c.receiveOne(context.WithValue(cl.R.Context(), operators.CallerKey{}, op.Via), op.ID, x)
	}
	if err != nil {
		return describeInvalidEvent(cl, err)
	}
	return api.PagerDutyAnswer{Status: "success", Message: "Event processed", Dedup: dedup}, nil
}

func (c *Service) eventSignal(e *event, dedup string) incident.SignalSpec {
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
	subject, anyModel := c.subjectOf(labels)
	x := incident.SignalSpec{Type: "alert.firing", Source: fit(oneLine(cmp.Or(e.Client, p.Source)), incident.MaxName), Title: oneLine(p.Summary),
		Severity: cmp.Or(parseSeverity(p.Severity), severityOf(labels)), Dedup: dedup, Subject: subject}
	// An event of Alertmanager or Grafana stands for a group of alerts.
	var worst incident.Severity
	alerts := parseFiring(labels["firing"])
	lacksModel := len(alerts) == maxFiring // The alerts that were not read may have none.
	for _, alert := range alerts {
		own, guessed := c.subjectOf(alert)
		x.Subject.Add(own)
		anyModel, lacksModel = anyModel || guessed, lacksModel || len(own.Models) == 0
		if severity := severityOf(alert); severity.Worse(worst) {
			worst = severity
		}
	}
	if lacksModel && len(subject.Models) == 0 { // A model of the event itself applies to all its alerts.
		x.Subject.Models, anyModel = nil, true // The mark is needed too, since a signal keeps the models of earlier events.
	}
	if p.Severity == "error" || x.Severity == "" { // Alertmanager sends "error" unless it is configured otherwise
		x.Severity = cmp.Or(worst, x.Severity)
	}
	for name, value := range commonLabels(alerts) {
		labels[name] = cmp.Or(labels[name], value)
	}
	if anyModel {
		labels[incident.AnyModel] = "true"
	}
	x.Data = dataOf(labels)
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700"} { // a time without a zone counts as now
		if at, err := time.Parse(layout, p.Timestamp); err == nil {
			x.ObservedAt = at
		}
	}
	return x
}

// parseFiring returns the labels of each alert in custom_details.firing. Newer versions of Alertmanager put JSON
// there. Older ones and Grafana write the line "Labels:" for each alert, followed by lines like " - name = value".
func parseFiring(text string) (alerts []map[string]string) {
	var list []alert
	data := []byte(text)
	if jsonlimit.Batch.Check(data) == nil && json.Unmarshal(data, &list, tolerant) == nil {
		return slicesx.Map(list[:min(len(list), maxFiring)], func(a alert) map[string]string { return a.Labels })
	}
	var labels map[string]string // nil outside a list of labels
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		pair, isItem := strings.CutPrefix(line, "- ")
		name, value, isPair := strings.Cut(pair, " = ")
		switch {
		case line == "Labels:" && len(alerts) < maxFiring:
			labels = map[string]string{}
			alerts = append(alerts, labels)
		case line == "Labels:", line == "Annotations:":
			labels = nil
		case labels != nil && isItem && isPair:
			labels[name] = value
		}
	}
	return alerts
}

// commonLabels returns the labels that have the same value in all alerts.
func commonLabels(alerts []map[string]string) map[string]string {
	if len(alerts) == 0 {
		return nil
	}
	common := maps.Clone(alerts[0])
	for _, labels := range alerts[1:] {
		maps.DeleteFunc(common, func(name, value string) bool { return labels[name] != value })
	}
	return common
}

// describeInvalidEvent answers a sender's mistake in the form that clients of PagerDuty read. Other errors are
// returned unchanged, and clients send the event again after them.
func describeInvalidEvent(cl *core.Call, err error) (api.PagerDutyAnswer, error) {
	p := api.AsProblem(err)
	if p.Status >= http.StatusInternalServerError {
		return api.PagerDutyAnswer{}, err
	}
	cl.Status = http.StatusBadRequest
	if p.Status == http.StatusRequestEntityTooLarge {
		cl.Status = p.Status
	}
	why := p.Detail
	if p.Field != "" {
		why = p.Field + ": " + why
	}
	return api.PagerDutyAnswer{Status: "invalid event", Message: "Event object is invalid", Errors: []string{why}}, nil
}
