package term

import (
	"andon/api"
	"andon/internal/lib/words"
)

// AcceptsSubstitute reports whether err asks to accept what an endpoint enforces instead of a
// correction, and the operator does. Without a terminal, only yes accepts it.
func (c *Command) AcceptsSubstitute(err error, yes bool) bool {
	p, ok := err.(*Problem)
	if !ok || p.Code != "older_gateways" {
		return false
	}
	return yes || c.Interactive && c.Output != "json" && c.Confirm(Tidy(p.Detail)+" Continue?")
}

// AskConsent returns the codes to send again in accept, if err has mistakes and the operator agrees to
// them. Without a terminal, only yes does.
func (c *Command) AskConsent(err error, yes bool) []string {
	p, ok := err.(*Problem)
	if !ok || p.Code != "needs_consent" {
		return nil
	}
	if yes || c.Interactive && c.Output != "json" && c.Confirm(Tidy(p.Detail)+" "+words.Capital(api.DescribeConsent(p.Warnings))+"?") {
		return api.ListMistakes(p.Warnings)
	}
	return nil
}
