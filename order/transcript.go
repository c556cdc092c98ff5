package order

import (
	"fmt"
	"time"

	"andon/correction"
)

// SubjectTranscript is the subject on which the control plane reads a transcript from one gateway:
// control → Named(SubjectTranscript, gateway), request signed [TranscriptAsk] → [Transcript].
const SubjectTranscript = "andon.transcript"

// TypeTranscriptAsk is the payload type of a TranscriptAsk.
const TypeTranscriptAsk = "application/vnd.andon.transcript-ask+json"

// MaxTranscriptBytes limits the steps of one read, as JSON. A longer transcript loses its oldest steps.
const MaxTranscriptBytes = 16 << 20

// The values of Knows.Transcripts.
const (
	TranscriptsOn  = "on"
	TranscriptsOff = "off"
)

// TranscriptAsk asks one gateway for what it has recorded of a session or of a request. It is signed, because the
// answer has texts of callers, and it expires after SnapshotFresh.
type TranscriptAsk struct {
	Gateway   string               `json:"gateway"`
	At        time.Time            `json:"at"`
	Request   string               `json:"request,omitempty"`
	Session   string               `json:"session,omitempty"`
	Org       string               `json:"org,omitempty"`       // of Session; empty: any
	Subagents []correction.Session `json:"subagents,omitempty"` // those that the control plane knows; the gateway adds others

	Rebuild []string `json:"rebuild,omitempty"` // instead of Session and Request: the IDs of requests to return whole

	// Instead of a transcript, these ask for Transcript.Key.
	NewKey     bool   `json:"new_key,omitzero"`
	DecryptKey []byte `json:"decrypt_key,omitempty"` // a SnapshotKey.Encrypted
}

// AsksForKey reports whether the question is about a SnapshotKey.
func (ask *TranscriptAsk) AsksForKey() bool { return ask.NewKey || len(ask.DecryptKey) > 0 }

// SnapshotKey encrypts the transcripts of one evidence snapshot. The control plane stores only Encrypted, so it needs a
// gateway to read them.
type SnapshotKey struct {
	Secret    []byte `json:"secret"`    // 32 bytes
	Encrypted []byte `json:"encrypted"` // Secret, encrypted with the gateway's transcript key
}

// OpenTranscriptAsk verifies and parses a signed request.
func OpenTranscriptAsk(data []byte, trust Trust) (TranscriptAsk, error) {
	ask, _, err := open[TranscriptAsk](data, trust.Control, trust.early())
	namesOneSubject := ask.AsksForKey() || len(ask.Rebuild) > 0 || (ask.Session == "") != (ask.Request == "")
	if err == nil && (ask.Gateway == "" || !namesOneSubject) {
		return TranscriptAsk{}, fmt.Errorf("the request for a transcript is %w: it must name a gateway, and either a session or a request", ErrMalformed)
	}
	return ask, err
}

// Transcript is one gateway's part of a transcript.
type Transcript struct {
	Gateway string           `json:"gateway"`
	Steps   []TranscriptStep `json:"steps"`           // oldest first
	Gaps    []string         `json:"gaps,omitempty"`  // sentences without any text of callers
	CutAt   time.Time        `json:"cut_at,omitzero"` // steps up to this time were left out because of MaxTranscriptBytes

	Rebuilt []RebuiltRequest `json:"rebuilt,omitempty"` // those of TranscriptAsk.Rebuild that the gateway has
	Users   []SessionUsers   `json:"users,omitempty"`   // of the sessions in Steps
	Key     *SnapshotKey     `json:"key,omitempty"`     // if it was asked for; without it, Gaps says why

	Within []SessionWithin `json:"within,omitempty"` // of the sessions in Steps
}

// SessionWithin names the other sessions that the requests of a session belonged to, such as its parent.
type SessionWithin struct {
	Org     string   `json:"org,omitempty"`
	Session string   `json:"session"`
	Others  []string `json:"others"`
}

// TranscriptTokens counts the tokens of one request. The zero value means that they are unknown.
type TranscriptTokens struct {
	Input  int64 `json:"input"`
	Output int64 `json:"output"`
	Cached int64 `json:"cached,omitzero"` // a part of Input
}

// SessionUsers names all end users of a session. A step names only one, although a request can have several.
type SessionUsers struct {
	Org     string   `json:"org,omitempty"`
	Session string   `json:"session"`
	Users   []string `json:"users"` // pseudonyms
}

// TranscriptStep is a step of a conversation, with what a [ResendFilter] needs to know about it.
type TranscriptStep struct {
	At      time.Time `json:"at"` // when its request began
	Org     string    `json:"org,omitempty"`
	Session string    `json:"session"`
	Request string    `json:"request"`
	Outcome string    `json:"outcome"`
	Model   string    `json:"model,omitempty"`
	User    string    `json:"user,omitempty"` // a pseudonym
	Kind    string    `json:"kind"`
	Tool    string    `json:"tool,omitempty"`
	Call    string    `json:"call,omitempty"` // the ID of a tool call, also on its result
	Text    string    `json:"text"`

	Tokens TranscriptTokens `json:"tokens,omitzero"` // on the first step of a response
	Parent string           `json:"-"`               // of Session; the control plane finds it

	Origin  StepOrigin `json:"origin"`
	Digest  Hash       `json:"digest"`            // of Kind, Tool and Text
	Nth     int        `json:"nth,omitzero"`      // how many steps of the request, up to this one, have this digest
	NthCall int        `json:"nth_call,omitzero"` // the same for the ID of a tool call
	Context Hash       `json:"context,omitzero"`  // for input: the digest of the conversation up to and including this step
}

// StepOrigin says where in a request or its response a step was found.
type StepOrigin string

// The origins of steps.
const (
	FromHistory   StepOrigin = "history"    // the system prompt, and the request up to the model's last step
	FromInput     StepOrigin = "input"      // the rest of the request, except its last step
	FromLastInput StepOrigin = "last_input" // that last step, or all input of a request that repeats nothing
	FromResponse  StepOrigin = "response"
	FromHook      StepOrigin = "hook" // an agent's hook has reported it
)

// TrimTranscript drops the oldest steps until the rest fits into MaxTranscriptBytes. cutAt is the time of the newest
// step that it has dropped, or zero.
func TrimTranscript(steps []TranscriptStep) (kept []TranscriptStep, cutAt time.Time) {
	size := 0
	for i := len(steps) - 1; i >= 0; i-- {
		size += steps[i].measure()
		if size > MaxTranscriptBytes {
			return steps[i+1:], steps[i].At
		}
	}
	return steps, time.Time{}
}

// measure returns an upper estimate of the step's size as JSON.
func (s *TranscriptStep) measure() int {
	size := 400 // the names of the members, the time and the digests
	if s.Tokens != (TranscriptTokens{}) {
		size += 100
	}
	for _, text := range []string{s.Org, s.Session, s.Request, s.Model, s.User, s.Tool, s.Call, s.Text, s.Parent} {
		size += len(text)
		for i := range len(text) {
			switch c := text[i]; {
			case c == '"' || c == '\\' || c == '\n' || c == '\t':
				size++
			case c < ' ':
				size += 5
			}
		}
	}
	return size
}
