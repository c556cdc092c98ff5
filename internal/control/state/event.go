package state

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state/mention"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

// Event declares a type of ledger entry: how an entry changes the state, how it is
// described, what it is about, and which alerts it causes. Body is the type of its JSON
// body. Only Type is required.
//
// An entry must always be folded in the same way, or old ledgers would give another state.
// So a new rule needs a new field in the body, or a new type.
type Event[Body any] struct {
	Type string
	Read func(kind string, raw jsontext.Value) (Body, error) // default: api.Read, which refuses unknown fields

	Fold     foldFunc[Body]                                 // default: the entry changes nothing
	About    func(Body) Subject                             // default: nothing that is hidden from some readers
	Mentions func(Body) mention.Refs                        // further records that the entry belongs to; default: none
	Text     func(Body) string                              // description of what happened; default: the type, with the body's id and reason
	Tell     func(*State, Body) incident.Told               // used instead of Text if the description needs the state or other references
	Alert    func(s *State, e ledger.Entry, b Body) []Alert // default: none. The state may be newer than the entry

	// StateAlert is like Alert, for alerts that say only how the state of a case or an incident has changed. Chats and
	// pagers follow that state itself, so these alerts are not among an entry's news.
	StateAlert func(s *State, e ledger.Entry, b Body) []Alert

	TextAt func(s *State, e ledger.Entry, b Body) string // used instead of Text if the description needs the entry
}

// foldFunc checks an entry and adds its changes to the order. It returns the function that
// changes the state, which cannot fail and runs after the revision has moved.
type foldFunc[Body any] func(s *State, e ledger.Entry, b Body, o *order.Order) (apply func(), err error)

// into returns the fold of a domain that has a package of its own, and changes only its part of
// the state.
func into[Part, Body any](part func(*State) *Part, fold func(*Part, ledger.Entry, Body) (func(), error)) foldFunc[Body] {
	return func(s *State, e ledger.Entry, b Body, _ *order.Order) (func(), error) { return fold(part(s), e, b) }
}

// Alert is what recipients of alerts learn about an entry.
type Alert struct {
	Event      string // a constant of package alertevent
	Text       string // it may leave the company: no customers, titles, reasons or texts of errors
	Over       bool   // it ends the earlier alert with the same Event and Key
	Correction string // id, if it is about one
	Key        string // identifies the problem until it is over; default: Correction, or else the entry
	Filing     string // id, if it is about one
	About      string // what to look at, if neither Correction nor Key names it: a-1, d-1, i-1 or v-1

	Subjects []string // further records that the text describes; their incidents mark the alert, too

	Page      *triage.Page // whom it is for, with alertevent.Page
	IsOpening bool         // the page is the first about an episode of its case
	Count     int          // of held requests, with alertevent.Hold

	Hold     *entry.HoldAlertBody // with the alert that a request is held
	Failover entry.FailoverBody   // with alertevent.Failover

	Action *words.Action // what to do; it can name customers, so not every destination gets its arguments

	Callers string // lines that name customers, for the destinations that get details

	IsMinor bool // it pages nobody, whatever its event
	Marked  bool // it is about an incident with a marking

	Alarm  bool   // a person has to look at it, and the log does not say so yet
	Detail string // for the log only: not all recipients of alerts may read it
}

// declared is an Event with any body type.
type declared interface {
	kind() string
	decode(e ledger.Entry) any
	fold(s *State, e decodedEntry, o *order.Order) (apply func(), about Subject, err error)
	about(e ledger.Entry) (Subject, error)
	tell(s *State, e ledger.Entry) incident.Told
	listNews(s *State, e ledger.Entry) []Alert
	listStateAlerts(s *State, e ledger.Entry) []Alert
}

// declarations has all types of entries. Each is declared next to its fold function.
var declarations = slices.Concat(correctionEvents, peerEvents, actuatorEvents, verdictEvents, keyEvents, pointEvents, failoverEvents, outageEvents, refusalEvents, bypassEvents, listEvents, peopleEvents, authorityEvents, planEvents, joinEvents, caEvents, signingEvents,
	incidentEvents, triageEvents, decisionEvents, runEvents, custodyEvents, evidenceEvents, retentionEvents, witnessEvents, disclosureEvents, concernEvents, reportEvents, outsideEvents, measureEvents, alertEvents, reminderEvents, afterActionEvents, filingEvents, backupEvents, drillEvents, evaluationEvents, restorationEvents, triggerEvents, noticeEvents, changeEvents)

var events = func() map[string]declared {
	out := make(map[string]declared, len(declarations))
	for _, d := range declarations {
		out[d.kind()] = d
	}
	return out
}()

func (d *Event[Body]) kind() string { return d.Type }

func (d *Event[Body]) read(e ledger.Entry) (Body, error) {
	if d.Read != nil {
		return d.Read(e.Type, e.Body)
	}
	return api.Read[Body](e.Body)
}

