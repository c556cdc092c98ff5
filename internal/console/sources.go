package console

import (
	"net/url"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (v *visit) showSources() error {
	list, err := fetch(v, ops.Call(ops.ListUsageSources).With("since", v.r.URL.Query().Get("since")))
	if err != nil {
		return err
	}
	return v.show("sources", "models", "Usage sources", &list)
}

// translateBypassStep returns the next step of a case about a bypass, or nil if the step is another one.
func translateBypassStep(step *api.Step) *nextStep {
	switch {
	case step == nil || !step.Action.Is(words.DisableActuator, words.ShowTraffic):
		return nil
	case step.Action.Is(words.ShowTraffic):
		return &nextStep{Says: step.Says, Button: "View usage sources", Path: "/sources"}
	case step.Who != "":
		return &nextStep{Says: "ask " + step.Who + " to " + step.Says, Button: "View actuators", Path: "/actuators"}
	}
	path := "/actuators/" + url.PathEscape(step.Action.ID) + "/disable"
	if args := step.Action.Args; len(args) == 2 {
		path += "?incident=" + url.QueryEscape(args[1]) // the value of --incident
	}
	return &nextStep{Says: step.Says, Button: "Disable " + step.Action.ID, Path: path}
}
