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
	var on, limited, not []string
	cut := 0
	for _, p := range b.Points {
		if cut += p.Cut; len(p.Missing) > 0 {
			limited = append(limited, strings.TrimSuffix(p.Gap, "."))
		} else if p.EnforcingAt.IsZero() {
			not = append(not, p.Name)
		} else {
			on = append(on, p.Name)
		}
	}
	text := fmt.Sprintf("policy revision %d was enforced on %s", b.Revision, cmp.Or(strings.Join(on, ", "), "no gateway"))
	if b.TimeToEffect != nil {
		text += " after " + words.Span(time.Duration(*b.TimeToEffect*float64(time.Millisecond)))
	}
	if cut > 0 {
		text += ", which ended " + words.Plural(int64(cut), "running request")
	}
	if len(not) > 0 {
		text += "; it was NOT enforced on " + strings.Join(not, ", ") + ", which lost contact with the control plane"
	}
	if len(limited) > 0 {
		text += "; " + strings.Join(limited, "; ")
	}
	return text
}

// Excepted describes an exception, or that users have left the scope.
func (b ChangedBody) Excepted() string {
	if len(b.UsersOut) > 0 {
		return "correction " + b.ID + " was narrowed" + b.DescribeOverride() + ", with " + b.TakenOut()
	}
	only := ""
	for _, s := range b.Spares.Alternatives() {
		if len(s.Users) > 0 {
			only = " (only if an API key or a trusted proxy verifies the user)"
		}
	}
	return "correction " + b.ID + " was changed to exempt " + b.Spares.Spared() + only + b.DescribeOverride() + because(b.Reason)
}

// TakenOut says which users have left the scope, and why.
func (b ChangedBody) TakenOut() string {
	return (&correction.Scope{Users: b.UsersOut}).String() + " removed from the scope" + because(b.Reason)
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
		return "correction " + b.ID + " was shortened to expire at " + b.ExpiresAt.UTC().Format(time.RFC3339) + ": " + why
	}
	text := "correction " + b.ID + " was extended"
	if b.Postponed {
		text += " until its restoration criteria are met"
	}
	if !b.ExpiresAt.IsZero() {
		text += " until " + b.ExpiresAt.UTC().Format(time.RFC3339)
	}
	if b.Reminder == ReminderNever {
		text += ", without further reminders"
	}
	if !b.ReviewBy.IsZero() {
		text += ", with the next reminder at " + b.ReviewBy.UTC().Format(time.RFC3339)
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
	return "alert endpoint " + b.Name + " was disabled and receives no more alerts: " + b.Says
}

// Text describes the problem.
func (b GatewayBody) Text() string {
	who := "gateway " + words.Few(b.Gateways, 3)
	if len(b.Gateways) > 1 {
		who = "each of the gateways " + words.Few(b.Gateways, 3)
	}
	switch b.About {
	case TroubleNoneLeft:
		return "no gateway is left, because " + words.Few(b.Gateways, 3) + " stopped reporting. Callers get errors, or are served without your latest corrections. Start or reconnect a gateway"
	case TroubleCrashing:
		return who + " keeps crashing, and each crash ends its running requests. Check its log and its memory limit"
	case TroubleAhead:
		return who + " has a newer policy than the control plane, so either the audit log was rolled back or the gateway follows another control plane"
	case TroubleSilent:
		return who + " has stopped reporting, so it may be serving requests without the latest corrections. Reconnect it, or make sure that it is shut down and delete it from the list of gateways"
	case TroubleTask:
		return who + " has a task that an internal error keeps stopping. See the gateway's log, and report the error"
	case TroubleKeyFile:
		return who + " uses an earlier API key for a provider, because the key_file is unusable or the provider rejects its key. Repair the file before a gateway restarts or the earlier key is revoked"
	case TroubleHold:
		return who + " has deleted records under a legal hold, because their disk space is used up. Raise gateway.record.disk and gateway.record.transcripts.disk"
	case TroubleIssuer:
		return who + " cannot get the keys of a token issuer, so it may refuse valid tokens and accept those of a withdrawn key. Check that it can reach the issuers in gateway.identity.jwt"
	case TroubleDuplicate:
		return who + " shares its name with a second process, so the control plane can track only one of the two"
	}
	return who + " rejected a policy update" + because(b.Detail)
}