// decode returns a pointer to the entry's body, or nil if the body is invalid.
func (d *Event[Body]) decode(e ledger.Entry) any {
	b, err := d.read(e)
	if err != nil {
		return nil
	}
	return &b
}

func (d *Event[Body]) readDecoded(e decodedEntry) (Body, error) {
	if b, ok := e.body.(*Body); ok {
		return *b, nil
	}
	return d.read(e.Entry)
}

func (d *Event[Body]) fold(s *State, e decodedEntry, o *order.Order) (apply func(), about Subject, err error) {
	b, err := d.readDecoded(e)
	if err != nil {
		return nil, about, err
	}
	if d.About != nil {
		about = d.About(b)
	}
	if d.Mentions != nil {
		about.mentions = new(d.Mentions(b))
	}
	if d.Fold == nil {
		return func() {}, about, nil
	}
	apply, err = d.Fold(s, e.Entry, b, o)
	return apply, about, err
}

func (d *Event[Body]) about(e ledger.Entry) (Subject, error) {
	if d.About == nil {
		return Subject{}, nil
	}
	b, err := d.read(e)
	if err != nil {
		return Subject{}, err
	}
	return d.About(b), nil
}

var typeToWords = strings.NewReplacer(".", " ", "_", " ")

func (d *Event[Body]) tell(s *State, e ledger.Entry) incident.Told {
	b, err := d.read(e)
	if err == nil && d.Tell != nil {
		return d.Tell(s, b)
	}
	var said struct {
		ID     any `json:"id"`
		Reason any `json:"reason"`
	}
	_ = json.Unmarshal(e.Body, &said) // missing fields are left out
	told := incident.Told{Text: typeToWords.Replace(e.Type)}
	if id, ok := said.ID.(string); ok {
		told.Text, told.Refs = told.Text+" "+id, []string{id}
	}
	if reason, ok := said.Reason.(string); ok {
		told.Text += because(reason)
	}
	if err == nil && d.Text != nil {
		told.Text = d.Text(b)
	} else if err == nil && d.TextAt != nil {
		told.Text = d.TextAt(s, e, b)
	}
	return told
}

func (d *Event[Body]) listNews(s *State, e ledger.Entry) []Alert { return d.listAlerts(s, e, d.Alert) }

func (d *Event[Body]) listStateAlerts(s *State, e ledger.Entry) []Alert {
	return d.listAlerts(s, e, d.StateAlert)
}

func (d *Event[Body]) listAlerts(s *State, e ledger.Entry, list func(*State, ledger.Entry, Body) []Alert) []Alert {
	if list == nil {
		return nil
	}
	b, err := d.read(e)
	if err != nil {
		return nil
	}
	return list(s, e, b)
}

// Tell describes an entry in words, with the names of operators. Operators who may read the
// entry's body may read the description.
func (s *State) Tell(e ledger.Entry) incident.Told {
	d := events[e.Type]
	if d == nil {
		return incident.Told{Text: e.Type}
	}
	told := d.tell(s, e)
	if p := s.carriedOut(e.Seq); p != nil {
		told.Text += " (requested by " + p.By + " in approval request " + p.ID + ")"
	}
	if !strings.Contains(told.Text, "op-") { // Most texts name nobody, and the regular expression is slow.
		return told
	}
	told.Text = operatorID.ReplaceAllStringFunc(told.Text, func(id string) string {
		if strings.Contains(told.Text, id+" ("+AccountName(s, id)+")") { // it says both
			return id
		}
		return s.NameOf(id)
	})
	return told
}

var operatorID = regexp.MustCompile(`\bop-[0-9]+\b( \(op-[0-9]+\))?`) // an old account may have an id as its name

// Alerts returns all alerts that an entry causes or ends, as a webhook gets them. The state may be newer than the entry.
func (s *State) Alerts(e ledger.Entry) []Alert {
	d := events[e.Type]
	if d == nil {
		return nil
	}
	caseEnds := alertsOf(s.Triage().ListCaseEnds(e.Seq))
	pageEnds := alertsOf(s.Triage().ListPageEnds(e.Seq))
	return s.MarkAlerts(slices.Concat(d.listStateAlerts(s, e), d.listNews(s, e), caseEnds, pageEnds))
}

// ListNews returns the alerts of an entry that cannot be read from the state of a case or an incident.
func (s *State) ListNews(e ledger.Entry) []Alert {
	d := events[e.Type]
	if d == nil {
		return nil
	}
	return s.MarkAlerts(append(d.listNews(s, e), alertsOf(s.Triage().ListPageEnds(e.Seq))...))
}

func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

// formatDeadline returns " by TIME", or "" if there is no deadline.
func formatDeadline(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " by " + t.UTC().Format(time.RFC3339)
}

func until(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " until " + t.UTC().Format(time.RFC3339)
}
