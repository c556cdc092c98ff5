package bus

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
)

// Denial is a server's report that this client's user may not publish or subscribe to a subject.
type Denial struct {
	Subject     string // anyInbox for all subjects that carry responses
	Explanation string // in the server's words
}

func (d *Denial) Error() string {
	return fmt.Sprintf("the NATS server denies Andon's user a subject (%s). Allow that user to publish and subscribe to andon.> and %s", d.Explanation, anyInbox)
}

const (
	// anyInbox replaces the name of an inbox, which differs for each request.
	anyInbox = "_INBOX.>"

	maxDenials = 256
)

var deniedSubject = regexp.MustCompile(`Permissions Violation for \w+ to "([^"]{1,256})"`)

// denials remembers the subjects that the server has denied on the current connection. The server reports a denial
// apart from the request that has caused it, and that request only times out. The zero value is ready to use.
type denials struct {
	mu        sync.Mutex
	bySubject map[string]*Denial
	log       *slog.Logger // gets each denial once; nil: no log
}

func (d *denials) setLog(log *slog.Logger) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.log = log
}

// record notes an error of the connection if it is a denial.
func (d *denials) record(err error) {
	match := deniedSubject.FindStringSubmatch(err.Error())
	if match == nil || !errors.Is(err, nats.ErrPermissionViolation) {
		return
	}
	denial := &Denial{Subject: match[1], Explanation: match[0]}
	if strings.HasPrefix(denial.Subject, "_INBOX.") {
		denial.Explanation = strings.Replace(denial.Explanation, denial.Subject, anyInbox, 1)
		denial.Subject = anyInbox
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.bySubject[denial.Subject] != nil || len(d.bySubject) >= maxDenials {
		return
	}
	if d.bySubject == nil {
		d.bySubject = map[string]*Denial{}
	}
	d.bySubject[denial.Subject] = denial
	if d.log != nil {
		d.log.Error("the message bus drops Andon's messages", "error", denial)
	}
}

// find returns the denial that keeps a request on a subject from getting a response, or nil.
func (d *denials) find(subject string) *Denial {
	d.mu.Lock()
	defer d.mu.Unlock()
	return cmp.Or(d.bySubject[subject], d.bySubject[anyInbox])
}

// noteResponse forgets the denials that a response has disproved, because permissions can change during a connection.
func (d *denials) noteResponse(subject string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.bySubject, subject)
	delete(d.bySubject, anyInbox)
}

func (d *denials) forgetAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.bySubject)
}

// explainTimeout adds the server's denial, if there is one, to the error of a request that has timed out.
//
// If responses are denied, the server tells only the responder. On external servers, the whole installation has the
// same permissions, so this client publishes to the inbox itself, and has the explanation at its next timeout.
func (b *Bus) explainTimeout(subject, inbox string, timeout error) error {
	if denial := b.denials.find(b.spoken(subject)); denial != nil {
		return fmt.Errorf("%w, because %w", timeout, denial)
	}
	if b.isExternal {
		_ = b.nc.Publish(inbox, nil) // It fails only without a connection, which explains the timeout too.
	}
	return timeout
}
