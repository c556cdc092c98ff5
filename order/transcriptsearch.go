package order

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"
)

// SubjectTranscriptSearch is the subject on which the control plane searches the transcripts of one gateway:
// control → Named(SubjectTranscriptSearch, gateway), request signed [SearchAsk] → [SearchProgress].
const SubjectTranscriptSearch = "andon.transcript-search"

// TypeSearchAsk is the payload type of a SearchAsk.
const TypeSearchAsk = "application/vnd.andon.search-ask+json"

// Limits of a search of transcripts.
const (
	MaxSearchMatches = 10_000
	MaxSearchExcerpt = 2 << 10 // bytes

	// MaxSearchPage is the most sessions that one SearchProgress lists.
	MaxSearchPage = 256

	// SearchWait is the longest time for which a gateway delays an answer until it has news.
	SearchWait = 500 * time.Millisecond
	// SearchIdle is the time without a SearchAsk after which a gateway ends a search.
	SearchIdle = 20 * time.Second
)

// SearchAsk starts a search of a gateway's transcripts, or asks for its progress. The control plane repeats it until
// the search is done. It is signed, because the answer has texts of callers.
type SearchAsk struct {
	Gateway string    `json:"gateway"`
	At      time.Time `json:"at"`
	ID      string    `json:"id"`                 // of the search
	Page    int       `json:"page"`               // counts from 0, which starts the search. Repeat it if its answer was lost
	IsEnded bool      `json:"is_ended,omitempty"` // Nobody waits for the results any longer.
	IsFull  bool      `json:"is_full,omitempty"`  // There are enough matches, so the remaining sessions are only listed.

	Pattern   string    `json:"pattern,omitempty"`
	Question  string    `json:"question,omitempty"`
	Detector  string    `json:"detector,omitempty"`
	Since     time.Time `json:"since,omitzero"`
	Limit     int       `json:"limit"`                // The gateway stops after this many matches.
	IsPreview bool      `json:"is_preview,omitempty"` // Sessions are measured, but not searched.
}

// OpenSearchAsk verifies and parses a signed request.
func OpenSearchAsk(data []byte, trust Trust) (SearchAsk, error) {
	ask, _, err := open[SearchAsk](data, trust.Control, trust.early())
	if err == nil && (ask.Gateway == "" || ask.ID == "") {
		return SearchAsk{}, fmt.Errorf("the request to search transcripts is %w: it must name a gateway and a search", ErrMalformed)
	}
	return ask, err
}

// SearchProgress is what has happened in a search since its previous page. A gateway lists each session before it
// searches it. If it stops searching early, it still lists the rest, so that their number is known.
type SearchProgress struct {
	Gateway string `json:"gateway"`

	Listed   []SessionDigest   `json:"listed,omitempty"`
	IsListed bool              `json:"is_listed,omitempty"` // All sessions have been listed.
	Searched []SessionDigest   `json:"searched,omitempty"`  // completely
	Matches  []TranscriptMatch `json:"matches,omitempty"`
	Tokens   int64             `json:"tokens,omitzero"` // estimated input of the detector, in a preview
	Gaps     []string          `json:"gaps,omitempty"`  // so far, on every page
	Oldest   time.Time         `json:"oldest,omitzero"` // when the gateway's transcripts begin
	IsDone   bool              `json:"is_done,omitempty"`

	Coverage *SearchCoverage `json:"coverage,omitempty"` // set with IsListed
}

// SearchCoverage says what a gateway has of the period of a search. Without SearchAsk.Since, the period begins at KeptSince.
type SearchCoverage struct {
	Store        string    `json:"store"`                  // ID of the gateway's transcripts, which changes when they are lost
	Began        time.Time `json:"began,omitzero"`         // when that store was created; zero: by an earlier release
	KeptSince    time.Time `json:"kept_since"`             // Earlier sessions may have expired.
	EvictedUntil time.Time `json:"evicted_until,omitzero"` // Sessions of the period up to this time were deleted to make room.
	Conditions   []string  `json:"conditions,omitempty"`   // the values that the setting transcripts.when had in the period
	HasErasures  bool      `json:"has_erasures,omitempty"` // Sessions of the period were erased with their users.
}

// SessionDigest identifies a session on all gateways, so that it is counted once.
type SessionDigest uint64

// DigestSession returns the digest of an organization's session.
func DigestSession(org, id string) SessionDigest {
	var buffer [128]byte
	data := binary.AppendUvarint(buffer[:0], uint64(len(org)))
	sum := sha256.Sum256(append(append(data, org...), id...))
	return SessionDigest(binary.BigEndian.Uint64(sum[:]))
}

// TranscriptMatch is a session or subagent that a search has found.
type TranscriptMatch struct {
	Session string    `json:"session"`
	Org     string    `json:"org"`
	Key     string    `json:"key"`     // ID of the API key
	User    string    `json:"user"`    // pseudonym
	Request string    `json:"request"` // ID of the request with the first match. For a question, the last request that the detector saw
	At      time.Time `json:"at"`      // when that request started
	Excerpt string    `json:"excerpt"` // the text around the match, or the detector's reason. Do not trust it
}
