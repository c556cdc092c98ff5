package console

import (
	"cmp"
	"html/template"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

const (
	timelineShown   = 40       // events on a page
	timelineScanned = 200      // entries of the audit log that a page searches for key events
	timelineBytes   = 25 << 10 // text on a page, unless its only event is longer
)

// eventStyle is how the timeline draws an event.
type eventStyle struct {
	Icon, Tone string
	AuditOnly  bool // it is not a key event
}

var (
	auditStyle   = eventStyle{Icon: "dot", AuditOnly: true}
	failureStyle = eventStyle{Icon: "alert", Tone: "bad"}
)

// eventStyles holds the styles by an entry's type, or else by the part before its dot. Entries that
// are not listed only appear in the full audit log.
var eventStyles = map[string]eventStyle{
	"incident": {Icon: "note"}, "incident.opened": failureStyle, "incident.reopened": failureStyle,
	"incident.status": {Icon: "shield", Tone: "info"}, "incident.closed": {Icon: "check"}, "incident.role": {Icon: "users"},

	"signal.received": {Icon: "inbox"}, "triage": {Icon: "inbox"}, "appeal": {Icon: "inbox"}, "trigger": {Icon: "bolt", Tone: "warn"},

	"correction": {Icon: "ban", Tone: "info"}, "correction.ratified": {Icon: "approve"}, "correction.lifted": {Icon: "undo"},
	"correction.expired": {Icon: "clock"}, "correction.reached": auditStyle, "correction.linked": auditStyle,
	"emergency": {Icon: "stop", Tone: "bad"}, "state.restored": {Icon: "undo"}, "custody": {Icon: "lock"},
	"key.linked": {Icon: "ban", Tone: "info"},

	"approval": {Icon: "approve"}, "approval.asked": auditStyle, "approval.carried": auditStyle,
	"approval.failed": failureStyle, "approval.lapsed": failureStyle,
	"authority.glass_broken": failureStyle, "authority.overdue": failureStyle, "review": {Icon: "approve"}, "review.overdue": failureStyle,

	"decision": {Icon: "change"}, "decision.compared": auditStyle, "decision.overdue": failureStyle,
	"run": {Icon: "book"}, "run.step_failed": failureStyle, "run.alarmed": failureStyle, "drill.injected": {Icon: "target"},

	"notice.released": {Icon: "mail"}, "notice.withdrawn": {Icon: "mail"}, "notice.bounced": failureStyle, "evidence.missed": failureStyle,
	"evidence.failed": failureStyle, "bypass.found": failureStyle,

	"actuator": {Icon: "power", Tone: "info"}, "actuator.saved": auditStyle, "actuator.drifted": failureStyle, "actuator.overdue": failureStyle,

	"filing.decided": {Icon: "bank"}, "filing.approved": {Icon: "bank"}, "filing.sent": {Icon: "bank", Tone: "ok"},
	"peer.sent": {Icon: "users"}, "peer.revoked": {Icon: "users"},

	"evaluation": {Icon: "flask"}, "evaluation.requested": auditStyle, "evaluation.started": auditStyle, "evaluation.fix_failed": auditStyle,

	"restoration": {Icon: "undo", Tone: "info"}, "restoration.baseline": auditStyle, "restoration.soaked": auditStyle, "restoration.watched": auditStyle, "restoration.agreed": auditStyle,
	"restoration.breached": failureStyle, "restoration.tightened": failureStyle, "restoration.done": {Icon: "check", Tone: "ok"},

	"after_action.completed": {Icon: "file"},
}

// timelineEvent is a row of an incident's timeline.
type timelineEvent struct {
	api.TimelineEntry
	eventStyle
	Link, Path string // a link that follows the text
	Reason     string
}

// ByOperator reports whether someone other than the control plane caused the event.
func (e *timelineEvent) ByOperator() bool { return e.Actor != "" && e.Actor != "control" }

// ActorFirst reports whether the text continues the operator's name. Other texts are sentences of their own.
func (e *timelineEvent) ActorFirst() bool {
	return e.ByOperator() && incident.StartsWithVerb(e.Type)
}

// incidentTimeline is a page of an incident's timeline.
type incidentTimeline struct {
	Full   bool             // it shows the full audit log
	Events []*timelineEvent // newest first
	Before *uint64          // leads to the next page
}

func (d *incidentData) readTimeline(v *visit) error {
	t, q := &d.Timeline, v.r.URL.Query()
	before, limit := uint64(1<<63), timelineScanned
	if n, err := strconv.ParseUint(q.Get("before"), 10, 63); err == nil {
		before = n
	}
	if t.Full = q.Get("log") == "full"; t.Full {
		limit = timelineShown
	}
	request := ops.Call(ops.GetTimeline, d.ID).
		With("limit", strconv.Itoa(limit)).
		With("before", strconv.FormatUint(before, 10))
	log, err := fetch(v, request)
	if err != nil {
		return err
	}
	t.Before = log.Before
	// Pages follow the order of the audit log, in which a backdated note comes later than on the timeline.
	slices.SortFunc(log.Entries, func(a, b api.TimelineEntry) int { return cmp.Compare(b.Seq, a.Seq) })
	size := 0
	for _, entry := range log.Entries {
		e := d.describeEvent(entry)
		if e.AuditOnly && !t.Full {
			continue
		}
		if !t.Full && e.Type != "incident.note" {
			e.Text = shortenTimestamps(e.Text, v.Now())
		}
		if size += len(template.HTMLEscapeString(e.Text)); len(t.Events) == timelineShown || size > timelineBytes && len(t.Events) > 0 {
			t.Before = new(entry.Seq + 1)
			break
		}
		t.Events = append(t.Events, e)
	}
	if origin := d.describeOrigin(); origin != "" && t.Before == nil {
		t.Events = append(t.Events, &timelineEvent{
			At: d.firstCase.OpenedAt, Text: origin + " opened", eventStyle: eventStyles["triage"],
			Link: "triage case " + d.firstCase.ID, Path: kinds.TriageCase.Link(d.firstCase.ID),
		})
	}
	slices.SortStableFunc(t.Events, func(a, b *timelineEvent) int { return b.When().Compare(a.When()) })
	return nil
}

var timestampPattern = regexp.MustCompile(`\b\d{4}-\d\d-\d\dT[\d:.]+Z`)

// shortenTimestamps writes the RFC 3339 timestamps in a text as times of day.
func shortenTimestamps(text string, now time.Time) string {
	return timestampPattern.ReplaceAllStringFunc(text, func(stamp string) string {
		at, err := time.Parse(time.RFC3339, stamp)
		if err != nil || at.Sub(now).Abs() > 180*24*time.Hour { // clock omits the year
			return stamp
		}
		return clock(at, now)
	})
}

// describeEvent styles an entry. Among key events, a correction is named by its title; the full audit
// log keeps all its values.
func (d *incidentData) describeEvent(entry api.TimelineEntry) *timelineEvent {
	family, _, _ := strings.Cut(entry.Type, ".")
	e := &timelineEvent{TimelineEntry: entry, eventStyle: cmp.Or(eventStyles[entry.Type], eventStyles[family], auditStyle)}
	// An entry does not carry its verdict as data, so all verdicts are key events once a correction fails its probes.
	failing := func(c api.IncidentCorrection) bool { return c.Assessment.HasFailed() }
	if family == "probe" && slices.ContainsFunc(d.Corrections, failing) {
		e.eventStyle = eventStyle{Icon: "target"}
	}
	for _, file := range d.Attachments {
		if file.Entry == entry.Seq && !d.Timeline.Full {
			e.Text, e.Link, e.Path = "attached", cmp.Or(file.Name, file.ID), kinds.Incident.Link(d.ID)+"/details#files"
		}
	}
	verb := map[string]string{"correction.created": "applied", "correction.ratified": "confirmed", "correction.lifted": "lifted"}[entry.Type]
	if verb == "" || d.Timeline.Full {
		return e
	}
	for _, c := range d.loaded {
		if i := slices.IndexFunc(c.History, func(h api.Change) bool { return h.Entry == entry.Seq }); i >= 0 {
			if slices.ContainsFunc(c.History[i+1:], changesTitle) {
				return e // The entry's own text says what the correction was at that time.
			}
			e.Text, e.Link, e.Path = verb+" "+c.ID+":", c.Title(), kinds.Correction.Link(c.ID)
			if reason := c.History[i].Reason; reason != d.Title {
				e.Reason = reason
			}
		}
	}
	return e
}

// changesTitle reports whether a change may have altered what a correction's title says.
func changesTitle(change api.Change) bool {
	return slices.Contains([]string{"raised", "lowered", "shared", "excepted", "staged"}, change.Action)
}
