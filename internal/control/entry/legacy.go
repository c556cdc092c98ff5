package entry

import (
	"regexp"
	"strings"

	"andon/api"
	"andon/internal/lib/slicesx"
)

// Releases up to f3384aa4 stored some facts only in the words of an entry. The functions here read the member that
// now holds each fact, and those words if it is missing. Their texts must not change when messages are reworded.

const (
	legacyShortened  = "to an earlier end: "
	legacyUnratified = "not ratified in time"
)

// legacyLifted matches the corrections in the summary of a lift: "lift c-1 (…) and c-2 (…)".
var legacyLifted = regexp.MustCompile(`(?:^lift| and) (c-[0-9]+)\b`)

// Shortening reports whether an extension sets an earlier end, and returns its reason.
func (b ChangedBody) Shortening() (reason string, ok bool) {
	if b.Shortened {
		return b.Reason, true
	}
	return strings.CutPrefix(b.Reason, legacyShortened)
}

// ShorteningIn is Shortening for an extension in the history of a correction.
func ShorteningIn(h *api.Change) (reason string, ok bool) {
	return ChangedBody{Reason: h.Reason, Shortened: h.Did == DidShorten}.Shortening()
}

// IsUnratified reports whether a lift by the control plane is for lack of ratification.
func (b ChangedBody) IsUnratified() bool {
	return b.Unratified || strings.HasPrefix(b.Reason, legacyUnratified)
}

// subjects returns the corrections that a use of break-glass has lifted.
func (b *BreakGlassBody) subjects() (ids []string) {
	if b.Subjects != nil {
		return b.Subjects
	}
	return slicesx.Map(legacyLifted.FindAllStringSubmatch(b.Says, -1), func(m []string) string { return m[1] })
}
