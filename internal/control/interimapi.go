package control

import (
	"bytes"
	"encoding/json/v2"
	"io"
	"net/http"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/jsonlimit"
	"andon/internal/ops"
)

// Answers of a control plane that is rebuilding its state.
const (
	rebuilding = "The control plane is starting, and must first rebuild its state cache from the audit log. That can take a few minutes. "

	onlyStops      = rebuilding + "Until then, it only accepts stops. Repeat any other command when /healthz returns 200."
	onlyPlainStops = rebuilding + "Until then, it only accepts stops of models, versions or organizations, without an incident, exceptions or break-glass. " +
		"Nothing was changed. Send such a stop, use an emergency order (andon emergency --help), or repeat this command when /healthz returns 200."
	noStops = rebuilding + "Until then, it accepts no commands, because it cannot be sure who may send them. Its server log has the details. " +
		"To stop a model meanwhile, use an emergency order: andon emergency --help"

	uncomparedStop = "The control plane is still starting, so it has not compared this stop with other corrections, and has taken no evidence snapshot. " +
		"When /healthz returns 200, run: andon status"
)

// RefuseWhileStarting tells a client that the control plane is rebuilding its state, and what works meanwhile.
func RefuseWhileStarting(w http.ResponseWriter, r *http.Request, takesStops bool) {
	if takesStops {
		writeUnavailable(w, r, onlyStops)
	} else {
		writeUnavailable(w, r, noStops)
	}
}

func writeUnavailable(w http.ResponseWriter, r *http.Request, detail string) {
	p := api.NewProblem("unavailable", detail)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Retry-After", "5")
	if strings.HasPrefix(r.Header.Get("Accept"), "text/html") { // The console cannot be rendered yet.
		http.Error(w, detail, p.Status)
		return
	}
	api.SetProblemHeaders(w.Header())
	w.WriteHeader(p.Status)
	json.MarshalWrite(w, p)
}

// serveStop passes on a new correction if it is a stop that refers to nothing that a Skim lacks. The API would
// otherwise claim that an existing incident, list or API key is unknown.
func (in *Interim) serveStop(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, ops.DefaultMaxBody))
	if err != nil {
		in.fail(w, r, api.NewProblem("invalid_json", "The request's body cannot be read, or is larger than 8 MiB."))
		return
	}
	if !isPlainStop(body) {
		writeUnavailable(w, r, onlyPlainStops)
		return
	}
	in.awaitGateway(r.Context())
	r.Body = io.NopCloser(bytes.NewReader(body))
	in.api.ServeHTTP(warningWriter{w}, r)
}

func isPlainStop(body []byte) bool {
	var asked struct {
		Kind     correction.Kind   `json:"kind"`
		Incident string            `json:"incident"`
		Scope    correction.Scope  `json:"scope"`
		Except   *correction.Scope `json:"except"`
		Params   struct {
			Pin string `json:"pin"`
		} `json:"params"`
	}
	if jsonlimit.Document.Check(body) != nil || json.Unmarshal(body, &asked) != nil {
		return false
	}
	rest := asked.Scope
	rest.All, rest.Models, rest.Versions, rest.Orgs = false, nil, nil, nil
	others, err := json.Marshal(rest)
	return err == nil && string(others) == "{}" && asked.Kind == correction.Stop && asked.Params.Pin == "" && asked.Incident == "" && asked.Except == nil
}

// warningWriter adds the warning uncomparedStop to the response to an accepted stop.
type warningWriter struct{ http.ResponseWriter }

func (w warningWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w warningWriter) WriteHeader(status int) {
	if status == http.StatusCreated {
		w.Header().Set(api.WarningHeader, uncomparedStop)
	}
	w.ResponseWriter.WriteHeader(status)
}
