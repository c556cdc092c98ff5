package claude

import (
	"net/http"
	"slices"
	"strings"
)

// A seller may reject a beta flag or an API version that the caller's own seller takes. This file calls both options.

// replaceableVersion only removes fields from the standard version, which can therefore serve its requests. Bedrock
// takes it only for newer models. Any other version is never replaced.
const replaceableVersion = "2026-10-21"

// otherFlagNames has the features whose flag has one name at Anthropic and another at the clouds.
var otherFlagNames = map[string]string{
	"advanced-tool-use-2025-11-20": "tool-search-tool-2025-10-19",
	"tool-search-tool-2025-10-19":  "advanced-tool-use-2025-11-20",
}

// ListSuspects returns the options that may have caused an error. Those are the ones that it names, or all flags if it
// only mentions betas, as Bedrock does. It returns nil if the error is about something else.
func (o *Options) ListSuspects(status int, body []byte) (suspects []string) {
	if status != http.StatusBadRequest {
		return nil
	}
	message := readMessage(body)
	for _, flag := range o.Flags {
		if strings.Contains(message, flag) {
			suspects = append(suspects, flag)
		}
	}
	message = strings.ToLower(message)
	if suspects == nil && strings.Contains(message, "beta") {
		return o.Flags
	}
	if o.Version == replaceableVersion && strings.Contains(message, "version") {
		suspects = append(suspects, o.Version)
	}
	return suspects
}

// Avoid removes or replaces the options that a seller rejects, and reports whether there was one. Copies of o keep theirs.
func (o *Options) Avoid(rejects func(option string) bool) (changed bool) {
	if o.Version == replaceableVersion && rejects(o.Version) {
		o.Version = ""
		changed = true
	}
	if !slices.ContainsFunc(o.Flags, rejects) {
		return changed
	}
	var kept []string
	for _, flag := range o.Flags {
		if rejects(flag) {
			flag = otherFlagNames[flag]
		}
		if flag != "" && !rejects(flag) && !slices.Contains(kept, flag) {
			kept = append(kept, flag)
		}
	}
	o.Flags = kept
	return true
}

// NewTestRequest returns the smallest request with which a seller shows whether it takes an option. A seller can take
// a flag for messages and reject it for token counts.
func NewTestRequest(option string, counts bool) *Request {
	q := &Request{
		Counts:  counts,
		members: []member{{"max_tokens", []byte("1")}, {"messages", []byte(`[{"role":"user","content":"Hi"}]`)}},
	}
	if option == replaceableVersion {
		q.Version = option
	} else {
		q.Flags = []string{option}
	}
	return q
}
