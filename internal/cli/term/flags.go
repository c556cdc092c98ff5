package term

import (
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/correction"
)

func AddBreakGlass(cmd *cobra.Command, glass *bool) {
	cmd.Flags().BoolVar(glass, "break-glass", false, "skip the required approvals in an emergency; this sends an alert and is reviewed afterward")
}

func AddWait(cmd *cobra.Command, wait *string) {
	cmd.Flags().StringVar(wait, "wait", "5s", "how long to wait for every gateway to enforce the change; 0 does not wait")
}

// Instant parses a time span from now, or a time. The span is returned as such, since the control
// plane's clock may differ.
func Instant(flag, text string, now time.Time) (in correction.Duration, at time.Time, err error) {
	if t, ok := parseTime(text, now, false); ok {
		if named := !strings.Contains(text, "T"); named && t.Before(now.Add(-time.Minute)) { // of an exact time the control plane decides, whose clock counts
			return 0, t, Usagef(flag+" 2h, or "+flag+" "+strconv.Quote("tomorrow 12:00"), "The time in %s %q is in the past. Give a time in the future.", flag, text)
		}
		return 0, t, nil
	}
	span := strings.TrimPrefix(strings.TrimPrefix(text, "+"), "in ")
	if d, err := Lasting(flag, span); err == nil {
		return d, time.Time{}, nil
	}
	return 0, time.Time{}, badTime(flag, text, "2h", "tomorrow 12:00")
}

// Past parses a time, or a time span before now.
func Past(flag, text string, now time.Time) (time.Time, error) {
	if t, ok := parseTime(text, now, true); ok {
		return t, nil
	}
	if d, err := Lasting(flag, strings.TrimSuffix(text, " ago")); err == nil {
		return now.Add(-time.Duration(d)).UTC(), nil
	}
	return time.Time{}, badTime(flag, text, "2h", "yesterday 12:00")
}

// Future parses a time, or a time span from now.
func Future(flag, text string, now time.Time) (time.Time, error) {
	in, at, err := Instant(flag, text, now)
	if err == nil && in > 0 {
		at = now.Add(time.Duration(in)).UTC()
	}
	return at, err
}

func badTime(flag, text, span, at string) error {
	return Usagef(flag+" "+span+", or "+flag+" "+strconv.Quote(at), "Cannot read %s %q as a time or a duration.", flag, text)
}

// Lasting parses a time span above zero.
func Lasting(flag, text string) (correction.Duration, error) {
	d, err := correction.ParseDuration(text)
	if err != nil || d <= 0 {
		return 0, Usagef(flag+" 90s, 15m, 2h, 7d or 1h30m", "The value of %s must be a duration above zero, not %q.", flag, text)
	}
	return d, nil
}

// Waiter returns the client and the parsed --wait for a command that waits until gateways enforce
// its change.
func (c *Command) Waiter(wait string) (*Client, time.Duration, error) {
	limit, err := Waiting(wait)
	if err != nil {
		return nil, 0, err
	}
	cl, err := c.Client()
	return cl, limit, err
}

func Waiting(text string) (time.Duration, error) {
	if text == "0" || text == "" {
		return 0, nil
	}
	d, err := correction.ParseDuration(text)
	if err != nil || time.Duration(d) > time.Hour {
		return 0, Usagef("--wait 5s", "The value of --wait must be a duration of at most 1h, not %q.", text)
	}
	return time.Duration(d), nil
}

// EvidenceFlags are the flags that control the evidence snapshot before a command alters the
// system.
type EvidenceFlags struct{ take, reason string }

func (e *EvidenceFlags) Add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&e.take, "evidence", "", "whether to save the earlier state as evidence, in the background: take or skip (default: take during an incident, and before a stop at L3 or above)")
	cmd.Flags().StringVar(&e.reason, "evidence-reason", "", "why you are skipping the evidence, for the audit log")
}

// Values returns the flags as parameters of a query, for Request.WithQuery.
func (e *EvidenceFlags) Values() url.Values {
	return url.Values{"evidence": {e.take}, "evidence_reason": {e.reason}}
}
