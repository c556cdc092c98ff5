package correction

import (
	"fmt"
	"slices"
)

// InSession in Filter.In makes a session filter: before an agent gets tool calls, a detector reviews them together with
// the earlier steps of its session.
const InSession = "session"

// MaxLag is the maximum of Filter.Lag.
const MaxLag = 10

var sessionActions = []string{"block", "hold"}

// ReviewsSessions reports whether the filter is a session filter. f may be nil.
func (f *Filter) ReviewsSessions() bool { return f != nil && slices.Contains(f.In, InSession) }

// checkSessionFilter checks what is specific to session filters. Only gateways know the type of a detector.
func (f *Filter) checkSessionFilter() *FieldError {
	const field = "params.filter."
	if !f.ReviewsSessions() {
		if f.Lag != 0 {
			return wrong(field+"lag", "A lag applies only to a session filter. Remove it, or check the session.")
		}
		return nil
	}
	switch {
	case f.locatesMatches(), f.UsesFingerprint():
		return wrong(field+"detector", "A session filter needs a model that reviews the steps. Name a chat detector from the gateway.detectors setting.")
	case slices.Contains(f.In, InToolCalls):
		return wrong(field+"in", "A session filter always reviews tool calls. Remove tool-calls, and use session alone or with text or reasoning.")
	case f.Arguments != nil:
		return wrong(field+"arguments", "A session filter reviews whole tool calls. Remove the argument names.")
	case f.Direction != "output":
		return wrong(field+"direction", "A session filter reviews the tool calls in responses. Use the direction output.")
	case !slices.Contains(sessionActions, f.Action):
		return wrong(field+"action", "A session filter can only refuse a response or pause its session. Use the action block or hold.", sessionActions...)
	case f.Lag < 0 || f.Lag > MaxLag:
		return wrong(field+"lag", fmt.Sprintf("A lag of %d is out of range. Use 0 to %d responses.", f.Lag, MaxLag))
	case f.Lag > 0 && f.Action != "hold":
		return wrong(field+"lag", "With a lag, a response goes ahead before its review, so a match can only pause the session. Use the action hold, or remove the lag.")
	}
	return nil
}
