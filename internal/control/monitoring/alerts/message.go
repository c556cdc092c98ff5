package alerts

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
	"andon/ledger"
)

// Message is an alert as a webhook gets it. It is short, since the recipient can look up the rest.
type Message struct {
	Type      string    `json:"type"` // alert.pull; alert.pull.over when it is over
	Timestamp time.Time `json:"timestamp"`
	Data      alertData `json:"data"`
}

type alertData struct {
	Entry      *uint64 `json:"entry,omitempty"` // of the ledger; missing: a test
	Key        string  `json:"key,omitempty"`   // identifies the problem until it is over; missing: a test
	Over       bool    `json:"over,omitempty"`  // the problem is over
	Says       string  `json:"says"`
	By         string  `json:"by"`
	Correction string  `json:"correction,omitempty"`
	Filing     string  `json:"filing,omitempty"`
	Hold       string  `json:"hold,omitempty"`
	Count      int     `json:"count,omitzero"`
	Link       string  `json:"link,omitempty"` // to the details, for a browser

	Severity incident.Severity `json:"severity,omitempty"`
	Callers  string            `json:"callers,omitempty"` // with details: a line for each caller of a limit, with what it has used
	Action   *words.Action     `json:"action,omitempty"`  // what a case or a doubt recommends; without details, only its verb

	Actuator string `json:"actuator,omitempty"` // of alert.actuator

	Page *pageData `json:"page,omitempty"` // of alert.page

	// Of alert.failover.
	Model    string `json:"model,omitempty"`
	Fallback string `json:"fallback,omitempty"`
	Cause    string `json:"cause,omitempty"`

	// Of alert.correction.
	Change    string            `json:"change,omitempty"`
	Kind      correction.Kind   `json:"kind,omitempty"`
	Scope     *correction.Scope `json:"scope,omitzero"`
	Except    *correction.Scope `json:"except,omitzero"`
	ExpiresAt time.Time         `json:"expires_at,omitzero"`
}

// messageID derives an alert's id from the hash of its entry, so that it is the same after
// a restart.
func messageID(hash [32]byte) string { return "msg_" + hex.EncodeToString(hash[:16]) }

// The types of the messages that belong to no event.
const (
	typeTest    = "alert.test"
	typeDeleted = "alert.deleted"
	typeSummary = "alert.summary"
)

// queued is an alert that was not delivered yet.
type queued struct {
	id   string
	seq  uint64
	what Message

	source    *state.Alert // nil unless it describes a ledger entry
	event     string
	caseID    string // the case that the alert is about, if any
	canEnd    bool   // a later alert with the same key will end this one
	isExpiry  bool   // it ends the warning of an expiry, because the correction has expired
	isMarked  bool
	isUpdate  bool          // the text has news about a case that its headline lacks
	isHandled bool          // the alert ends because someone has taken the case, whose problem may continue
	summary   *floodSummary // the alerts that this one replaces; nil for a single alert

	checked outage.Checked // the result of test requests, if the alert reports one
	wasHeld bool           // it has waited for the upstream's other models
	backAt  time.Time      // it names all of the upstream's models that were back by this time

	isCheck      bool        // it stands for whatever the destination has yet to hear about its case or incident
	isRecent     bool        // the check is for a change that happened after the previous sweep
	incidentID   string      // the incident of a check
	wasCounted   bool        // the triggers have had their turn since the check was queued
	problemID    string      // the problem of which the message tells, if any
	told         toldProblem // what the destination knows of that problem once it has accepted the message
	keys         []string    // the pages that the message acknowledges or resolves
	acknowledges bool

	attempts     int
	refusals     int  // attempts that the destination answered with an error
	isRejected   bool // the latest answer says that a retry will not help
	wasOvertaken bool // the destination has accepted a later message

	batch accessBatch

	// How people read the alert, if that differs from what.Data.Says and a general link.
	label     string // how the headline begins, if it reports progress
	headline  string
	remark    string
	advice    string // the recommended action with its counts
	linkLabel string
}

// isAboutProblem reports whether an alert is about a case or an incident, whose end only their state can tell.
func (q *queued) isAboutProblem() bool {
	return q.event == alertevent.Case || q.event == alertevent.Incident
}

