package commandline

import (
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
)

// UpstreamFailover has the arguments of a recommended "andon failover --upstream".
type UpstreamFailover struct {
	Upstream string
	Models   []string // empty for all models of the upstream
	Incident string
}

// Action returns the command as data.
func (f UpstreamFailover) Action() *words.Action {
	args := []string{"--upstream", f.Upstream}
	for _, model := range f.Models {
		args = append(args, words.Bare("model", model))
	}
	return words.Failover.With(AppendFlag(args, "--incident", f.Incident)...)
}

// ReadUpstreamFailover reads what UpstreamFailover.Action has written. It returns false for any other action.
func ReadUpstreamFailover(action *words.Action) (UpstreamFailover, bool) {
	if !action.Is(words.Failover) || len(action.Args) < 2 || action.Args[0] != "--upstream" {
		return UpstreamFailover{}, false
	}
	rest, ok := ReadAction(words.Failover.With(action.Args[2:]...))
	f := UpstreamFailover{Upstream: action.Args[1], Models: rest.Scope.Models, Incident: rest.Incident}
	return f, ok && f.Action().Command() == action.Command()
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
	ids := []string{action.ID}
	for _, arg := range action.Args {
		if strings.HasPrefix(arg, "-") {
			break
		}
		ids = append(ids, arg)
	}
	return ids
}
