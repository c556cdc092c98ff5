package console

import (
	"cmp"
	"encoding/json/v2"
	"net/http"
	"slices"
	"strings"

	"andon/api"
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

// firstData is the setup checklist.
type firstData struct {
	settingsResult
	Models     []string
	Gateway    string // where callers connect, such as http://127.0.0.1:8080
	Steps      []api.SetupStep
	Production []api.SetupStep // the steps that a trial does not need
	Served     bool            // a gateway has received a request
	Ask        *whomToAsk
}

// Required returns the number of steps that are not optional.
func (d *firstData) Required() int {
	return len(slicesx.Filter(d.Steps, func(step api.SetupStep) bool { return !step.Optional }))
}

// Completed returns the number of required steps that are done.
func (d *firstData) Completed() int {
	return d.Required() - len(slicesx.Filter(d.Steps, api.SetupStep.IsNeeded))
}

// Progress returns the completed share, from 0 to 100.
func (d *firstData) Progress() int { return 100 * d.Completed() / max(1, d.Required()) }

// Current returns the index of the first required step that is not done, or -1.
func (d *firstData) Current() int { return slices.IndexFunc(d.Steps, api.SetupStep.IsNeeded) }

// first returns what is left to do before requests run through Andon; nil once one has, or if
// something has happened that a person has to see.
func (v *visit) first(o *api.Overview) (*firstData, error) {
	if o.Revision > newUntil || len(o.Corrections)+len(o.Incidents) > 0 || slices.ContainsFunc(o.Points, func(p api.Point) bool { return p.Live > 0 || !follows(&p) }) {
		return nil, nil
	}
	if slices.ContainsFunc(o.Waiting, func(t api.WaitingItem) bool { return !t.Chore }) {
		return nil, nil
	}
	d, err := v.readSetup()
	if err != nil || d.Served {
		return nil, err
	}
	return d, nil
}

// readSetup reads the checklist, and what its forms and examples need.
func (v *visit) readSetup() (*firstData, error) {
	setup, setupErr := fetch(v, ops.Call(ops.GetSetup))
	models, modelsErr := fetch(v, ops.Call(ops.ListModels))
	if err := cmp.Or(setupErr, modelsErr); err != nil {
		return nil, err
	}
	d := &firstData{
		Models:     slicesx.Map(models.Models, func(m api.Model) string { return m.Name }),
		Steps:      slicesx.Filter(setup.Steps, func(step api.SetupStep) bool { return !step.Production }),
		Production: slicesx.Filter(setup.Steps, func(step api.SetupStep) bool { return step.Production }),
		Served:     setup.FindStep(checklist.Request).Done,
	}
	if !d.Served {
		d.Ask = v.askUnlessAllowed(ops.CreateKey.Spec)
	}
	if v.Gateway != nil {
		d.Gateway = v.Gateway()
	}
	d.Gateway = cmp.Or(d.Gateway, "http://GATEWAY:8080")
	return d, nil
}

func (v *visit) showSetup(result settingsResult) error {
	o, err := v.briefCounts()
	if err != nil {
		return err
	}
	d, err := v.readSetup()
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
