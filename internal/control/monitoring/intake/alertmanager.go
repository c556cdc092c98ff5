package intake

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
)

const (
	maxAlerts    = 50_000 // of one message; real ones reach the limit of a body first
	alertsAtOnce = 1000   // in one transaction, so that no command waits long for the ledger

	sourcePrometheus = "prometheus"    // of alerts from any client of Alertmanager's API
	resolveTimeout   = 5 * time.Minute // Alertmanager's default
)

// alert is an alert of Prometheus and Alertmanager.
type alert struct {
	Status       string            `json:"status"` // of Alertmanager: firing or resolved
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     time.Time         `json:"startsAt"`
	EndsAt       time.Time         `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL"`
	Fingerprint  string            `json:"fingerprint"`
}

func (c *Service) alertmanagerRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.SendAlertmanager, c.sendAlertmanager),
		core.Handle(ops.SendPrometheus, c.sendPrometheus),
	}
}

func (c *Service) sendAlertmanager(cl *core.Call) (api.SignalsTaken, error) {
	var m struct {
		GroupKey string           `json:"groupKey"`
		Alerts   []jsontext.Value `json:"alerts"`
	}
	if err := read(cl, &m); err != nil {
		return api.SignalsTaken{}, err
	}
	if m.Alerts == nil {
		return api.SignalsTaken{}, api.BadField("alerts", "The request has no alerts field, so it is not an Alertmanager webhook message.")
	}
	return c.receiveAlerts(cl, "alertmanager", m.GroupKey, m.Alerts)
}

func (c *Service) sendPrometheus(cl *core.Call) (api.SignalsTaken, error) {
	var all []jsontext.Value
	if err := read(cl, &all); err != nil {
		return api.SignalsTaken{}, err
	}
	return c.receiveAlerts(cl, sourcePrometheus, "", all)
}

// receiveAlerts makes a signal of each alert that fires, and ends those of resolved alerts. Alerts of one
// group share a case; without a group, those of one name do. After an error the sender repeats the
// message, and what was stored of it counts as repeated.
func (c *Service) receiveAlerts(cl *core.Call, source, group string, raw []jsontext.Value) (api.SignalsTaken, error) {
	if len(raw) > maxAlerts {
		return api.SignalsTaken{}, api.BadField("alerts", fmt.Sprintf("The message has %d alerts, but the limit is %d. Set max_alerts in Alertmanager's webhook configuration.", len(raw), maxAlerts))
	}
	all := make([]casework.Incoming, len(raw))
	now := c.Cfg.Now()
	for i, one := range raw {
		all[i].Err = core.CheckBatchItem(one)
		if all[i].Err != nil {
			continue
		}
		var a alert
		switch err := json.Unmarshal(one, &a, tolerant); {
		case err != nil:
			all[i].Err = unreadable(err)
			if name := a.Labels["alertname"]; name != "" {
				all[i].Err = api.BadField("", "Alert "+api.Short(name)+" is not valid. "+api.AsProblem(all[i].Err).Detail)
			}
		case a.Labels["alertname"] == "":
			all[i].Err = api.BadField("labels.alertname", "Every alert needs an alertname label.")
		default:
			all[i] = c.alertSignal(&a, cl.Op.ID, source, group, now)
		}
	}
	var got []casework.Received
	for some := range slices.Chunk(all, alertsAtOnce) {
		more, err := c.inbox.Receive(cl.R.Context(), cl.Op.ID, some, nil)
		if err != nil {
			return api.SignalsTaken{}, err
		}
		got = append(got, more...)
	}
	for some := range slices.Chunk(c.endEarlierFirings(cl.Op.ID, source, all), alertsAtOnce) {
		if _, err := c.inbox.Receive(cl.R.Context(), cl.Op.ID, some, nil); err != nil {
			return api.SignalsTaken{}, err
		}
	}
	v := c.inbox.Answer(all, got)
	if len(v.Refused) > 0 { // neither Alertmanager nor Prometheus shows the body of a success
		r := v.Refused[0]
		c.Log.Warn("rejected some incoming alerts and accepted the rest of the message", "source", source, "operator", cl.Op.ID, "refused", len(v.Refused), "first", r.Index, "field", r.Field, "why", r.Detail)
	}
	return v, nil
}

