package console

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/plan"
)

func evalRoutes() []route {
	return []route{
		{"GET /incidents/{id}/evals", (*visit).serveEvals},
		{"POST /incidents/{id}/evals", (*visit).saveAndRunEval},
		{"POST /incidents/{id}/evaluations", (*visit).uploadEval},
		{"POST /incidents/{id}/evaluations/{case}/{act}", (*visit).runOrStopEval},
	}
}

// maxEvalForm limits a form with an eval, in bytes. The control plane has the limit of the file.
const maxEvalForm = 2 << 20

// evalsData is the Evals tab of an incident.
type evalsData struct {
	api.EvaluationList
	Form     incidentForm // Act is "new", "upload" or the ID of an eval
	Draft    url.Values   // the fields of the new eval
	Models   []string
	Versions []string          // of the draft's model; callers get the first
	Snapshot string            // the one behind the draft's model, if it has no configured versions
	Pending  map[string]string // approval requests, by their subject
	Ask      *whomToAsk
}

func (v *visit) serveEvals() error { return v.showEvals(incidentForm{}) }

func (v *visit) showEvals(form incidentForm) error {
	in, err := fetchPointer(v, ops.Call(ops.GetIncident, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d := &evalsData{Form: form, Draft: form.Values, Pending: map[string]string{}, Ask: v.askUnlessAllowed(ops.AddEvaluation.Spec)}
	request := ops.Call(ops.ListEvaluations).With("limit", "15").With("incident", in.ID).With("after", v.pageCursor())
	d.EvaluationList, err = fetch(v, request)
	if err != nil {
		return err
	}
	approvals, err := fetchIfAllowed(v, ops.Call(ops.ListApprovals).With("state", "open"))
	if err != nil {
		return err
	}
	for i := range approvals.Approvals {
		d.Pending[approvals.Approvals[i].Subject] = approvals.Approvals[i].ID
	}
	if !form.Is("new") {
		if err := d.prefill(v, in); err != nil {
			return err
		}
	}
	models, err := fetchIfAllowed(v, ops.Call(ops.ListModels))
	if err != nil {
		return err
	}
	d.offerVersions(models.Models)
	return v.showIncidentTab("incident-evals", "evals", in, d)
}

// prefill drafts an eval from the incident's model and its latest filter of responses.
func (d *evalsData) prefill(v *visit, in *api.Incident) error {
	name := "fix-check"
	if len(d.Evaluations) > 0 { // the newest ID makes the name unique
		latest, _ := strconv.Atoi(strings.TrimPrefix(d.Evaluations[0].ID, kinds.Eval.Prefix))
		name += "-" + strconv.Itoa(latest+1)
	}
	d.Draft = url.Values{
		"name": {name}, "model": in.Subject.Models, "prompt": {""}, "judge": {"text"},
		"runs": {"20"}, "max_tokens": {"1024"}, "reason": {"Test the fix."},
	}
	first := slicesx.Find(in.Corrections, func(c api.IncidentCorrection) bool { return c.Kind == string(correction.Stop) })
	if len(in.Subject.Models) == 0 && first.ID != "" {
		stop, err := fetch(v, ops.Call(ops.GetCorrection, first.ID))
		if err != nil {
			return err
		}
		d.Draft["model"] = stop.Scope.Models
	}
	candidates := slicesx.Filter(in.Corrections, func(c api.IncidentCorrection) bool { return c.Kind == string(correction.Capability) })
	for _, candidate := range slices.Backward(candidates[max(0, len(candidates)-listed):]) {
		c, err := fetch(v, ops.Call(ops.GetCorrection, candidate.ID))
		if err != nil {
			return err
		}
		f := ready.Expand(&c.Params)
		switch {
		case f == nil || f.Direction == "input" || f.ByName || f.ReviewsSessions():
			continue
		case len(f.Patterns) > 0:
			d.Draft["text"] = f.Patterns
		case len(f.Regexps) > 0:
			d.Draft["judge"], d.Draft["text"] = []string{"regexp"}, f.Regexps
		default:
			d.Draft["judge"], d.Draft["text"] = []string{"detector"}, []string{f.Detector}
		}
		d.Draft["filter"], d.Draft["model"] = []string{c.ID}, slices.Concat(c.Scope.Models, in.Subject.Models)
		break
	}
	return nil
}

// offerVersions lists the versions of the draft's model. Andon does not know which one is faulty. For a newly chosen
// model, it suggests versions only if callers get the latest one, as they do after a fix was deployed.
func (d *evalsData) offerVersions(models []api.Model) {
	d.Models = slicesx.Map(models, func(m api.Model) string { return m.Name })
	model := slicesx.Find(models, func(m api.Model) bool { return m.Name == d.Draft.Get("model") })
	if model.Version == "" || len(model.Versions) == 0 {
		d.Snapshot = model.Version
		return
	}
	others := slicesx.Filter(slicesx.SortUnique(slices.Collect(maps.Values(model.Versions))), func(name string) bool { return name != model.Version })
	slices.SortFunc(others, func(a, b string) int { return compareVersions(b, a) })
	d.Versions = slices.Concat([]string{model.Version}, others)
	if d.Draft.Get("versions_of") == model.Name {
		return
	}
	d.Draft.Del("fix_version")
	d.Draft.Del("incident_version")
	if len(others) == 0 || compareVersions(model.Version, others[0]) > 0 {
		d.Draft.Set("fix_version", model.Version)
		d.Draft.Set("incident_version", d.Versions[min(1, len(others))])
	}
}

// versionPart matches the numbers in a version's name, and the text between them.
var versionPart = regexp.MustCompile(`\d+|\D+`)

// compareVersions orders the names of versions, so that m-9 comes before m-10.
func compareVersions(a, b string) int {
	return slices.CompareFunc(versionPart.FindAllString(a, -1), versionPart.FindAllString(b, -1), func(x, y string) int {
		m, errX := strconv.Atoi(x)
		n, errY := strconv.Atoi(y)
		if errX != nil || errY != nil {
			return cmp.Compare(x, y)
		}
		return cmp.Compare(m, n)
	})
}

// Field returns a field of the new eval.
func (d *evalsData) Field(name, label string, options ...[]string) field {
	return incidentForm{}.Field("eval", name, label, d.Draft.Get(name), options...)
}

// encodeEval returns the eval file that a form describes. It writes JSON, which is also valid YAML.
func encodeEval(form url.Values) ([]byte, error) {
	f := casefile.File{Name: strings.TrimSpace(form.Get("name")), Model: form.Get("model"), IncidentVersion: form.Get("incident_version")}
	f.Fix.Version = form.Get("fix_version")
	for _, prompt := range form["prompt"] {
		if strings.TrimSpace(prompt) != "" {
			f.Requests = append(f.Requests, casefile.Request{Prompt: strings.ReplaceAll(prompt, "\r\n", "\n")})
		}
	}
	var runsErr, tokensErr error
	f.Runs, runsErr = strconv.Atoi(strings.TrimSpace(form.Get("runs")))
	f.MaxTokens, tokensErr = strconv.ParseInt(strings.TrimSpace(form.Get("max_tokens")), 10, 64)
	text := form.Get("text")
	switch {
	case f.Model == "" || len(f.Requests) == 0 || text == "":
		return nil, problem("invalid_field", "Choose a model, and enter a prompt and the text that makes a response fail.")
	case f.Model != form.Get("versions_of"):
		return nil, problem("invalid_field", "You changed the model. Check its versions, then save again.")
	case form.Has("fix_version") && (f.IncidentVersion == "" || f.Fix.Version == ""):
		return nil, problem("invalid_field", "Choose the incident version, which shows the problem, and the fixed version.")
	case cmp.Or(runsErr, tokensErr) != nil || f.Runs < 1 || f.MaxTokens < 1:
		return nil, problem("invalid_field", "Runs and maximum output tokens must be whole numbers above 0.")
	}
	var err error
	f.MaxFailureRate, err = parseOptionalRate(form.Get("max_failure_rate"))
	if err != nil {
		return nil, err
	}
	f.Judge = map[string]casefile.Judge{
		"text":     {Filter: &casefile.Patterns{Patterns: []string{text}}},
		"regexp":   {Filter: &casefile.Patterns{Regexps: []string{text}}},
		"detector": {Detector: text},
		"cel":      {CEL: text},
	}[form.Get("judge")]
	return json.Marshal(f, json.OmitZeroStructFields(true), jsontext.WithIndent("  "), jsontext.AllowInvalidUTF8(true))
}

// Percent formats a failure rate.
func (d *evalsData) Percent(rate float64) string { return plan.FailureRate(rate).String() }

// parseOptionalRate parses the field for an acceptable failure rate. It returns 0 if the field is empty.
func parseOptionalRate(text string) (plan.FailureRate, error) {
	if strings.TrimSpace(text) == "" {
		return 0, nil
	}
	rate, err := plan.ParseFailureRate(text)
	if err != nil {
		return 0, problem("invalid_field", "The acceptable failure rate is invalid: "+err.Error()+".")
	}
	return rate, nil
}

// runEval requests a run with the options of the form.
func (v *visit) runEval(id string) error {
	rate, err := parseOptionalRate(v.trimmedField("max_failure_rate"))
	if err != nil {
		return err
	}
	run := api.RunEvaluation{Reason: v.r.PostFormValue("reason"), MaxFailureRate: float64(rate)}
	run.FixVersion = v.trimmedField("fix_version")
	run.LowerStop = v.trimmedField("lower_stop") != ""
	if text := v.trimmedField("calls"); text != "" {
		run.Calls, err = strconv.Atoi(text)
		if err != nil {
			return problem("invalid_field", "The request limit must be a whole number, such as 500.")
		}
	}
	if text := v.trimmedField("dollars"); text != "" {
		dollars, err := strconv.ParseFloat(strings.TrimPrefix(text, "$"), 64)
		if err != nil || math.IsNaN(dollars) || math.IsInf(dollars, 0) {
			return problem("invalid_field", "The cost limit must be an amount of dollars, such as 20.")
		}
		run.Dollars = &dollars
	}
	_, err = send(v, ops.Send(ops.RunEvaluation, run, id))
	return err
}

// saveAndRunEval creates the eval of the form, and requests its first run.
func (v *visit) saveAndRunEval() error {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxEvalForm)
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read. An eval can have at most 1 MiB.")
	}
	form := v.r.PostForm
	if form.Get("do") == "add" {
		form.Add("prompt", "")
	}
	if form.Get("do") != "save" {
		return v.showEvals(incidentForm{Act: "new", Values: form})
	}
	var eval api.EvaluationView
	source, err := encodeEval(form)
	if err == nil {
		eval, err = v.addEval("eval", source, form.Get("reason"))
	}
	if err != nil {
		return v.finishEvalForm("new", "The eval was not saved.", err)
	}
	run := api.RunEvaluation{Reason: form.Get("reason"), FixVersion: strings.TrimSpace(form.Get("fix_snapshot"))}
	_, err = send(v, ops.Send(ops.RunEvaluation, run, eval.ID))
	return v.finishEvalForm("new", "The eval was saved, but its run did not start.", err)
}

