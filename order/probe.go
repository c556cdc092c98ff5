package order

import (
	"fmt"
	"time"
)

// TypeProbe is the payload type of a Probe.
const TypeProbe = "application/vnd.andon.probe+json"

// SubjectProbe, with a gateway's name, asks that gateway to send probes to its own listener.
const SubjectProbe = "andon.probe"

// ProbeValid is for how long after its signing a probe may begin.
const ProbeValid = 30 * time.Second

// Probe is the signed statement that a probe has in place of credentials. It is valid for one
// request to one process of one gateway, once.
type Probe struct {
	Gateway  string      `json:"gateway"`
	Boot     string      `json:"boot"`
	Nonce    string      `json:"nonce"`
	NotAfter time.Time   `json:"not_after"`
	Request  Hash        `json:"request"` // SHA-256 of the path with its query, a line feed, and the body
	Caller   ProbeCaller `json:"caller"`

	// Probes with the same Run count in the same rate buckets, which no other call uses. Without
	// it, a probe begins with empty buckets.
	Run string `json:"run,omitempty"`
	// Used is how much of a rate correction's limit counts as used already, by its id.
	Used map[string]int64 `json:"used,omitempty"`
	// Session is what the call's session has used already, by the name of a clamp on sessions.
	Session map[string]float64 `json:"session,omitempty"`

	Evaluation *Evaluation `json:"evaluation,omitempty"` // nil: it is a probe, and reaches no provider
}

// ProbeCaller is the caller as whom a probe is decided. Its values count as verified.
type ProbeCaller struct {
	Org        string   `json:"org,omitempty"`
	User       string   `json:"user,omitempty"`
	Key        string   `json:"key,omitempty"` // an id, never a secret
	Tier       string   `json:"tier,omitempty"`
	Surface    string   `json:"surface,omitempty"` // "": that of the gateway
	IP         string   `json:"ip,omitempty"`
	Country    string   `json:"country,omitempty"`
	Attributes []string `json:"attributes,omitempty"`
	UseCases   []string `json:"use_cases,omitempty"`
	Lists      []string `json:"lists,omitempty"`    // named lists that count as holding it; their entries are hashes, so no listed name is known
	Continues  bool     `json:"continues,omitzero"` // the call goes on with a session that the gateway has admitted
}

// Probing is what a gateway's heartbeat says for probes.
type Probing struct {
	Key  PublicKey `json:"key"`            // signs its answers to GET /andon/here; new for each process
	URLs []string  `json:"urls,omitempty"` // of its callers' listener, at most MaxProbeURLs
}

// MaxProbeURLs limits Probing.URLs.
const MaxProbeURLs = 8

// OpenProbe verifies and parses a signed probe. The caller compares gateway, boot, time, nonce and
// request with its own.
func OpenProbe(data []byte, trust Trust) (Probe, error) {
	p, _, err := open[Probe](data, trust.Control, trust.early())
	if err == nil && p.Nonce == "" {
		return Probe{}, fmt.Errorf("the signed test request is %w: it has no nonce", ErrMalformed)
	}
	return p, err
}
