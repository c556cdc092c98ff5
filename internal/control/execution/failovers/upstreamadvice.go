package failovers

import (
	"slices"
	"strings"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/execution/commandline"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// This file recommends one command for several failing models of an upstream. A model's prompts must not reach a
// provider that nobody has chosen, so the command either uses only configured fallbacks, or spells out its fallback.
// All callers hold mu.

// maxPlannedMoves limits the moves that one recommendation plans, because choosing a fallback is slow.
const maxPlannedMoves = 12

// upstreamAdvice is a recommended failover of several models.
type upstreamAdvice struct {
	command commandline.UpstreamFailover
	moves   []api.FailoverMove
	says    string
}

// recommendUpstreamFailover replaces the step of an outage if other models should move too.
func (c *Service) recommendUpstreamFailover(s *state.State, op *state.Operator, u *Upstream, v *api.Outage) {
	planner := failoverPlanner{Service: c, state: s, op: op, upstream: u, models: u.ListModelsToMove()}
	advice := planner.adviseConfiguredMoves()
	if !slices.ContainsFunc(advice.moves, func(move api.FailoverMove) bool { return slices.Contains(u.Failing, move.Model) }) {
		advice = planner.adviseOneDestination()
	}
	moved := slicesx.Map(advice.moves, func(move api.FailoverMove) string { return move.Model })
	if !slices.ContainsFunc(moved, func(model string) bool { return model != v.Model }) {
		return
	}
	v.Hints = slices.DeleteFunc(v.Hints, func(hint api.Step) bool { return hint.Action.Is(words.Failover) })
	if v.Step != nil && v.Step.Action.Is(words.Failover) && !slices.Contains(moved, v.Model) {
		v.Hints = append(v.Hints, api.Step{Says: "to move " + v.Model + " too, " + v.Step.Says, Action: v.Step.Action})
	}
	advice.command.Upstream = v.Provider
	advice.command.Incident = v.Incident
	v.Step = &api.Step{Says: advice.says, Action: advice.command.Action()}
}

// adviseConfiguredMoves returns the failover of the models that can move to their configured fallbacks.
func (p failoverPlanner) adviseConfiguredMoves() upstreamAdvice {
	p.configuredOnly = true
	moves, unplanned := p.planFirstMoves()
	advice := upstreamAdvice{moves: moves, command: commandline.UpstreamFailover{ConfiguredOnly: true}}
	if !p.upstream.IsDown() || p.upstream.accounts != nil { // Without names, the command moves one whole upstream.
		advice.command.Models = p.models
	}
	findConfigured := func(model string) string { return p.registry.ModelNamesLocked().Models[model].Fallback }
	lacksFallback := func(model string) bool { return findConfigured(model) == "" }
	further := slicesx.Map(slices.DeleteFunc(unplanned, lacksFallback), findConfigured)
	advice.says = describeMoves(moves, further)
	if left := slicesx.Filter(p.models, lacksFallback); len(left) > 0 {
		advice.says += ". This does not move " + nameModels(left) + ", for which no fallback is configured"
	}
	return advice
}

// adviseOneDestination returns the failover of the models for which Andon recommends the same fallback as for the
// first. The others get their own recommendation afterward.
func (p failoverPlanner) adviseOneDestination() upstreamAdvice {
	var advice upstreamAdvice
	moves, _ := p.planFirstMoves()
	for _, move := range moves {
		if move.Fallback == moves[0].Fallback {
			advice.moves = append(advice.moves, move)
			advice.command.Models = append(advice.command.Models, move.Model)
			advice.command.To = move.Fallback
		}
	}
	advice.says = describeMoves(advice.moves, nil)
	isLeftOut := func(model string) bool { return !slices.Contains(advice.command.Models, model) }
	if left := slicesx.Filter(p.models, isLeftOut); len(left) > 0 {
		advice.says += ". This does not move " + nameModels(left)
	}
	return advice
}

// planFirstMoves returns up to maxPlannedMoves moves, and the models that it has not looked at.
func (p failoverPlanner) planFirstMoves() (moves []api.FailoverMove, unplanned []string) {
	for i, model := range p.models {
		if len(moves) == maxPlannedMoves {
			return moves, slices.Clone(p.models[i:])
		}
		if move, skipped := p.planMove(model); skipped == nil {
			moves = append(moves, move)
		}
	}
	return moves, nil
}

// describeMoves names the first few moves, and the destinations of all others. further has the fallbacks of the models
// whose moves were not planned.
func describeMoves(moves []api.FailoverMove, further []string) string {
	var clauses []string
	for _, move := range moves {
		if len(clauses) < maxOutageModels {
			clauses = append(clauses, move.Says)
		} else {
			further = append(further, move.Fallback)
		}
	}
	if len(further) > 0 {
		clauses = append(clauses, "and "+words.Plural(int64(len(further)), "more model")+" to "+words.And(slicesx.SortUnique(further)))
	}
	return "fail over " + strings.Join(clauses, "; ")
}