// endEarlierFirings returns an end for each open firing that started before a resolved one of the same alert.
// Alertmanager changes the start of an alert if its client leaves the start out, so a resolution can have another
// dedup key than its firing. Such a key is the fingerprint, a space and the start in UTC, so the keys of one alert
// sort by their start.
func (c *Service) endEarlierFirings(sender, source string, all []casework.Incoming) (ends []casework.Incoming) {
	resolved := map[string]casework.Incoming{} // the newest of each fingerprint
	for _, x := range all {
		if fingerprint, _, ok := strings.Cut(x.Dedup, " "); ok && x.Ends && x.Dedup > resolved[fingerprint].Dedup {
			resolved[fingerprint] = x
		}
	}
	if len(resolved) == 0 {
		return nil
	}
	return core.Read(c.Core, func(st *state.State) (ends []casework.Incoming) {
		for _, fingerprint := range slices.Sorted(maps.Keys(resolved)) {
			for _, s := range st.Book().FindSeries(sender, source, fingerprint) {
				if end := resolved[fingerprint]; s.EndedAt.IsZero() && s.Dedup < end.Dedup {
					end.Dedup = s.Dedup
					ends = append(ends, end)
				}
			}
		}
		return ends
	})
}

func (c *Service) alertSignal(a *alert, sender, source, group string, now time.Time) casework.Incoming {
	// The start tells the firings of an alert apart. Clients of Alertmanager's API name an alert by
	// its labels alone, and may leave the start out when they resolve it.
	dedup := digest(core.Body(a.Labels))
	if a.Fingerprint != "" {
		dedup = key(a.Fingerprint + " " + a.StartsAt.UTC().Format(time.RFC3339))
	}
	// While an alert fires, Prometheus keeps moving its end a few minutes into the future.
	if a.Status == "resolved" || a.Status == "" && !a.EndsAt.IsZero() && !a.EndsAt.After(now) {
		return casework.Incoming{Ends: true, Source: source, Dedup: dedup, EndedAt: a.EndsAt}
	}
	name, data := a.Labels["alertname"], maps.Clone(a.Labels)
	data["generator_url"] = a.GeneratorURL
	subject, guessed := c.subjectOf(a.Labels)
	if guessed {
		data[incident.AnyModel] = "true"
	}
	var end time.Time
	if source == sourcePrometheus { // a webhook is repeated only every few hours, so its endsAt is never renewed in time
		end = c.expiryOf(a, sender, dedup, now)
	}
	return casework.Incoming{Type: "alert.firing", Source: source, Dedup: dedup, Group: key(source + " " + cmp.Or(group, name)),
		Title: cmp.Or(oneLine(a.Annotations["summary"]), oneLine(a.Annotations["title"]), oneLine(name)),
		Text:  fit(strings.TrimSpace(cmp.Or(a.Annotations["description"], a.Annotations["message"])), incident.MaxText), Data: dataOf(data),
		Severity: severityOf(a.Labels), Subject: subject, ObservedAt: a.StartsAt, EndedAt: end}
}

// expiryOf returns when a firing alert ends unless it is sent again. Without an endsAt it fires until it is resolved,
// because Grafana sends none and repeats an alert only every few hours. A stored expiry cannot be removed, so such an
// alert extends it instead.
func (c *Service) expiryOf(a *alert, sender, dedup string, now time.Time) time.Time {
	if a.EndsAt.After(now) {
		return a.EndsAt
	}
	return core.Read(c.Core, func(st *state.State) time.Time {
		if s := c.inbox.Counts.Current(st.Book().Keyed(sender, sourcePrometheus, dedup)); s != nil && s.Expires() {
			if s.EndedAt.After(now) || !a.StartsAt.IsZero() && !a.StartsAt.After(s.EndedAt) { // it is the same firing
				return now.Add(resolveTimeout)
			}
		}
		return time.Time{}
	})
}
