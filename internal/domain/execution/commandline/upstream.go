package commandline

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
)

// UpstreamFailover has the arguments of a recommended "andon failover --upstream". Slack's buttons hold a digest of its
// JSON, so a new field must be omitted while it is empty, or it would invalidate the buttons that were already sent.
type UpstreamFailover struct {
	Upstream string
	Models   []string // empty for all models of the upstream
	Incident string

	// A recommendation has one of these, so that it never moves a model to a fallback that nobody has chosen.
	To             string `json:",omitempty"`
	ConfiguredOnly bool   `json:",omitzero"`
}

// Action returns the command as data.
func (f UpstreamFailover) Action() *words.Action {
	action := words.Failover.New().Flag("upstream", f.Upstream).Bare("model", f.Models...).OptionalFlag("to", f.To)
	if f.ConfiguredOnly {
		action = action.Switch("configured-only")
	}
	return action.OptionalFlag("incident", f.Incident)
}

// NewPlanRequest returns the request that finds the moves of the failover.
func (f UpstreamFailover) NewPlanRequest() api.FailoverPlanRequest {
	return api.FailoverPlanRequest{Upstream: f.Upstream, Models: f.Models, To: f.To, ConfiguredOnly: f.ConfiguredOnly}
}

// ReadUpstreamFailover reads what UpstreamFailover.Action has written. It returns false for any other action.
func ReadUpstreamFailover(action *words.Action) (UpstreamFailover, bool) {
	if !action.Is(words.Failover) || !action.Has("upstream") {
		return UpstreamFailover{}, false
	}
	f := UpstreamFailover{
		Upstream:       action.Get("upstream"),
		Models:         action.List("model"),
		Incident:       action.Get("incident"),
		To:             action.Get("to"),
		ConfiguredOnly: action.Has("configured-only"),
	}
	return f, action.ID == "" && slices.Equal(f.Action().ListValues(), action.ListValues())
}

// NewCorrection returns the correction that carries out one move of the failover.
func (f UpstreamFailover) NewCorrection(move api.FailoverMove) api.NewCorrection {
	n := api.NewCorrection{Kind: correction.Stop, Params: correction.FailoverParams(), Reason: api.FailoverReason}
	n.Scope.Models = []string{move.Model}
	n.Fallback = move.Fallback
	n.Incident = f.Incident
	return n
}

// ListLifted returns the IDs of the corrections that an action lifts.
func ListLifted(action *words.Action) []string {
	if !action.Is(words.Lift) {
		return nil
	}
	return action.ListIDs()
}
