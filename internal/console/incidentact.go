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
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func incidentActionRoutes() []route {
	return []route{
		{"POST /incidents/{id}/{act}", postIncidentAct},
		{"POST /incidents/{id}/attachments", postFile},
	}
}

// incidentActAnchors says where the result of a form is shown, below the incident's address. The forms are named by
// the last part of their address. The others lead to the summary.
var incidentActAnchors = map[string]string{
	"notes":      "#timeline",
	"marking":    "/details", // It begins with the warning about excluded approvers.
	"roles":      "/details#people",
	"tasks":      "/details#tasks",
	"times":      "/details#times",
	"redactions": "/details#redactions",
}

// buildIncidentRequest returns the request for a form of an incident's page.
func (v *visit) buildIncidentRequest(act string, in *api.Incident) (request ops.Request[api.Incident], err error) {
	f := v.r.PostForm
	reason := f.Get("reason")
	switch act {
	case "notes":
		note := api.NewNote{Text: f.Get("text"), Personal: f.Get("personal") != ""}
		return ops.Send(ops.AddNote, note, in.ID), nil
	case "status":
		change := incident.StatusChange{To: incident.Status(f.Get("to")), Reason: reason}
		return ops.Send(ops.SetStatus, change, in.ID), nil
	case "severity":
		return ops.Send(ops.SetSeverity, parseSeverityChange(f, in), in.ID), nil
	case "describe":
		return ops.Send(ops.DescribeIncident, parseDescription(f, in), in.ID), nil
	case "internal-use":
		return ops.Send(ops.DescribeIncident, incident.Described{InternalUse: new(f.Get("internal") != "")}, in.ID), nil
	case "marking":
		marking := &incident.Marking{TLP: incident.TLP(f.Get("tlp")), Need: parseNeed(f, in.Need)}
		return ops.Send(ops.SetMarking, incident.Marked{Marking: marking, Reason: reason}, in.ID), nil
	case "roles":
		return ops.Send(ops.SetRole, parseRoleChange(f), in.ID), nil
	case "tasks":
		change, err := parseTaskChange(f, v.Now())
		return ops.Send(ops.SetTask, change, in.ID), err
	case "times":
		change := incident.TimeChange{Name: f.Get("name"), Value: v.trimmedField("value"), Reason: reason}
		return ops.Send(ops.SetTime, change, in.ID), nil
	case "near-miss":
		nearMiss := incident.NearMiss{Barrier: f.Get("barrier"), Pattern: f.Get("pattern")}
		return ops.Send(ops.SetNearMiss, nearMiss, in.ID), nil
	case "redactions":
		return ops.Send(ops.AddRedaction, parseRedaction(f), in.ID), nil
	case "merge":
		return ops.Send(ops.MergeIncident, api.IncidentMerge{Into: v.trimmedField("into"), Reason: reason}, in.ID), nil
	case "close":
		return ops.Send(ops.CloseIncident, parseClosing(f), in.ID), nil
	case "reopen":
		return ops.Send(ops.ReopenIncident, incident.Reopened{Reason: reason}, in.ID), nil
	}
	return request, v.missing()
}

func parseSeverityChange(f url.Values, in *api.Incident) incident.SeverityChange {
	change := incident.SeverityChange{Severity: incident.Severity(f.Get("severity")), Reason: f.Get("reason")}
	if harm := f.Get("harm"); harm != "" {
		change.Harm = []incident.Fact{{Harm: incident.Harm(harm), Status: f.Get("certainty"), Text: f.Get("text")}}
		if change.Severity == in.Severity {
			change.Severity = "" // It follows from the harm.
		}
	}
	return change
}

func parseDescription(f url.Values, in *api.Incident) incident.Described {
	description := incident.Described{Title: f.Get("title"), Corrections: separated(f.Get("corrections"))}
	if description.Title == in.Title {
		description.Title = ""
	}
	return description
}

