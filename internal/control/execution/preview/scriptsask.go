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

// listEnforcingGateways returns the live gateways without those that only observe, whose hooks refuse nothing.
func (c *Service) listEnforcingGateways() (names []string) {
	c.View(func(*state.State) {
		for _, p := range c.registry.Live() {
			if !p.Observes {
				names = append(names, p.Gateway)
			}
		}
	})
	return names
}

// findUnhooked reports for each correction whether a session in its scope runs scripts without hooks, and how agents
// with hooks may use features there. isComplete is false if a gateway has not answered.
func (c *Service) findUnhooked(ctx context.Context, corrections []*correction.Correction, gateways []string) (found []scriptFinding, isComplete bool) {
	isComplete = true
	for batch := range slices.Chunk(corrections, order.MaxScriptCorrections) {
		question := &order.ScriptsAsk{}
		for _, cor := range batch {
			data, err := c.encodeQuestion(newScriptQuestion(cor))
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
	body := &order.RequestsAsk{Scripts: question}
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
