package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/correction"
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
	Steps   []setupStep
	Served  bool // a gateway has received a request
	Keys    int  // how many API keys exist; counted only until a request is served
	Ask     *whomToAsk
}

// setupStep is one step of the checklist.
type setupStep struct {
	Name, Title string
	Done        bool
}

// Completed returns the number of steps that are done.
func (d *firstData) Completed() (n int) {
	for _, step := range d.Steps {
		if step.Done {
			n++
		}
	}
	return n
}

// Progress returns the completed share, from 0 to 100.
func (d *firstData) Progress() int { return 100 * d.Completed() / len(d.Steps) }

// Current returns the index of the first step that is not done, or -1.
func (d *firstData) Current() int {
	return slices.IndexFunc(d.Steps, func(step setupStep) bool { return !step.Done })
}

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
	if err := cmp.Or(meErr, modelsErr, keysErr, correctionsErr, dutyErr); err != nil {
		return nil, err
	}
	hasKey := slices.ContainsFunc(keys.Keys, func(k api.Key) bool {
		return k.CreatedBy != "control" && k.RevokedAt.IsZero() && !past(k.ExpiresAt, v.Now()) // only the terminal showed the sample key
	})
	d := &firstData{Served: served, Keys: len(keys.Keys), Steps: []setupStep{
		{"provider", "Connect a provider", len(models.Models) > 0},
		{"gateway", "Start a gateway", len(o.Points) > silent(o.Points)},
		{"key", "Create an API key", hasKey || served}, // callers can also be identified by a proxy
		{"request", "Send your first request", served},
		{"password", "Set your password", len(me.Factors) > 0},
		{"correction", "Try a correction", len(corrections.Corrections) > 0},
		{"team", "Add your team", len(currentOperators(v)) > 1},
		{"plan", "Apply a response plan", duty.Plan > 0},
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
