package conversation

import (
	"net/http"
	"regexp"
	"strings"
)

// Rejection is what a provider's error says about the state in a request. The zero value is an error about
// something else.
type Rejection struct {
	Signed  bool // It objects to signed or encrypted data, to the ID of an item, or to the form of earlier turns.
	Missing bool // It does not know a stored object that the request names.

	subject
}

// subject notes the kinds of state that need more than a removal.
type subject struct {
	fromGemini bool // The error is about a thought signature, which Gemini requires on function calls.
	compaction bool // The error is about a compaction.
	dialect
}

// After adds what the errors before an earlier repair have shown, because providers name one objection at a time.
func (r Rejection) After(earlier Repair) Rejection {
	r.fromGemini = r.fromGemini || earlier.fromGemini
	r.compaction = r.compaction || earlier.compaction
	r.dialect = r.addEarlier(earlier.dialect)
	return r
}

// maxError is how many bytes of an error are read.
const maxError = 16 << 10

// Providers and routers word these errors differently and rarely give them a code, so the patterns look for the
// subject of the error. They match text in lower case, without quotes, and with spaces for underscores.
var (
	signedSubject = regexp.MustCompile(`signature|crypt|different conversation|block ?binding|compaction|` +
		`thinking (block|or redacted)|redacted ?thinking|reasoning ?(item|content|details)|extra content|item (with )?id|input\[\d+\]\.id|` +
		`(messages\.\d+ ?: property |messages\[\d+\]\.|assistant[.,] ?)reasoning\b`)
	previousSubject = regexp.MustCompile(`previous ?(response|interaction)`)
	missingObject   = regexp.MustCompile(`not ?found|not exist|no such|expired|unknown (item|response|interaction)`)
	thoughtSubject  = regexp.MustCompile(`thought ?signature`)

	punctuation = strings.NewReplacer("_", " ", "`", "", "'", "", `\"`, "", `"`, "")
)

// MayReject reports whether providers use an HTTP status to reject state.
func MayReject(status int) bool {
	switch status {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound, http.StatusUnprocessableEntity:
		return true
	}
	return false
}

// ReadRejection classifies the body of an error for whose status MayReject is true.
func ReadRejection(status int, body []byte) Rejection {
	text := punctuation.Replace(strings.ToLower(string(body[:min(len(body), maxError)])))
	about := subject{fromGemini: thoughtSubject.MatchString(text), compaction: strings.Contains(text, "compaction"), dialect: readDialect(text)}
	return Rejection{
		Signed:  status != http.StatusForbidden && (signedSubject.MatchString(text) || about.ids != anyIDs), // A 403 is about the request's own signature.
		Missing: previousSubject.MatchString(text) || missingObject.MatchString(text) && !strings.Contains(text, "model"),
		subject: about,
	}
}