func (v *visit) uploadEval() error {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxEvalForm)
	file, head, err := v.r.FormFile("file")
	if err != nil {
		return v.showEvals(incidentForm{Act: "upload", Wrong: "The eval was not saved. Choose a file of at most 1 MiB."})
	}
	defer file.Close()
	source, err := io.ReadAll(file)
	if err != nil {
		return err
	}
	if source, err = textfile.Decode(source); err != nil {
		return v.showEvals(incidentForm{Act: "upload", Wrong: "The eval was not saved, because the file is not text."})
	}
	_, err = v.addEval(head.Filename, source, v.trimmedField("replace_reason"))
	return v.finishEvalForm("upload", "The eval was not saved.", err)
}

// addEval adds an eval file to the page's incident. The reason is needed only if it replaces a failed eval.
func (v *visit) addEval(filename string, source []byte, reason string) (api.EvaluationView, error) {
	eval := api.NewEvaluation{Incident: v.r.PathValue("id"), Source: string(source), File: filename, Reason: reason}
	return send(v, ops.Send(ops.AddEvaluation, eval))
}

func (v *visit) runOrStopEval() (err error) {
	id := v.r.PathValue("case")
	switch v.r.PathValue("act") {
	case "run":
		err = v.runEval(id)
	case "stop":
		_, err = send(v, ops.Call(ops.StopEvaluation, id))
	default:
		return v.missing()
	}
	return v.finishEvalForm(id, "Nothing was changed.", err)
}

func (v *visit) finishEvalForm(form, failure string, err error) error {
	summary := kinds.Incident.Link(v.r.PathValue("id"))
	p, refused := errors.AsType[*client.Problem](err)
	switch {
	case errors.As(err, new(*client.Waiting)):
		return v.goTo(summary)
	case refused && p.Status == http.StatusForbidden && len(p.Allowed) > 0:
		return v.showEvals(incidentForm{form, v.r.Form, failure + " Ask " + oneOf(p.Allowed) + " to do this."})
	case correctable(err) != nil:
		return v.showEvals(incidentForm{form, v.r.Form, failure + " " + explained(p)})
	case err != nil:
		return err
	}
	return v.goTo(summary + "/evals")
}

// LinkPin returns the address of the pin that an eval suggests, or "".
func (*evalsData) LinkPin(action *api.Action) string {
	if !action.Is(words.Pin) {
		return ""
	}
	return linkToPin(action)
}

// FindSuggestedFix returns the version that an eval's suggested action tests, or "".
func (*evalsData) FindSuggestedFix(action *api.Action) string {
	if !action.Is(words.RunEval) || action.Get("fix-version") == incident.AnyVersion {
		return ""
	}
	return action.Get("fix-version")
}
