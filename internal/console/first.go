package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/preparation/checklist"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

func setupRoutes() []route {
	return []route{
		{"GET /setup", withoutResult((*visit).showSetup)},
	}
}

// newUntil is the revision from which an installation is not new. Up to there, the overview asks
// whether any request was served.
const newUntil = 20

// setupKinds are the kinds of waiting items that a new installation has. Any other is shown at once.
var setupKinds = []string{"drill", "plan", "on-call", "authority", "gateway", "probe"}

// firstData is the setup checklist.
type firstData struct {
	settingsResult
	Models  []string
	Gateway string // where callers connect, such as http://127.0.0.1:8080
	Steps   []checklist.Item
	Served  bool // a gateway has received a request
	Keys    int  // how many API keys exist; counted only until a request is served
	Ask     *whomToAsk
}

// Required returns the number of steps that are not optional.
func (d *firstData) Required() int {
	return len(slicesx.Filter(d.Steps, func(step checklist.Item) bool { return !step.Optional }))
}

// Completed returns the number of required steps that are done.
func (d *firstData) Completed() int {
	return d.Required() - len(slicesx.Filter(d.Steps, checklist.Item.IsNeeded))
}

// Progress returns the completed share, from 0 to 100.
func (d *firstData) Progress() int { return 100 * d.Completed() / d.Required() }

// Current returns the index of the first required step that is not done, or -1.
func (d *firstData) Current() int { return slices.IndexFunc(d.Steps, checklist.Item.IsNeeded) }

// first returns what is left to do before requests run through Andon; nil once one has, or if
// something has happened that a person has to see.
func (v *visit) first(o *api.Overview) (*firstData, error) {
	if o.Revision > newUntil || len(o.Corrections)+len(o.Incidents) > 0 || slices.ContainsFunc(o.Points, func(p api.Point) bool { return p.Live > 0 || !follows(&p) }) {
		return nil, nil
	}
	if slices.ContainsFunc(o.Waiting, func(t api.WaitingItem) bool { return !slices.Contains(setupKinds, t.Kind) }) {
		return nil, nil
	}
	if served, err := v.hasReceivedRequests(o); err != nil || served {
		return nil, err
	}
	return v.readSetup(o, false)
}

// hasReceivedRequests reports whether gateways know of any request. Every role may ask for a preview, but that is slow
// with many requests, so an installation that is no longer new looks for a single request first.
func (v *visit) hasReceivedRequests(o *api.Overview) (bool, error) {
	if o.Revision > newUntil {
		list, err := fetch(v, ops.Call(ops.ListRequests).With("limit", "1").With("brief", "true"))
		if err == nil && len(list.Requests) > 0 {
			return true, nil
		}
	}
	stop := api.NewCorrection{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Reason: "to count what was served"}
	reach, err := send(v, ops.Send(ops.PreviewCorrection, stop))
	return reach.Coverage.Recorded+reach.Coverage.Lost > 0, err
}

// readSetup finds out which steps of the checklist are done.
func (v *visit) readSetup(o *api.Overview, served bool) (*firstData, error) {
	me, meErr := v.fetchReader()
	models, modelsErr := fetch(v, ops.Call(ops.ListModels))
	var keys api.KeyList
	var keysErr error
	if !served { // later, there can be thousands
		keys, keysErr = fetch(v, ops.Call(ops.ListKeys))
	}
	corrections, correctionsErr := fetch(v, ops.Call(ops.ListCorrections).With("limit", "1").With("brief", "true"))
	duty, dutyErr := fetch(v, ops.Call(ops.GetOnCall))
	alerts, alertsErr := fetch(v, ops.Call(ops.ListAlerts))
	if err := cmp.Or(meErr, modelsErr, keysErr, correctionsErr, dutyErr, alertsErr); err != nil {
		return nil, err
	}
	hasKey := slices.ContainsFunc(keys.Keys, func(k api.Key) bool {
		return k.CreatedBy != "control" && k.RevokedAt.IsZero() && !past(k.ExpiresAt, v.Now()) // only the terminal showed the sample key
	})
	d := &firstData{Served: served, Keys: len(keys.Keys), Steps: []checklist.Item{
		{Name: "provider", Title: "Connect a provider", Done: len(models.Models) > 0},
		{Name: "gateway", Title: "Start a gateway", Done: len(o.Points) > silent(o.Points)},
		{Name: "key", Title: "Create an API key", Done: hasKey || served}, // callers can also be identified by a proxy
		{Name: "request", Title: "Send your first request", Done: served},
		{Name: "password", Title: "Set your password", Done: len(me.Factors) > 0},
		checklist.CheckAlerts(alerts.Alerts, duty.Plan > 0),
		checklist.CheckPrices(models.Models),
		checklist.CheckTranscripts(o.Points),
		{Name: "correction", Title: "Try a correction", Done: len(corrections.Corrections) > 0},
		{Name: "team", Title: "Add your team", Done: len(currentOperators(v)) > 1},
		{Name: "plan", Title: "Apply a response plan", Done: duty.Plan > 0},
	}}
	if !served {
		d.Ask = v.askUnlessAllowed(ops.CreateKey.Spec)
	}
	if v.Gateway != nil {
		d.Gateway = v.Gateway()
	}
	d.Gateway = cmp.Or(d.Gateway, "http://GATEWAY:8080")
	d.Models = slicesx.Map(models.Models, func(m api.Model) string { return m.Name })
	return d, nil
}

func (v *visit) showSetup(result settingsResult) error {
	o, err := v.briefCounts()
	if err != nil {
		return err
	}
	served, err := v.hasReceivedRequests(o)
	if err != nil {
		return err
	}
	d, err := v.readSetup(o, served)
	if err != nil {
		return err
	}
	d.settingsResult = result
	return v.around(http.StatusOK, "first", "overview", "Setup checklist", o, d)
}

// Call returns the command that sends a first request.
func (d *firstData) Call() string {
	model := "MODEL"
	if len(d.Models) > 0 {
		model = d.Models[0]
	}
	type message struct {
		Role    string `json:"role"`
		Content string `json:"content"`
	}
	body, err := json.Marshal(struct {
		Model    string    `json:"model"`
		Messages []message `json:"messages"`
	}{model, []message{{"user", "hello"}}})
	if err != nil {
		panic("console: encode a request: " + err.Error())
	}
	return "curl " + d.Gateway + `/v1/chat/completions -H "authorization: Bearer YOUR_API_KEY" -H "content-type: application/json" -d '` + strings.ReplaceAll(string(body), "'", `'\''`) + "'"
}
