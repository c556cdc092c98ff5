package order

// SubjectSessions is the subject on which gateways report the sessions of agents, and which started
// which: gateway → control, request [SessionLinks] → an empty answer.
const SubjectSessions = "andon.sessions"

// Limits of SessionLinks.
const (
	MaxSessionLinks = 256
	MaxSessionID    = 512 // bytes of an id, and of an org
)

// SessionLinks is what a gateway has seen of sessions since its last report. A link is repeated
// once a minute while its session makes calls, so a lost report is made up for.
type SessionLinks struct {
	Gateway string        `json:"gateway"`
	Links   []SessionLink `json:"links"`
	Lost    int64         `json:"lost,omitzero"` // links since the last report for which there was no room
}

// SessionLink is a session that has made a call, with the session that started it.
type SessionLink struct {
	Org      string `json:"org,omitempty"` // verified, unlike the ids
	ID       string `json:"id"`
	Parent   string `json:"parent,omitempty"`
	Response bool   `json:"response,omitzero"` // ID is that of a stored response, which later calls can continue
	Key      string `json:"key,omitempty"`
	Model    string `json:"model,omitempty"`

	App     string `json:"app,omitempty"`     // the application of Key; only with Matched
	Matched string `json:"matched,omitempty"` // a set of built-in patterns that matched a tool call which the client has just received
	Rule    string `json:"rule,omitempty"`    // a rule that matched that call; only with Matched.
}

// Monitor is a detector that scores a share of a gateway's calls in the background, with what it
// has done since the gateway's start. It counts texts: a prompt and its answer are two.
type Monitor struct {
	Name      string   `json:"name"`
	Share     float64  `json:"share"`     // of calls
	Direction string   `json:"direction"` // input, output or both
	Threshold float64  `json:"threshold"` // the score from which a text is flagged
	Models    []string `json:"models,omitempty"`

	Scored    int64  `json:"scored"`
	Flagged   int64  `json:"flagged"`         // of scored
	Shortened int64  `json:"shortened"`       // of scored: only the beginning and the end were scored
	Dropped   int64  `json:"dropped"`         // not scored, since the queue was full
	Failed    int64  `json:"failed"`          // not scored, since the detector failed or the text could not be read
	Waiting   int64  `json:"waiting"`         // in the queue now
	Error     string `json:"error,omitempty"` // why the detector failed on the last text that it was given
}
