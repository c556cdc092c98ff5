package preview

import (
	"cmp"
	"context"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/order"
)

// scriptsTime is how long gateways have to answer a question about scripts. A command may be waiting.
const scriptsTime = time.Second

// splitByScripts returns the live gateways that read scripts, and the older ones. It leaves out those that only observe,
// because their hooks refuse nothing.
func (c *Service) splitByScripts() (current, older []string) {
	c.View(func(s *state.State) {
		for _, p := range c.registry.Live() {
			switch {
			case c.fleet.Abilities(s, p).Observes:
			case p.ReadsScripts():
				current = append(current, p.Gateway)
			default:
				older = append(older, p.Gateway)
			}
		}
	})
	return current, older
}

// findUnhooked reports for each correction whether a session in its scope runs scripts without hooks, and how agents
// with hooks may use features there. isComplete is false if a gateway has not answered.
func (c *Service) findUnhooked(ctx context.Context, corrections []*correction.Correction, gateways []string) (found []scriptFinding, isComplete bool) {
	isComplete = true
	for batch := range slices.Chunk(corrections, order.MaxScriptCorrections) {
		question := &order.ScriptsAsk{}
		for _, cor := range batch {
			data, err := encodeQuestion(c.simplify(newScriptQuestion(cor)))
			if err != nil {
				return make([]scriptFinding, len(corrections)), false
			}
			question.Corrections = append(question.Corrections, data)
		}
		answers, hasAll := c.askAboutScripts(ctx, question, gateways)
		isComplete = isComplete && hasAll
		if len(answers) > 1 && slices.ContainsFunc(answers, func(a *order.Scripts) bool { return len(a.Unhooked) > 0 }) {
			question.Hooked = mergeHooked(answers)
		}
		if len(question.Hooked) > 0 { // A session may send its hooks to another gateway than its requests.
			answers, hasAll = c.askAboutScripts(ctx, question, gateways)
			isComplete = isComplete && hasAll
		}
		for i := range batch {
			isUnhooked := slices.ContainsFunc(answers, func(a *order.Scripts) bool { return slices.Contains(a.Unhooked, i) })
			found = append(found, scriptFinding{isUnhooked: isUnhooked, uses: mergeToolUses(answers, i)})
		}
	}
	return found, isComplete
}

func newScriptQuestion(cor *correction.Correction) *correction.Correction {
	question := cor.ForScriptTool()
	question.ID = ""
	question.AppliedAt = time.Time{}
	return question
}

func (c *Service) askAboutScripts(ctx context.Context, question *order.ScriptsAsk, gateways []string) (answers []*order.Scripts, isComplete bool) {
	if len(gateways) == 0 {
		return nil, true
	}
	// Older gateways hear the question too, and take it for a search. The empty export makes that cost them nothing.
	body := &order.RequestsAsk{Scripts: question, Export: map[string]order.ExportPlace{"": {}}}
	ask := registry.Question{Subject: order.SubjectRequests, Body: body, Within: scriptsTime, Only: gateways}
	replies, err := registry.Ask[order.Requests](ctx, c.registry, ask, nil)
	for _, reply := range replies.All {
		answers = append(answers, cmp.Or(reply.Scripts, &order.Scripts{})) // The encoding leaves out an empty answer.
	}
	return answers, err == nil && len(replies.Gaps) == 0
}

// mergeHooked returns the newest hooked sessions of all gateways. A session that does not fit can only add a doubt.
func mergeHooked(answers []*order.Scripts) (hooked []uint64) {
	isListed := map[uint64]bool{}
	for rank := range order.MaxHookedSessions {
		for _, a := range answers {
			if rank < len(a.Hooked) && !isListed[a.Hooked[rank]] && len(hooked) < order.MaxHookedSessions {
				isListed[a.Hooked[rank]] = true
				hooked = append(hooked, a.Hooked[rank])
			}
		}
	}
	return hooked
}

// findOlderWithScripts returns those of the older gateways that have recorded a request in a correction's scope that
// offered the script tool. A gateway that was found before stays in the result until it answers.
func (c *Service) findOlderWithScripts(ctx context.Context, cor *correction.Correction, older, before []string) []string {
	questions, err := c.listQuestions(newScriptQuestion(cor))
	if err != nil {
		return before
	}
	offered := map[string]bool{}
	for _, name := range before {
		offered[name] = true
	}
	for _, q := range questions {
		asked := slices.DeleteFunc(slices.Clone(older), func(name string) bool { return q.gateways[name].Name == "" })
		if len(asked) == 0 {
			continue
		}
		ask := registry.Question{Subject: order.SubjectLive, Body: q.data, Within: scriptsTime, Only: asked}
		replies, err := registry.Ask[order.Preview](ctx, c.registry, ask, nil)
		if err != nil {
			return before
		}
		for _, p := range replies.All {
			offered[p.Gateway] = p.Requests+p.LiveStreams > 0
		}
	}
	found := slices.DeleteFunc(slices.Clone(older), func(name string) bool { return !offered[name] })
	slices.Sort(found)
	return found
}
