package status

import (
	"context"
	"slices"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// suggestTranscript says how to read the transcript of a session. That is the next step, unless the session should be
// stopped first.
func (c *command) suggestTranscript(ctx context.Context, s *api.Agent) {
	hasExcerpt := c.suggestExcerpt(ctx, s)
	open, err := term.Fetch(ctx, c.Command, ops.Call(ops.ListIncidents).With("open", "true").With("kind", "all"))
	if err != nil || hasExcerpt && len(open.Incidents) == 0 {
		return // The session was shown, and this is only a suggestion.
	}
	if len(open.Incidents) == 0 {
		create := words.OpenIncident.With("Agent session " + words.Shorten(term.Tidy(s.ID), 60))
		c.PrintHint("To read the session's transcript, first create an incident: %s", create)
		return
	}
	read := s.ReadAction(c.chooseIncident(ctx, s, open.Incidents), "find out what the agent did")
	if needsStop(s) {
		c.PrintHint("To read the session's transcript: %s", read)
	} else {
		c.PrintNext(read)
	}
}

// suggestExcerpt says how to read the matched commands on the session's case, and reports whether that is possible.
func (c *command) suggestExcerpt(ctx context.Context, s *api.Agent) bool {
	if s.Case == "" {
		return false
	}
	k, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetTriageCase, s.Case))
	if err != nil || !k.Evidence.OffersExcerpt() || k.Evidence.Excerpt != api.ExcerptCalls {
		return false
	}
	c.PrintHint("To read the matched commands: %s", words.ShowCase.On(k.ID, "--transcript"))
	return true
}

// chooseIncident returns the open incident of a correction that names the session, or else the newest one.
func (c *command) chooseIncident(ctx context.Context, s *api.Agent, open []api.IncidentRow) string {
	for _, id := range s.Corrections {
		correction, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetCorrection, id))
		if err == nil && slices.ContainsFunc(open, func(in api.IncidentRow) bool { return in.ID == correction.Incident }) {
			return correction.Incident
		}
	}
	return open[0].ID
}

// needsStop reports whether a session has made dangerous calls, and can still make more.
func needsStop(s *api.Agent) bool {
	_, matched := s.CountCalls()
	return matched > 0 && !s.Stopped
}
