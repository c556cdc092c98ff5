// Package call signs probes and sends them. A probe is an HTTP call to a gateway's callers' listener
// that has a signed statement (order.Probe) in place of credentials. The gateway decides it like any
// call, and the simulated provider inside the gateway answers.
// Only the calls of evaluations, which are signed in the same way, go on to a provider.
//
// Guarantees:
//   - Every request that this package sends has the header andon-probe and no credential.
//   - It also has a content type that no provider accepts. So
//     a probe that arrives at the wrong address is refused there.
//   - What is read of an answer is bounded, and redirects are not followed.
package call

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"time"

	"andon/order"
)

// The headers of probes and of their answers, in canonical form.
const (
	Header         = "Andon-Probe"       // the signed statement, in base64
	HeaderFound    = "Andon-Probe-Found" // corrections that acted on the probe before the answer began, also in shadow mode
	HeaderReceived = "Sim-Received"      // what the simulated provider received: in base64, the path, a line feed and the body
)

// Matched follows the id of a filter in HeaderFound if it has matched a text.
const Matched = "/matched"

// These follow the id of a session filter in HeaderFound.
const (
	ReviewFailed  = "/review-failed"  // its detector has not reviewed the steps
	ReviewRunning = "/review-running" // its detector is still working, and the gateway has used the previous result, if any
)

// ContentType is the content type of probes. A gateway reads it as application/json.
const ContentType = "application/vnd.andon.probe+json"

// MaxBody limits the body of a probe, in bytes. An eval can replay a recorded request of that size.
const MaxBody = 8 << 20

// Call is a probe before it is signed. Its method is POST.
type Call struct {
	Path   string // with the query, below the gateway's root
	Header map[string]string
	Body   string

	// As in order.Probe.
	Caller  order.ProbeCaller
	Run     string
	Used    map[string]int64
	Session map[string]float64

	Evaluation *order.Evaluation // nil, except for a real call of an evaluation

	KeepOpen bool // Send leaves its answer unread and open while it sends the following calls
}

// Signed is a probe for one process of one gateway. It can be sent once, within order.ProbeValid.
type Signed struct {
	Path      string            `json:"path"`
	Header    map[string]string `json:"header,omitempty"`
	Body      string            `json:"body"`
	Statement string            `json:"statement"` // the value of the header andon-probe
	KeepOpen  bool              `json:"keep_open,omitzero"`
}

// Digest returns the hash by which a statement names its request.
func Digest(path string, body []byte) order.Hash {
	h := sha256.New()
	h.Write([]byte(path + "\n"))
	h.Write(body)
	return order.Hash(h.Sum(nil))
}

// Sign signs a call for the process boot of a gateway. It fails if the signer does.
func Sign(c Call, gateway, boot string, now time.Time, by order.Signer) (Signed, error) {
	data, err := order.Sign(order.Probe{Gateway: gateway, Boot: boot, Nonce: rand.Text(), NotAfter: now.UTC().Add(order.ProbeValid),
		Request: Digest(c.Path, []byte(c.Body)), Caller: c.Caller, Run: c.Run, Used: c.Used, Session: c.Session, Evaluation: c.Evaluation}, by)
	if err != nil {
		return Signed{}, err
	}
	return Signed{Path: c.Path, Header: c.Header, Body: c.Body, Statement: base64.StdEncoding.EncodeToString(data), KeepOpen: c.KeepOpen}, nil
}

// Request returns the HTTP request for the gateway whose root is at base.
func (s *Signed) Request(ctx context.Context, base string) (*http.Request, error) {
	if !strings.HasPrefix(s.Path, "/") {
		return nil, fmt.Errorf("the path %.40q of the test request must begin with a slash", s.Path)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(base, "/")+s.Path, strings.NewReader(s.Body))
	if err != nil {
		return nil, fmt.Errorf("cannot build the test request: %w", err)
	}
	for name, value := range s.Header {
		r.Header.Set(name, value)
	}
	r.Header.Set("Content-Type", ContentType)
	r.Header.Set(Header, s.Statement)
	return r, nil
}