func parseRoleChange(f url.Values) incident.RoleChange {
	return incident.RoleChange{
		Role:     incident.Role(f.Get("role")),
		Operator: f.Get("operator"),
		End:      f.Get("end") != "",
		Text:     f.Get("text"),
	}
}

func parseTaskChange(f url.Values, now time.Time) (incident.TaskChange, error) {
	change := incident.TaskChange{
		ID:     f.Get("item"),
		Text:   f.Get("text"),
		Owner:  f.Get("owner"),
		Status: f.Get("status"),
		Reason: f.Get("reason"),
	}
	if f.Get("due") == "" {
		return change, nil
	}
	dueIn, err := correction.ParseDuration(f.Get("due"))
	if err != nil {
		return change, problem("invalid_field", "The due time is not valid: "+err.Error())
	}
	change.Due = now.Add(time.Duration(dueIn)).UTC()
	return change, nil
}

func parseRedaction(f url.Values) api.NewRedaction {
	return api.NewRedaction{
		Text:       f.Get("text"),
		Field:      strings.TrimSpace(f.Get("field")),
		Category:   f.Get("category"),
		Recipients: separated(f.Get("recipients")),
		Reason:     f.Get("reason"),
	}
}

func parseClosing(f url.Values) incident.Closed {
	return incident.Closed{Reason: f.Get("reason"), Text: f.Get("text"), Of: strings.TrimSpace(f.Get("of")), Keep: f.Get("keep") != ""}
}

// postIncidentAct does what a form of the incident's page asks for.
func postIncidentAct(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read.")
	}
	f := v.r.PostForm
	name := v.r.PathValue("act")
	in, err := fetch(v, ops.Call(ops.GetIncident, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	request, err := v.buildIncidentRequest(name, &in)
	if err == nil {
		// With the version that the reader saw, the change does not replace a newer one.
		_, err = send(v, request.With("read", f.Get("read")))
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
	at := kinds.Incident.Link(in.ID)
	if f.Get("back") == "summary" {
		return v.goTo(at)
	}
	return v.goTo(at + incidentActAnchors[name])
}

// postFile attaches a file to an incident.
func postFile(v *visit) error {
	id := v.r.PathValue("id")
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, incident.MaxAttachment+1<<20) // the form's other fields
	file, head, err := v.r.FormFile("file")
	if err != nil {
		wrong := "Nothing was attached. Choose a file of at most " + words.Number(incident.MaxAttachment>>20) + " MiB."
		return showIncidentDetails(v, incidentForm{"attachments", v.r.Form, wrong})
	}
	defer file.Close()
	request := ops.Upload(ops.AttachFile, client.Upload{Body: file, Size: head.Size}, id).
		With("name", head.Filename).
		With("text", v.r.FormValue("text")).
		WithHeader(http.Header{"Content-Type": {""}}) // The control plane detects the type from the content.
	_, err = send(v, request)
	if p := correctable(err); p != nil {
		return showIncidentDetails(v, incidentForm{"attachments", v.r.Form, "Nothing was attached. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Incident.Link(id) + "/details#files")
}

// parseNeed returns the need-to-know list of the sharing form, or nil if its fields are empty. A form without these
// fields keeps the present list.
func parseNeed(f url.Values, present *incident.Need) *incident.Need {
	if !f.Has("need_operators") && !f.Has("need_roles") && !f.Has("need_teams") {
		return present
	}
	need := &incident.Need{Operators: separated(f.Get("need_operators")), Roles: separated(f.Get("need_roles"))}
	for team := range strings.SplitSeq(f.Get("need_teams"), ",") { // A team's name may contain spaces.
		team = strings.TrimSpace(team)
		if team != "" {
			need.Teams = append(need.Teams, team)
		}
	}
	if len(need.Operators)+len(need.Roles)+len(need.Teams) == 0 {
		return nil
	}
	return need
}
