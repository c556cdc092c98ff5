package transcript

import (
	"andon/api"
	"andon/internal/wire/step"
	"andon/order"
)

// Importers such as Inspect Scout drop the fields named extra, so an export also says in messages what Andon blocked.
// These are system messages, which neither the model nor a tool can write.
const (
	noteBlockedRequest  = "[Andon] Andon blocked the request above, so it got no response."
	noteBlockedResponse = "[Andon] Andon blocked the response above."
	noteBlockedStream   = "[Andon] Andon blocked the response above while it was running, so the agent received at most its beginning."
	noteBlockedAtHook   = "[Andon] Andon blocked the tool call above at the agent's hook."
	resultOfBlockedCall = "[Andon] Andon blocked the response with this tool call, and no result was recorded."
)

func isBlocked(outcome string) bool {
	return outcome == order.OutcomeRefused || outcome == order.OutcomeCut
}

// isResponse reports whether a step is a part of its request's response, and not of the history that it sent. Older
// transcripts do not say, so any step of the model may be one.
func isResponse(s *api.TranscriptStep) bool {
	kind := step.Kind(s.Kind)
	isByModel := kind == step.Text || kind == step.Reasoning || kind == step.ToolCall
	return isByModel && s.Origin != api.StepFromRequest
}

// endAttempt follows the last step of a request, or of one of its responses. It adds a note if Andon blocked that.
func (t *trajectory) endAttempt(last *api.TranscriptStep) {
	if !isBlocked(last.Outcome) {
		return
	}
	note := noteBlockedRequest
	if isResponse(last) {
		t.Turns[len(t.Turns)-1].isBlocked = true
		note = describeBlockedResponse(last)
	}
	t.beginTurn(sourceSystem, last).Message = note
}

func describeBlockedResponse(s *api.TranscriptStep) string {
	switch {
	case s.Origin == api.StepFromHook:
		return noteBlockedAtHook
	case s.Outcome == order.OutcomeCut:
		return noteBlockedStream
	}
	return noteBlockedResponse
}

// answerBlockedCalls gives a result to each call of a blocked response that the agent has sent none for.
func (t *trajectory) answerBlockedCalls() {
	for _, call := range t.unanswered {
		if call.turn.isBlocked {
			call.answer(resultOfBlockedCall)
		}
	}
}
