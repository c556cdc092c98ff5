package entry

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/lib/words"
)

// Text describes the measurement.
func (b MeasuredBody) Text() string {
	var on, not []string
	cut := 0
	for _, p := range b.Points {
		if cut += p.Cut; p.EnforcingAt.IsZero() {
			not = append(not, p.Name)
		} else {
			on = append(on, p.Name)
		}
	}
	text := fmt.Sprintf("revision %d in force on %s", b.Revision, cmp.Or(strings.Join(on, ", "), "no gateway"))
	if b.TimeToEffect != nil {
		text += " after " + words.Span(time.Duration(*b.TimeToEffect*float64(time.Millisecond)))
	}
	if cut > 0 {
		text += ", cut " + words.Plural(int64(cut), "running request")
	}
	if len(not) > 0 {
		text += "; NOT on " + strings.Join(not, ", ") + ", whose lease has run out"
	}
	return text
}

// Excepted describes an exception, or that users have left the scope.
func (b ChangedBody) Excepted() string {
	if len(b.UsersOut) > 0 {
		return b.ID + ": " + b.TakenOut()
	}
	only := ""
	for _, s := range b.Spares.Alternatives() {
		if len(s.Users) > 0 {
			only = " (only if a key or a trusted proxy confirms the user)"
		}
	}
	return b.ID + " spares " + b.Spares.Spared() + only + because(b.Reason)
}

// TakenOut says which users have left the scope, and why.
func (b ChangedBody) TakenOut() string {
	return (&correction.Scope{Users: b.UsersOut}).String() + " taken out of the scope" + because(b.Reason)
}

func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

// Extended describes an extension.
func (b ChangedBody) Extended() string {
	if why, ok := b.Shortening(); ok && !b.ExpiresAt.IsZero() {
		return b.ID + " now ends at " + b.ExpiresAt.UTC().Format(time.RFC3339) + ": " + why
	}
	text := b.ID + " extended"
	if !b.ExpiresAt.IsZero() {
		text += " until " + b.ExpiresAt.UTC().Format(time.RFC3339)
	}
	if !b.ReviewBy.IsZero() {
		text += ", next review by " + b.ReviewBy.UTC().Format(time.RFC3339)
	}
	if b.Reason != "" {
		text += ": " + b.Reason
	}
	return text
}

// Text describes the gap.
func (b RosterGapBody) Text() string {
	return fmt.Sprintf("%s is on call from %s to %s", b.Whom, b.From.Format("Mon 2006-01-02 15:04"), b.To.Format("Mon 2006-01-02 15:04 UTC"))
}

// Text describes why the endpoint is disabled.
func (b AlertOffBody) Text() string {
	return "the alert endpoint " + b.Name + " takes no more alerts: " + b.Says
}

// Text describes the problem.
func (b GatewayBody) Text() string {
	who := words.Few(b.Gateways, 3)
	switch b.About {
	case TroubleAhead:
		return who + ": ahead of this control plane; the ledger was rolled back, or it follows another one"
	case TroubleDuplicate:
		return who + ": two processes use this name, and only one of them is seen"
	}
	return strings.TrimSuffix(who+": an order was refused: "+b.Detail, ": ")
}

// Text describes what the gateway has seen.
func (b AlarmedBody) Text() string {
	return b.Gateway + " has seen a ledger that contradicts this one: " + b.Detail
}

// Text describes the missed ratification.
func (b OverdueBody) Text() string {
	return b.ID + " was not ratified in time; it stays in force"
}

// Text describes the sessions that were added.
func (b ReachedBody) Text() string {
	return words.Plural(int64(len(b.Sessions)), "more session") + map[bool]string{true: "; others are beyond its bounds"}[b.More]
}

// Text describes the new correction.
func (b CreatedBody) Text() string {
	c := b.Correction
	how, later := " in force", c.StartsAt.After(c.AppliedAt)
	if c.Mode == correction.Shadow {
		how, c.Mode = " in shadow", "" // mentioned only once
	} else if later {
		how = " scheduled"
	}
	if later {
		how += " from " + c.StartsAt.UTC().Format(time.RFC3339)
	}
	what := CorrectionFully(&c)
	if c.Fallback != "" {
		what += ", fallback " + c.Fallback
	}
	if !c.ExpiresAt.IsZero() {
		how += " until " + c.ExpiresAt.UTC().Format(time.RFC3339)
	}
	text := c.ID + how + ": " + what + ": " + c.Reason
	if c.Ticket != "" {
		text += " (" + c.Ticket + ")"
	}
	return text
}

// Listed describes corrections with their ids.
func Listed(cs []correction.Correction) string {
	var out []string
	for i := range cs {
		out = append(out, cs[i].ID+" ("+CorrectionFully(&cs[i])+")")
	}
	return strings.Join(out, ", ")
}

// OthersOf says whose approval is needed: "2 others (commander)".
func OthersOf(n int, roles []authority.Role) string {
	return words.Plural(int64(n), "other") + " (" + words.Either(authority.SetOf(roles...).Names()) + ")"
}

// Text describes the request, and how many approvals it needs.
func (b AskedBody) Text() string {
	return b.ID + " needs the approval of " + OthersOf(b.Takes.Approvals, b.Takes.Approvers) + ": " + b.Says + because(b.Reason)
}

// Text describes the act, and the approvals and rules that it skipped.
func (b BreakGlassBody) Text() string {
	text := "break-glass used"
	if b.Takes.Approvals > 0 {
		text += ", skipping the approval of " + OthersOf(b.Takes.Approvals, b.Takes.Approvers)
	}
	if len(b.Takes.Rules) > 0 {
		text += ", despite rule " + strings.Join(b.Takes.Rules, ", ")
	}
	return text + ": " + b.Says + because(b.Reason)
}
