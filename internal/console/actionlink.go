package console

import (
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/commandline"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

// correctionVerbs maps the verbs that create a correction to the action of the form that does the same.
// A case's page confirms these in place.
var correctionVerbs = map[words.Verb]string{
	words.Stop:     "stop",
	words.Block:    "block",
	words.Failover: "failover",
}

// listPages maps verbs to pages that name their parameters like the command's flags.
var listPages = map[words.Verb]string{
	words.ListRequests: "/requests",
	words.ListChanges:  "/changes",
	words.ListAgents:   "/agents",
	words.FindRelated:  "/related",
}

// parseArguments returns the flags and conditions of an action by name, and its other arguments.
// If ok is false, some argument could not be read.
func parseArguments(a *api.Action) (named url.Values, operands []string, ok bool) {
	named = url.Values{}
	if a.ID != "" {
		operands = append(operands, a.ID)
	}
	for i := 0; i < len(a.Args); i++ {
		name, value, isCondition := strings.Cut(a.Args[i], "=")
		switch {
		case a.Args[i] == "--":
			return named, append(operands, a.Args[i+1:]...), true
		case a.Args[i] == "--preview": // The console always shows a preview.
			continue
		case isCondition:
		case !strings.HasPrefix(name, "--"):
			operands = append(operands, name)
			continue
		case i+1 == len(a.Args):
			return nil, nil, false
		default:
			i++
			name = strings.TrimPrefix(name, "--")
			value = a.Args[i]
		}
		if !correctionFieldsByName[name].Several {
			named.Add(name, value)
			continue
		}
		reader := correctionForm{Values: url.Values{name: {value}}}
		values := reader.readList(name)
		if len(values) == 0 {
			return nil, nil, false
		}
		named[name] = append(named[name], values...)
	}
	return named, operands, true
}

// fillCorrectionForm returns the values of the form that does exactly what an action does, or nil if there is none.
func fillCorrectionForm(a *api.Action) url.Values {
	n, ok := commandline.ReadAction(a)
	if !ok {
		return nil
	}
	do := correctionVerbs[a.Verb]
	form := url.Values{"do": {do}}
	for dimension := range correction.AllDims.Each() {
		if values := *n.Scope.Values(dimension); len(values) > 0 {
			form[dimension.Flag()] = values
		}
	}
	for name, value := range map[string]string{do + "_fallback": n.Fallback, "reason": n.Reason, "incident": n.Incident} {
		if value != "" {
			form.Set(name, value)
		}
	}
	if n.For > 0 {
		form.Set("for", n.For.String())
	}
	return form
}

// linkToAction returns the page on which an action is taken. It returns "" if there is none, or if the page
// depends on a case or an incident.
func linkToAction(a *api.Action) string {
	if a == nil {
		return ""
	}
	if path := linkToFailovers(a); path != "" {
		return path
	}
	if form := fillCorrectionForm(a); form != nil {
		return emptyCorrectionForm + "?" + form.Encode()
	}
	named, operands, ok := parseArguments(a)
	switch {
	case a.Is(words.ShowTraffic) && slices.Contains(a.Args, "--sources"):
		return "/sources"
	case a.Is(words.ReopenIncident):
		return kinds.Incident.Link(a.ID) + "/details?edit=reopen#edit-reopen"
	case !ok:
		return ""
	case listPages[a.Verb] != "":
		named["who"] = operands
		return addQuery(listPages[a.Verb], named)
	case a.Is(words.DisableActuator):
		return addQuery("/actuators/"+url.PathEscape(a.ID)+"/disable", named)
	case len(operands) != 1:
		return ""
	case a.Is(words.ShowAgent):
		return linkToAgent(operands[0], named.Get("org"))
	case a.Is(words.Restore) && slices.Contains(kinds.Find(a.ID), kinds.Correction):
		return kinds.Correction.Link(a.ID) + "/restore"
	case a.Is(words.Rollback):
		return addQuery("/changes/"+url.PathEscape(operands[0])+"/rollback", named)
	case a.Is(words.Lift):
		if named.Get("reason") == outage.LiftReason {
			return addQuery(kinds.Correction.Link(a.ID)+"/lift", named)
		}
		return kinds.Correction.Link(a.ID) + "/lift"
	case a.Is(words.ShowChange):
		return kinds.Change.Link(a.ID)
	case a.Is(words.ShowRestoration):
		return kinds.Restoration.Link(a.ID)
	}
	return ""
}

func addQuery(path string, query url.Values) string {
	return words.Join("?", path, query.Encode())
}
