package console

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// incidentAct is one thing that can be done to an incident on its page.
type incidentAct struct {
	next string // where the result is shown, below the incident's address; "" is the summary
	// body returns what the API is sent.
	body func(i *api.Incident, f url.Values, now time.Time) (any, error)
}

// incidentActs are the forms of an incident's page, by the last part of their address, which is
// that of the API.
var incidentActs = map[string]incidentAct{
	"notes": {next: "#timeline", body: func(_ *api.Incident, f url.Values, _ time.Time) (any, error) {
		return api.NewNote{Text: f.Get("text"), Personal: f.Get("personal") != ""}, nil
	}},
	"status": {body: func(_ *api.Incident, f url.Values, _ time.Time) (any, error) {
		return incident.StatusChange{To: incident.Status(f.Get("to")), Reason: f.Get("reason")}, nil
	}},
	"severity": {body: func(i *api.Incident, f url.Values, _ time.Time) (any, error) {
		x := incident.SeverityChange{Severity: incident.Severity(f.Get("severity")), Reason: f.Get("reason")}
		if harm := f.Get("harm"); harm != "" {
			x.Harm = []incident.Fact{{Harm: incident.Harm(harm), Status: f.Get("certainty"), Text: f.Get("text")}}
			if x.Severity == i.Severity {
				x.Severity = "" // it follows from the harm
			}
		}
		return x, nil
	}},
	"describe": {body: func(i *api.Incident, f url.Values, _ time.Time) (any, error) {
		x := incident.Described{Title: f.Get("title"), Corrections: separated(f.Get("corrections"))}
		if x.Title == i.Title {
			x.Title = ""
		}
		return x, nil
	}},
	"marking": {body: func(i *api.Incident, f url.Values, _ time.Time) (any, error) {
		return incident.Marked{Marking: &incident.Marking{TLP: incident.TLP(f.Get("tlp")), Need: i.Need}, Reason: f.Get("reason")}, nil
	}},
	"roles": {next: "/details#people", body: func(_ *api.Incident, f url.Values, _ time.Time) (any, error) {
		return incident.RoleChange{Role: incident.Role(f.Get("role")), Operator: f.Get("operator"), End: f.Get("end") != "", Text: f.Get("text")}, nil
	}},
	"tasks": {next: "/details#tasks", body: func(_ *api.Incident, f url.Values, now time.Time) (any, error) {
		x := incident.TaskChange{ID: f.Get("item"), Text: f.Get("text"), Owner: f.Get("owner"), Status: f.Get("status"), Reason: f.Get("reason")}
		if f.Get("due") != "" {
			d, err := correction.ParseDuration(f.Get("due"))
			if err != nil {
				return nil, problem("invalid_field", "The due time is not valid: "+err.Error())
			}
			x.Due = now.Add(time.Duration(d)).UTC()
		}
		return x, nil
	}},
	"times": {next: "/details#times", body: func(_ *api.Incident, f url.Values, _ time.Time) (any, error) {
		return incident.TimeChange{Name: f.Get("name"), Value: strings.TrimSpace(f.Get("value")), Reason: f.Get("reason")}, nil
	}},
	"near-miss": {body: func(_ *api.Incident, f url.Values, _ time.Time) (any, error) {
		return incident.NearMiss{Barrier: f.Get("barrier"), Pattern: f.Get("pattern")}, nil
	}},
	"redactions": {next: "/details#redactions", body: func(_ *api.Incident, f url.Values, _ time.Time) (any, error) {
		return api.NewRedaction{Text: f.Get("text"), Field: strings.TrimSpace(f.Get("field")), Category: f.Get("category"),
			Recipients: separated(f.Get("recipients")), Reason: f.Get("reason")}, nil
	}},
	"merge": {body: func(_ *api.Incident, f url.Values, _ time.Time) (any, error) {
		return api.IncidentMerge{Into: strings.TrimSpace(f.Get("into")), Reason: f.Get("reason")}, nil
	}},
	"close": {body: func(i *api.Incident, f url.Values, _ time.Time) (any, error) {
		x := incident.Closed{Reason: f.Get("reason"), Text: f.Get("text"), Of: strings.TrimSpace(f.Get("of"))}
		if owner := f.Get("owner"); owner != "" {
			x.Owners = map[string]string{}
			for _, c := range i.Corrections {
				if !c.Status.Ended() {
					x.Owners[c.ID] = owner
				}
			}
		}
		return x, nil
	}},
	"reopen": {body: func(_ *api.Incident, f url.Values, _ time.Time) (any, error) {
		return incident.Reopened{Reason: f.Get("reason")}, nil
	}},
}

// postIncidentAct does what a form of the incident's page asks for.
func postIncidentAct(v *visit) error {
	name := v.r.PathValue("act")
	act, ok := incidentActs[name]
	if !ok {
		return v.missing()
	}
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read.")
	}
	f := v.r.PostForm
	at := "/incidents/" + url.PathEscape(v.r.PathValue("id"))
	i, err := get[api.Incident](v, at)
	if err != nil {
		return err
	}
	body, err := act.body(&i, f, v.Now())
	if err == nil {
		read := ""
		if f.Get("read") != "" { // the version that the reader saw: a change does not replace a newer one
			read = "?read=" + url.QueryEscape(f.Get("read"))
		}
		_, err = post[api.Incident](v, at+"/"+name+read, body)
	}
	if p := correctable(err); p != nil {
		form := incidentForm{words.Join("-", name, f.Get("item")), f, "Nothing was changed. " + explained(p)}
		if p.Code == "field_changed" {
			form.Wrong = sentence(p.Detail) + " Your values are kept below."
		}
		if name == "notes" {
			return showIncident(v, form)
		}
		return showIncidentDetails(v, form)
	} else if err != nil {
		return err
	}
	if f.Get("back") == "summary" {
		return v.goTo(at)
	}
	return v.goTo(at + act.next)
}

// postFile attaches a file to an incident.
func postFile(v *visit) error {
	at := "/incidents/" + url.PathEscape(v.r.PathValue("id"))
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, incident.MaxAttachment+1<<20) // the form's other fields
	file, head, err := v.r.FormFile("file")
	if err != nil {
		return showIncidentDetails(v, incidentForm{"attachments", v.r.Form, "Nothing was attached. Choose a file of at most " + number(incident.MaxAttachment>>20) + " MiB."})
	}
	defer file.Close()
	media := http.Header{"Content-Type": {""}} // the control plane finds it out from the content
	q := url.Values{"name": {head.Filename}}
	if text := v.r.FormValue("text"); text != "" {
		q.Set("text", text)
	}
	err = v.client().Do(v.r.Context(), http.MethodPost, at+"/attachments?"+q.Encode(), media, client.Upload{Body: file, Size: head.Size}, nil)
	if p := correctable(err); p != nil {
		return showIncidentDetails(v, incidentForm{"attachments", v.r.Form, "Nothing was attached. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(at + "/details#files")
}
