package questions

import (
	"context"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/gateway/transcript"
	"andon/internal/lib/bus"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

// readTime bounds a read. The control plane does not wait much longer.
const readTime = 8 * time.Second

// respondWithTranscript answers a signed request for a transcript. It does not answer an invalid one.
func (r *Responder) respondWithTranscript(m bus.Msg) {
	agent := r.Snapshots.Agent
	ask, err := order.OpenTranscriptAsk(m.Data, agent.Trust())
	if err != nil || ask.Gateway != r.Name || !r.Snapshots.IsFresh(ask.At) {
		r.Snapshots.Log.Warn("refused an invalid request to read a transcript", "error", err, "asked_at", ask.At)
		return
	}
	send(m, r.readTranscript(&ask))
}

// readTranscript returns what this gateway has recorded of a session or a request.
func (r *Responder) readTranscript(ask *order.TranscriptAsk) *order.Transcript {
	answer := &order.Transcript{Gateway: r.Name}
	if r.Transcripts == nil {
		answer.Gaps = []string{"the gateway does not record transcripts"}
		return answer
	}
	if ask.AsksForKey() {
		addSnapshotKey(answer, ask, r.Transcripts.Keys())
		return answer
	}
	ctx, cancel := context.WithTimeout(context.Background(), readTime)
	defer cancel()
	r.Transcripts.Flush()
	switch {
	case len(ask.Rebuild) > 0:
		r.addRebuilt(ctx, answer, ask.Rebuild)
	case ask.Request != "":
		r.addRequest(ctx, answer, ask.Request)
	default:
		r.addSessions(ctx, answer, ask)
	}
	if ctx.Err() != nil {
		answer.Gaps = append(answer.Gaps, "the gateway ran out of time while it read its transcripts")
	}
	answer.Gaps = slicesx.SortUnique(answer.Gaps)
	answer.Steps = slicesx.Map(answer.Steps, makeValidUTF8)
	return answer
}

// addRequest adds all that one request sent and received.
func (r *Responder) addRequest(ctx context.Context, answer *order.Transcript, id string) {
	recorded, request := r.Transcripts.FindRequest(ctx, id)
	if request == nil {
		answer.Gaps = append(answer.Gaps, r.Transcripts.ListGapsOf("", id)...)
		return
	}
	answer.Gaps = append(answer.Gaps, recorded.Gaps...)
	answer.Steps, answer.CutAt = order.TrimTranscript(recorded.ListStepsOf(request))
}

// addSessions adds the steps of a session and its subagents, without the history that was resent to this gateway.
// Whether other steps are new depends on what other gateways have seen, so the control plane decides that.
func (r *Responder) addSessions(ctx context.Context, answer *order.Transcript, ask *order.TranscriptAsk) {
	for _, session := range r.findSessions(ctx, ask) {
		if ctx.Err() != nil {
			break
		}
		recorded := r.Transcripts.Read(session)
		answer.Gaps = append(answer.Gaps, recorded.Gaps...)
		answer.Steps = append(answer.Steps, dropResentHistory(recorded)...)
		if len(recorded.Users) > 0 {
			users := order.SessionUsers{Org: repairText(session.Org), Session: repairText(session.ID), Users: recorded.Users}
			answer.Users = append(answer.Users, users)
		}
		if len(recorded.Within) > 0 {
			within := order.SessionWithin{Org: repairText(session.Org), Session: repairText(session.ID), Others: slicesx.Map(recorded.Within, repairText)}
			answer.Within = append(answer.Within, within)
		}
		slices.SortStableFunc(answer.Steps, func(a, b order.TranscriptStep) int { return a.At.Compare(b.At) })
		var cutAt time.Time
		answer.Steps, cutAt = order.TrimTranscript(answer.Steps)
		answer.CutAt = timex.Later(answer.CutAt, cutAt)
	}
	answer.Gaps = append(answer.Gaps, r.Transcripts.ListGapsOf(ask.Org, ask.Session)...)
}

// findSessions returns the stored sessions that a question is about, each once.
func (r *Responder) findSessions(ctx context.Context, ask *order.TranscriptAsk) (sessions []transcript.Session) {
	isFound := map[correction.Session]bool{}
	add := func(s transcript.Session) {
		if key := (correction.Session{Org: s.Org, ID: s.ID}); !isFound[key] {
			isFound[key] = true
			sessions = append(sessions, s)
		}
	}
	for _, s := range r.Transcripts.Find(ask.Org, ask.Session, true) {
		add(s)
	}
	for _, subagent := range ask.Subagents {
		if isFound[subagent] || ctx.Err() != nil {
			continue
		}
		for _, s := range r.Transcripts.Find(subagent.Org, subagent.ID, true) {
			if s.Org == subagent.Org { // For Find, no organization means any.
				add(s)
			}
		}
	}
	return sessions
}

func dropResentHistory(recorded *transcript.Transcript) (steps []order.TranscriptStep) {
	recorded.VisitSteps(func(_ *transcript.Request, s *order.TranscriptStep, isNew bool) {
		if isNew || s.Origin != order.FromHistory {
			steps = append(steps, *s)
		}
	})
	return steps
}

// makeValidUTF8 replaces invalid bytes, with which the answer could not be encoded.
func makeValidUTF8(s order.TranscriptStep) order.TranscriptStep {
	for _, text := range []*string{&s.Org, &s.Session, &s.Model, &s.Tool, &s.Call, &s.Text} {
		*text = repairText(*text)
	}
	return s
}

func repairText(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