// setAlert gives a message the text of an alert.
func (q *queued) setAlert(a *state.Alert) {
	q.source = a
	q.isMarked = a.Marked
	q.what.Type = nameType(q.event, a.Over)
	q.what.Data.Over = a.Over
	q.what.Data.Says = a.Text
	if a.Over {
		q.what.Data.Says = "Resolved: " + a.Text
	}
}

// newMessage returns a message that comes from no ledger entry.
func newMessage(messageType string, at time.Time, data alertData) *queued {
	return &queued{id: "msg_" + rand.Text(), what: Message{Type: messageType, Timestamp: at.UTC().Round(0), Data: data}}
}

// newAlarm returns the beginning or the end of an alarm that cannot be written to the ledger.
func newAlarm(at time.Time, data alertData) *queued {
	data.By = core.System
	data.Severity = rateEvent(alertevent.Alarm)
	return newMessage(nameType(alertevent.Alarm, data.Over), at, data)
}

func nameType(event string, isOver bool) string {
	if isOver {
		return "alert." + event + ".over"
	}
	return "alert." + event
}

// rateEvent returns the severity of an alert whose subject has none of its own.
func rateEvent(event string) incident.Severity {
	switch event {
	case alertevent.Probe, alertevent.Alarm, alertevent.SplitView:
		return incident.Sev2
	case alertevent.Correction, alertevent.Detector, alertevent.Drill, alertevent.Revoked:
		return incident.Sev4
	}
	return incident.Sev3
}

// listEntryAlerts returns an entry's alerts for a destination, each with an ID of its own, and the ends of earlier ones.
func (c *Service) listEntryAlerts(ctx context.Context, x *ledger.Entry, e *destination) (out []queued, err error) {
	data, _, err := x.Leaf()
	if err != nil {
		return nil, err
	}
	leaf := ledger.LeafHash(data)
	all := core.Read(c.Core, func(s *state.State) []state.Alert {
		list := s.Alerts
		if e.followsProblems() {
			list = s.ListNews
		}
		alerts := slices.DeleteFunc(list(*x), func(a state.Alert) bool { return e.skipsGatewayAlert(s, &a) })
		return append(alerts, c.listAccessAlerts(s, x, e, alerts)...)
	})
	for i, a := range all {
		if !slices.Contains(e.Events, a.Event) {
			continue
		}
		q := c.composeAlert(ctx, x, &a)
		e.addAction(&q, a.Action)
		if a.Callers != "" && e.Details && !q.isMarked {
			q.what.Data.Callers = a.Callers
			q.remark = a.Callers
		}
		switch key := q.what.Data.Key; {
		case a.Over:
			q.id = messageID(sha256.Sum256(append(leaf[:], key...)))
		case i > 0:
			q.id = messageID(sha256.Sum256(fmt.Appendf(leaf[:], "%d %s", i, key)))
		default:
			q.id = messageID(leaf)
		}
		out = append(out, q)
	}
	if e.followsCorrections() {
		out = append(out, c.correctionAlerts(x, leaf)...)
	}
	return out, nil
}

// composeAlert returns an alert without its ID, and without what describeCase adds.
func (c *Service) composeAlert(ctx context.Context, x *ledger.Entry, a *state.Alert) queued {
	q := queued{seq: x.Seq, event: a.Event, canEnd: a.Key != ""}
	q.isExpiry = x.Type == entry.TypeExpired && a.Event == alertevent.Ending
	q.what.Timestamp = x.At.UTC()
	q.what.Data = alertData{
		Entry:      new(x.Seq),
		Key:        keyOf(a, x.Seq),
		By:         x.Actor,
		Correction: a.Correction,
		Filing:     a.Filing,
		Link:       c.LinkTo(a, x.Seq),
		Severity:   rateEvent(a.Event),
		Model:      a.Failover.Model,
		Fallback:   a.Failover.Fallback,
		Cause:      a.Failover.Cause,
	}
	q.setAlert(a)
	data := &q.what.Data
	if a.IsMinor {
		data.Severity = incident.Sev4
	}
	switch a.Event {
	case alertevent.Case:
		q.caseID = a.Key
		q.isUpdate = x.Type == outage.TypeChecked || x.Type == outage.TypeFallbackJudged
		if x.Type == outage.TypeChecked {
			_ = json.Unmarshal(x.Body, &q.checked) // The alert was made from this body.
		}
	case alertevent.Page:
		q.caseID = a.About
		q.canEnd = a.About != "" // A morning summary has no end.
		if a.Page != nil {
			data.Page = c.pageData(ctx, a.Page)
			data.Says += c.containment(a.About) + data.Page.call()
		}
	case alertevent.Incident:
		c.View(func(s *state.State) {
			if in := s.Book().Root(cmp.Or(a.Key, a.About)); in != nil {
				data.Severity = in.Severity
			}
		})
	case alertevent.Pull:
		q.canEnd = true
		if !a.Over {
			c.View(func(s *state.State) { data.Says += c.describeDoubts(s, s.Correction(a.Correction)) })
		}
	case alertevent.Hold:
		data.Hold = a.Key
		data.Count = a.Count
	case alertevent.Gateway:
		data.Severity = findGatewayKind(a).Severity
	case alertevent.Actuator:
		data.Actuator = a.Key
	}
	return q
}

