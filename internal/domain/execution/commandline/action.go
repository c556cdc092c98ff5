package commandline

import (
	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
)

// ReadAction returns the correction that a recommended failover, stop, block or prompt filter applies. Its reason is
// empty if the operator has to supply one. ok is false for any other action, and for one with a value that this function
// does not know, because the rest could be a wider correction.
func ReadAction(action *words.Action) (n api.NewCorrection, ok bool) {
	all, _ := ReadActions(action)
	if len(all) != 1 {
		return n, false
	}
	return all[0], true
}

func readAction(action *words.Action) (n api.NewCorrection, ok bool) {
	switch {
	case action.Is(words.Failover):
		n = api.NewCorrection{Kind: correction.Stop, Params: correction.FailoverParams(), Reason: api.FailoverReason}
	case action.Is(words.Stop):
		n = api.NewCorrection{Kind: correction.Stop, Params: correction.Params{Level: "L3"}}
	case action.Is(words.Block):
		n = api.NewCorrection{Kind: correction.Access, Params: correction.Params{Mode: "block"}}
	case action.Is(words.Filter) && len(action.List("like")) == 1 && action.Get("like") != "":
		n = newPromptFilter(action.Get("like"))
	default:
		return n, false
	}
	if action.ID != "" && (n.Kind != correction.Stop || !addCondition(&n.Scope, "model", action.ID)) {
		return api.NewCorrection{}, false
	}
	for _, v := range action.ListValues() {
		if !setOption(&n, v.Name, v.Value) {
			return api.NewCorrection{}, false
		}
	}
	return n, true
}

// newPromptFilter returns a filter that blocks the prompt of a request, a case or an incident. It has no scope yet.
func newPromptFilter(like string) api.NewCorrection {
	filter := &correction.Filter{Like: like, Detector: correction.DetectorFingerprint, Direction: "input", Action: "block"}
	return api.NewCorrection{
		Kind:   correction.Capability,
		Params: correction.Params{Filter: filter},
		For:    correction.Duration(correction.DefaultLikeFor),
	}
}

// setOption applies one named value, and reports whether it could.
func setOption(n *api.NewCorrection, name, value string) bool {
	isPromptFilter := n.Params.Filter.UsesFingerprint()
	switch name {
	case "preview":
	case words.OrgUsersFlag:
		return n.Kind == correction.Access
	case "like":
		return isPromptFilter
	case "all":
		n.Scope.All = true
		return isPromptFilter
	case "common":
		n.Prompt.Common = true
		return isPromptFilter
	case "shadow":
		n.Mode = correction.Shadow
	case "to", "fallback":
		n.Fallback = value
	case "incident":
		n.Incident = value
	case "reason":
		if value != "TEXT" { // a placeholder for the terminal
			n.Reason = value
		}
	case "when":
		n.Scope.When = value
	case "for":
		return n.For.UnmarshalText([]byte(value)) == nil
	default:
		return addCondition(&n.Scope, name, value)
	}
	return true
}

// addCondition adds a value to the dimension with a name, and reports whether it could.
func addCondition(scope *correction.Scope, name, value string) bool {
	for dimension := range correction.AllDims.Each() {
		if dimension.Flag() == name && value != "" {
			listed := scope.Values(dimension)
			*listed = append(*listed, value)
			return true
		}
	}
	return false
}