// Text describes what the gateway has seen.
func (b AlarmedBody) Text() string {
	return "gateway " + b.Gateway + " has seen a version of the audit log that contradicts the control plane's: " + b.Detail
}

// Text describes the missed ratification.
func (b OverdueBody) Text() string {
	return "correction " + b.ID + " was not confirmed by another operator in time, but stays active"
}

// Text describes the sessions that were added.
func (b ReachedBody) Text() string {
	return words.Plural(int64(len(b.Sessions)), "more agent session") + map[bool]string{true: " (further sessions exceed the tracking limit)"}[b.More]
}

// Describe says what the entry's author did: "blocked 5 users of acme (c-1): REASON". It uses nothing but the entry,
// so the text stays the same when a list grows or an application gets another API key.
func (b CreatedBody) Describe() string {
	c := b.Correction
	if b.KeptBy != "" {
		kept := words.Join(" of ", words.And(c.Scope.Versions), words.And(c.Scope.Models))
		if !strings.HasPrefix(b.KeptBy, "rs-") {
			return "kept " + kept + " stopped (" + c.ID + ") for the end of " + b.KeptFrom
		}
		if b.With != "" {
			return "kept " + kept + " stopped for a dependent system (" + c.ID + ") in restoration " + b.KeptBy
		}
		return "kept " + kept + " stopped (" + c.ID + ") in restoration " + b.KeptBy
	}
	isShadow := c.Mode == correction.Shadow
	c.Mode = "" // The sentence names the mode itself.
	wording := c.DescribeEffect(correction.ListSize{})
	isLater := c.StartsAt.After(c.AppliedAt)
	text := strings.ToLower(wording.Result[:1]) + wording.Result[1:] + " (" + c.ID + ")"
	if c.IsFailover() { // Its result starts with the model's name, and the sentence needs a verb.
		text = "failed" + strings.TrimPrefix(wording.Imperative, "fail") + " (" + c.ID + ")"
	}
	if isShadow {
		text = "applied " + c.ID + " in shadow mode (not enforced) to " + wording.Imperative
	} else if isLater {
		text = "scheduled " + c.ID + " to " + wording.Imperative
	}
	if isLater {
		text += " from " + c.StartsAt.UTC().Format(time.RFC3339)
	}
	if !c.ExpiresAt.IsZero() {
		text += " until " + c.ExpiresAt.UTC().Format(time.RFC3339)
	}
	if c.Fallback == correction.NoFallback {
		text += ", with no fallback"
	} else if c.Fallback != "" && !c.IsFailover() { // The wording of a failover names its fallback.
		text += ", with the fallback " + c.Fallback
	}
	if len(b.Replaces) > 0 {
		text += ", replacing " + strings.Join(b.Replaces, ", ")
	}
	text += because(c.Reason)
	if c.Ticket != "" {
		text += " (" + c.Ticket + ")"
	}
	return text
}

// Listed describes corrections with their ids.
func Listed(cs []correction.Correction) string {
	var out []string
	for i := range cs {
		out = append(out, cs[i].ID+" ("+cs[i].Title()+")")
	}
	return strings.Join(out, ", ")
}

// OthersOf says whose approval is needed: "2 other operators (commander)".
func OthersOf(n int, roles []authority.Role) string {
	return words.Plural(int64(n), "other operator") + " (" + words.Either(authority.SetOf(roles...).Names()) + ")"
}

// Text describes the request, and how many approvals it needs.
func (b AskedBody) Text() string {
	return "asked " + OthersOf(b.Takes.Approvals, b.Takes.Approvers) + " to approve request " + b.ID + " to " + b.Says +
		because(b.Reason)
}

// Text describes the act, and the approvals and rules that it skipped.
func (b BreakGlassBody) Text() string {
	text := "used break-glass to " + b.Says
	if b.Takes.Approvals > 0 {
		text += ", without the approval of " + OthersOf(b.Takes.Approvals, b.Takes.Approvers)
	}
	if len(b.Takes.Rules) > 0 {
		text += ", overriding the rule " + strings.Join(b.Takes.Rules, ", ")
	}
	return text + because(b.Reason)
}