// addAction adds what an entry recommends to its alert. Without details, a destination gets only the verb. action may
// be nil.
func (r *receiver) addAction(q *queued, action *words.Action) {
	switch {
	case action == nil:
	case r.Details && !q.isMarked:
		q.what.Data.Action = action
		q.remark = "Next step: " + action.Command()
	default:
		q.what.Data.Action = action.Verb.With()
	}
}

// describeCase adds a case's headline, severity and action to an alert about it. It runs before each attempt, so
// that an alert that had to wait gives no outdated advice, and no details of a case that has been marked meanwhile.
func (c *Service) describeCase(e *destination, q queued) *queued {
	if q.caseID == "" {
		c.describeSubject(e, &q)
		return &q
	}
	summary, found := c.SummarizeCase(q.caseID)
	if !found {
		return &q
	}
	q.isMarked = summary.Marked
	data := &q.what.Data
	data.Severity = cmp.Or(summary.Severity, data.Severity)
	q.headline = e.chooseHeadline(&summary)
	if data.Over {
		q.isHandled = data.By != core.System && summary.Step != nil
		if q.isHandled {
			q.headline = handledLabel + q.headline
		} else {
			q.headline = labelEnd(&summary) + q.headline
		}
		if q.source != nil {
			q.remark = q.source.Text
		}
		return &q
	}
	q.remark = words.Join("\n", "Case "+q.caseID, summary.OutageNote)
	if !q.isCheck {
		q.remark = data.Says // It says who is paged, or why the case comes up again.
	}
	if !q.isUpdate && !strings.Contains(data.Says, q.headline) {
		data.Says += " " + words.EndSentence(q.headline)
	}
	q.remark = words.Join("\n", q.remark, summary.SellerNote)
	data.Says = words.Join(" ", data.Says, summary.SellerNote)
	if summary.Step == nil || summary.Step.Action == nil {
		return &q
	}
	q.linkLabel = summary.Label
	data.Action = summary.Step.Action
	counts := data.Action.Counts // They name no caller.
	if !e.getsDetails(&summary) {
		data.Action = data.Action.Verb.With()
	} else if _, movesSeveral := readUpstreamFailover(&summary); movesSeveral { // The command need not name the destinations.
		data.Says += " Andon recommends that you " + words.EndSentence(summary.Step.Says)
	}
	if counts != nil && !summary.Marked {
		data.Action = new(*data.Action)
		data.Action.Counts = counts
		q.advice = summary.DescribeAdvice()
		if e.getsDetails(&summary) {
			q.advice += "\nNext step: " + data.Action.Command()
		}
	}
	return &q
}

// labelEnd returns what precedes the headline of a case whose alert is over.
func labelEnd(summary *triage.Summary) string {
	if summary.Unrecovered {
		return endedLabel
	}
	return resolvedLabel
}

func (r *receiver) getsDetails(summary *triage.Summary) bool { return r.Details && !summary.Marked }

func (r *receiver) chooseHeadline(summary *triage.Summary) string {
	if r.getsDetails(summary) {
		return summary.Headline
	}
	return summary.AnonymousHeadline
}
