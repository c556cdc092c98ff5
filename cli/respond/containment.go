package respond

import (
	"context"
	"net/http"
	"net/url"

	"andon/api"
	"andon/cli/term"
	"andon/correction"
	"andon/incident"
)

// printContainment prints what is in force for the incident of a case, and how to go further. It
// only adds to the case, so an incident that cannot be read is left out.
func (c signalCommand) printContainment(ctx context.Context, incidentID string) {
	var v api.Incident
	cl, err := c.Client()
	if incidentID == "" || err != nil || cl.Do(ctx, http.MethodGet, "/incidents/"+url.PathEscape(incidentID), nil, nil, &v) != nil {
		return
	}
	for _, x := range v.Corrections {
		if x.State == "active" {
			c.Printf("in force for %s: %s %s\n", v.ID, x.ID, x.Says)
		}
	}
	if block := blockCommand(&v); block != "" {
		c.Printf("or block: %s\n", block)
	}
}

// blockCommand returns the command that blocks the keys or users of an incident that is not contained
// yet, if its corrections only limit or filter. Without any correction, its next step says what to do.
func blockCommand(v *api.Incident) string {
	if v.Kind == incident.Exercise || v.Status != incident.StatusOpen && v.Status != incident.StatusInvestigating {
		return ""
	}
	limited := false
	for _, x := range v.Corrections {
		if x.State != "active" {
			continue
		}
		if kind := correction.Kind(x.Kind); kind == correction.Access || kind == correction.Stop {
			return ""
		}
		limited = true
	}
	args := []string{"block"}
	add := func(name string, values []string) {
		for _, value := range values {
			args = append(args, name+"="+value)
		}
	}
	switch who := &v.Subject; {
	case limited && len(who.Keys) > 0:
		add("key", who.Keys)
	case limited && len(who.Users) > 0:
		add("user", who.Users)
		add("org", who.Orgs)
	default:
		return ""
	}
	return term.QuoteAll(append(args, "--incident", v.ID, "--reason", v.Title))
}
