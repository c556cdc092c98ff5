package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
)

// newUntil is the revision from which an installation is not new. Up to there, the overview asks
// whether any request was served.
const newUntil = 20

// setupKinds are the kinds of waiting items that a new installation has. Any other is shown at once.
var setupKinds = []string{"drill", "plan", "on-call", "authority", "gateway", "probe"}

// firstData says how far a new installation is.
type firstData struct {
	Models  []string
	Keys    int
	Gateway string // where callers connect, such as http://127.0.0.1:8080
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
	stop := api.NewCorrection{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Reason: "to count what was served"}
	reach, err := post[api.Preview](v, "/corrections/preview", stop)
	if err != nil || reach.Coverage.Recorded+reach.Coverage.Lost > 0 {
		return nil, err
	}
	models, err := get[api.ModelList](v, "/models")
	if err != nil {
		return nil, err
	}
	keys, err := get[api.KeyList](v, "/keys")
	if err != nil {
		return nil, err
	}
	d := &firstData{Keys: len(keys.Keys)}
	if v.Gateway != nil {
		d.Gateway = v.Gateway()
	}
	d.Gateway = cmp.Or(d.Gateway, "http://GATEWAY:8080")
	d.Models = slicesx.Map(models.Models, func(m api.Model) string { return m.Name })
	return d, nil
}

// Call returns the command that sends a first request. The variable KEY holds a caller's key.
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
	return "curl " + d.Gateway + `/v1/chat/completions -H "authorization: Bearer $KEY" -H "content-type: application/json" -d '` + strings.ReplaceAll(string(body), "'", `'\''`) + "'"
}
