package openai

import "strings"

// CodexForkOrigin is the member of Codex's turn metadata that names the thread from which a thread was forked.
const CodexForkOrigin = "forked_from_thread_id"

// ReadCodexTurn returns an ID in Codex's turn metadata, or "". The metadata is a JSON object, and may still be escaped
// as a string. Its IDs are UUIDs, so they need no decoding. The result aliases metadata.
func ReadCodexTurn(metadata, member string) string {
	before, rest, found := strings.Cut(metadata, `"`+member)
	if !found {
		return ""
	}
	colon := `":"`
	if strings.HasSuffix(before, `\`) {
		colon = `\":\"`
	}
	rest, found = strings.CutPrefix(rest, colon)
	end := strings.IndexAny(rest, `\"`)
	if !found || end < 0 {
		return ""
	}
	return rest[:end]
}
