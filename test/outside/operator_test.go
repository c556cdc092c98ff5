//go:build slow

package outside

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The test declares the API's fields itself, so that it works with the programs of other releases.
type (
	object = map[string]any
	list   = []any
)

func encode(value any) string {
	data, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return string(data)
}

// operator is a client of the control plane's HTTP API.
type operator struct {
	client  *http.Client
	address string
}

func newOperator(caFile, address string) (*operator, error) {
	ca, err := os.ReadFile(caFile)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(ca) {
		return nil, fmt.Errorf("%s has no certificate", caFile)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, MaxIdleConnsPerHost: 32}
	return &operator{client: &http.Client{Transport: transport, Timeout: patience}, address: address}, nil
}

// problem is an error response of the API.
type problem struct {
	Status       int
	Code, Detail string
}

func (p *problem) Error() string { return fmt.Sprintf("%d %s: %s", p.Status, p.Code, p.Detail) }

func hasCode(err error, codes ...string) bool {
	p, ok := errors.AsType[*problem](err)
	return ok && slices.Contains(codes, p.Code)
}

// call sends a request. It repeats it after status 503 if that means, as the manual says, that nothing has changed.
func (o *operator) call(method, path string, body, result any) error {
	deadline := time.Now().Add(patience)
	for {
		err := o.callOnce(method, path, body, result)
		if !hasCode(err, "no_leader", "unavailable") || time.Now().After(deadline) {
			return err
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func (o *operator) callOnce(method, path string, body, result any) error {
	text := ""
	if body != nil {
		text = encode(body)
	}
	request, err := http.NewRequest(method, "https://"+o.address+"/api/v1"+path, strings.NewReader(text))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+operatorToken)
	request.Header.Set("Content-Type", "application/json")
	response, err := o.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode >= 400 {
		p := &problem{Status: response.StatusCode, Detail: string(data)}
		json.Unmarshal(data, p)
		return fmt.Errorf("%s %s: %w", method, path, p)
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(data, result)
}

type listedGateway struct {
	Name, State, Mode string
	LastSeen          time.Time `json:"last_seen_at"`
	SelfStale         bool      `json:"self_stale"`
}

func (o *operator) findGateway(name string) (listedGateway, error) {
	var all struct{ Points []listedGateway }
	if err := o.call("GET", "/points", nil, &all); err != nil {
		return listedGateway{}, err
	}
	for _, g := range all.Points {
		if g.Name == name {
			return g, nil
		}
	}
	return listedGateway{}, fmt.Errorf("%s is not listed", name)
}

// shownCorrection is what Andon tells the operator about a correction.
type shownCorrection struct {
	ID        string
	Revision  uint64
	ExpiresAt time.Time `json:"expires_at"`
	Status    struct{ Phase string }
	Effect    struct{ Points []listedGateway }

	Assessment *struct {
		Verdict string
		Doubts  []doubt
	}
	Probes struct{ State string } `json:"verified"`

	restoration *shownRestoration
	unopenedAt  []string // the gateways that have received the restoration's stage, but wait for a lease to open it
}

// findCorrection reads a correction's row of the list if it can guess its place. The correction's own page has the
// same verdict, but also compares it with all others, which takes too long with so many.
func (o *operator) findCorrection(id string) (*shownCorrection, error) {
	number, err := strconv.Atoi(strings.TrimPrefix(id, "c-"))
	if err == nil && number > 1 {
		var page struct{ Corrections []*shownCorrection }
		if err := o.call("GET", fmt.Sprint("/corrections?limit=1&after=c-", number-1), nil, &page); err != nil {
			return nil, err
		}
		if len(page.Corrections) == 1 && page.Corrections[0].ID == id {
			return page.Corrections[0], nil
		}
	}
	shown := new(shownCorrection)
	return shown, o.call("GET", "/corrections/"+id, nil, shown)
}

type doubt struct{ Code string }

// describeVerdict returns the verdict. Releases without an assessment showed effective probes as verified.
func (s *shownCorrection) describeVerdict() string {
	switch {
	case s == nil:
		return "not listed"
	case s.Status.Phase == "ended":
		return "ended"
	case s.Assessment != nil:
		return s.Assessment.Verdict
	case s.Probes.State == "effective":
		return "verified"
	}
	return s.Probes.State
}

func (s *shownCorrection) isVerified() bool { return s.describeVerdict() == "verified" }

// awaitsProbes reports whether successful probes may be all that the correction needs to be verified.
func (s *shownCorrection) awaitsProbes() bool {
	if s == nil || s.isVerified() || s.Status.Phase == "ended" {
		return false
	}
	return !slices.ContainsFunc(s.listDoubts(), func(code string) bool { return code != "not_probed" && code != "never_matched" })
}

func (s *shownCorrection) listDoubts() (codes []string) {
	if s == nil || s.Assessment == nil {
		return nil
	}
	for _, d := range s.Assessment.Doubts {
		codes = append(codes, d.Code)
	}
	return codes
}

// isStageOpenAt reports whether a gateway has opened the stage that began with an entry. Confirming the correction is
// not enough: a gateway without a lease keeps the callers restricted, and their requests say nothing about the stage.
func (s *shownCorrection) isStageOpenAt(g *gateway, opening restorationEntry) bool {
	if !s.isConfirmedBy(g) || s.restoration == nil || slices.Contains(s.unopenedAt, g.name) {
		return false
	}
	return s.restoration.State == "running" && findOpening(s.restoration.History).Entry == opening.Entry
}

// isConfirmedBy reports whether a gateway has confirmed the correction's last change.
func (s *shownCorrection) isConfirmedBy(g *gateway) bool {
	return s != nil && slices.ContainsFunc(s.Effect.Points, func(p listedGateway) bool {
		return p.Name == g.name && (p.State == "synced" || p.State == "limited")
	})
}

type shownRestoration struct {
	ID, State, Cause string
	Step             int // the widest open stage
	Steps            []struct{}
	History          []restorationEntry
	AwaitsGateways   []string `json:"awaits_gateways"`
}

type restorationEntry struct {
	At    time.Time
	Type  string
	Step  int
	Entry uint64
}

// findOpening returns the entry with which the last stage in a history opened, or started its counts again.
func findOpening(history []restorationEntry) (opening restorationEntry) {
	for _, e := range history {
		if e.Type == "restoration.opened" {
			opening = e
		}
	}
	return opening
}

// A view is what Andon showed about a history's corrections at one moment.
type view map[*correction]*shownCorrection

// explanation is what andon explain says about one caller and model.
type explanation struct {
	Model, Outcome, By, Failover string
	Channels                     []string // the endpoints that it is about; empty for all
	Depends                      []string
	Unenforced                   bool
}

func (e explanation) String() string {
	return strings.Join(strings.Fields(fmt.Sprintln(e.Model, strings.Join(e.Channels, "/"), e.Outcome, e.By, e.Failover)), " ")
}

// preview has the numbers of recorded requests that a correction would have affected.
type preview struct {
	Reached, Refused, Limited, Changed, Substituted, Undecided int

	Coverage struct{ Points, Answered int }
}
