package console

import (
	"io"
	"net/http"
	"net/url"

	"andon/api"
	"andon/internal/lib/textfile"
)

// maxCaseForm bounds the form with a case file, in bytes. The control plane has the limit of the file.
const maxCaseForm = 2 << 20

// postEvaluation adds a regression case to an incident.
func postEvaluation(v *visit) error {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxCaseForm)
	file, head, err := v.r.FormFile("file")
	if err != nil {
		return showIncident(v, incidentForm{"evaluations", v.r.Form, "Nothing was added: choose a case file of at most 1 MiB."})
	}
	defer file.Close()
	source, err := io.ReadAll(file)
	if err != nil {
		return err
	}
	if source, err = textfile.Decode(source); err != nil {
		return showIncident(v, incidentForm{"evaluations", v.r.Form, "Nothing was added: the file is not text."})
	}
	_, err = post[api.EvaluationView](v, "/evaluations", api.NewEvaluation{Incident: v.r.PathValue("id"), Source: string(source), File: head.Filename})
	return afterEvaluation(v, "evaluations", err)
}

// postEvaluationAct runs or stops a regression case.
func postEvaluationAct(v *visit) (err error) {
	id := v.r.PathValue("case")
	switch at := "/evaluations/" + url.PathEscape(id); v.r.PathValue("act") {
	case "run":
		_, err = post[api.EvaluationView](v, at+"/run", api.RunEvaluation{Reason: v.r.PostFormValue("reason")})
	case "stop":
		_, err = post[api.EvaluationView](v, at+"/stop", nil)
	default:
		return v.missing()
	}
	return afterEvaluation(v, id, err)
}

func afterEvaluation(v *visit, form string, err error) error {
	if p := correctable(err); p != nil {
		return showIncident(v, incidentForm{form, v.r.Form, "Nothing was changed: " + p.Error()})
	} else if err != nil {
		return err
	}
	return v.goTo("/incidents/" + url.PathEscape(v.r.PathValue("id")) + "#evaluations")
}
