package correction

import (
	"cmp"
	"strings"
	"time"
)

const (
	// DetectorFingerprint is the detector of a filter that sets Filter.Like.
	DetectorFingerprint = "fingerprint"
	// LikeText is the Filter.Like of a filter whose prompt an operator gave as text.
	LikeText = "text"
)

// The default and the maximum duration of a filter that sets Filter.Like.
const (
	DefaultLikeFor = 7 * 24 * time.Hour
	MaxLikeFor     = 30 * 24 * time.Hour
)

var likeActions = []string{"block", "hold", "reroute"}

// UsesFingerprint reports whether the filter matches the prompt of a recorded request. f may be nil.
func (f *Filter) UsesFingerprint() bool { return f != nil && f.Like != "" }

func (f *Filter) checkLike() *FieldError {
	switch {
	case f.Like == "", len(f.Fingerprint) != 64, strings.Trim(f.Fingerprint, "0123456789abcdef") != "":
		return wrong("params.filter.fingerprint", "Only the control plane can look up the fingerprint of a prompt. Name a request in params.filter.like, and send the filter to the control plane.")
	case f.Detector != DetectorFingerprint, f.Patterns != nil, f.Regexps != nil, f.Threshold != 0, f.OnError != "":
		return wrong("params.filter.like", "A filter for similar prompts cannot also use patterns, another detector or a classifier's options. Create a separate filter for those.")
	case f.Direction != "input":
		return wrong("params.filter.direction", "A filter for similar prompts cannot check responses. Use the direction input.")
	}
	return cmp.Or(checkName("params.filter.like", f.Like, MaxValueBytes), oneOf("params.filter.action", "action for similar prompts", f.Action, likeActions))
}

// checkLikeExpiry limits how long a filter keeps a fingerprint key from being deleted.
func (c *Correction) checkLikeExpiry(now time.Time) *FieldError {
	if c.StartsAt.After(now) {
		now = c.StartsAt
	}
	if c.Params.Filter.UsesFingerprint() && (c.ExpiresAt.IsZero() || c.ExpiresAt.Sub(now).Truncate(time.Minute) > MaxLikeFor) {
		return wrong("expires_at", "A filter for similar prompts can last at most 30d. Use a shorter duration, and extend it later if needed.")
	}
	return nil
}
