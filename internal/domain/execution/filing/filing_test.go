package filing

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/redact"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// history folds events as the control plane does.
type history struct {
	t         *testing.T
	book      Book
	incidents *incident.Book
	plan      *plan.Plan
	start     time.Time
	meta      incident.Meta
}

func newHistory(t *testing.T, start time.Time, regime string) *history {
	return &history{t: t, incidents: incident.NewBook(), start: start, meta: incident.Meta{At: start, Actor: "op-1"},
		plan: &plan.Plan{Regimes: []plan.Regime{{Name: regime, Owner: "legal"}}}}
}

func (h *history) group(id string) *Group { return h.book.Group(h.incidents, id) }

func (h *history) apply(apply func(), err error) {
	if err != nil {
		h.t.Fatal(err)
	}
	apply()
	h.meta.Seq++
}

func (h *history) settle(id string) {
	h.book.Follow(h.incidents, id, h.plan, 1)
	if missing := h.group(id).FindMissing(h.plan.ListRegimes(), h.start, nil); len(missing) > 0 {
		h.record(missing...)
	}
}

func (h *history) record(events ...Event) {
	for _, e := range events {
		h.apply(e.Fold(&h.book, h.incidents, h.meta))
	}
	h.settle(events[0].About().Incident)
}

func (h *history) open() string {
	id := h.incidents.NextIncident()
	h.apply(h.incidents.Fold(h.meta, &incident.Opened{Incident: id, Title: "Leak"}))
	return id
}

func change[S incident.Step](h *history, id string, step S) {
	h.apply(h.incidents.Fold(h.meta, &incident.On[S]{Incident: id, Step: step}))
	h.settle(id)
}

func (h *history) setHarm(id, harm, status string) {
	change(h, id, incident.SeverityChange{Harm: []incident.Fact{{Harm: incident.Harm(harm), Status: status}}, Reason: "r"})
}

func (h *history) decide(answer string) {
	h.record(Decided{Incident: "i-1", Regime: h.plan.ListRegimes()[0], Answer: answer, Harms: h.group("i-1").ListHarms()})
}

func (h *history) send(id, report string, at time.Time) {
	v := slicesx.Find(h.group(id).List(at), func(v api.Filing) bool { return v.Report == report && v.Open() })
	h.record(Sent{Ref{v.ID, id}, api.FilingReceipt{At: at}})
}

func describeDue(report string, at time.Time, provisional bool) string {
	if at.IsZero() {
		return report
	}
	return report + at.Format(" 2006-01-02T15:04") + map[bool]string{true: "?"}[provisional]
}

// listDue lists the unsent filings. A question mark follows a provisional deadline.
func (h *history) listDue(id string) string {
	open := slicesx.Filter(h.group(id).List(h.meta.At), api.Filing.Open)
	lines := slicesx.Map(open, func(v api.Filing) string { return describeDue(v.Report, v.DueAt, v.Provisional) })
	slices.Sort(lines)
	return strings.Join(lines, ", ")
}

func parseTime(text string) time.Time {
	t, _, _ := incident.ParseTime(text)
	return t
}

func TestDeadlines_WorkedExamples(t *testing.T) {
	t.Parallel()
	const december, august = "2026-12-18T09:10Z", "2027-08-30T08:00Z"
	covered := map[string]bool{}
	for _, x := range [][4]string{
		{"eu-ai-act", december, "serious_health", "initial 2027-01-02T09:10"},
		{"eu-ai-act", december, "serious_health death", "initial 2026-12-28T09:10"},
		{"eu-ai-act", december, "death critical_infrastructure", "initial 2026-12-20T09:10"},
		{"eu-ai-act", december, "personal_data", ""},
		{"eu-gpai-code", december, "cyber_breach", "initial 2026-12-23T09:10?"},
		{"eu-gpai-code", december, "death involvement_suspected_at=2026-12-19", "initial 2026-12-29T00:00"},
		{"eu-gpai-code", december, "rights initial@2026-12-20 intermediate@2027-01-10", "intermediate 2027-02-07T00:00"},
		{"eu-gpai-code", december, "rights initial@2026-12-20 resolved_at=2027-01-01", "final 2027-03-02T00:00"},
		{"us-ca-sb53", december, "loss_of_control discovered_at=2026-12-10", "initial 2026-12-25T00:00"},
		{"us-ca-sb53", december, "loss_of_control imminent_risk_found_at=2026-12-18T11Z", "imminent 2026-12-19T11:00, initial 2027-01-02T09:10?"},
		{"us-ny-raise", december, "loss_of_control", ""},
		{"us-ny-raise", august, "loss_of_control determined_at=2027-09-02 reasonable_belief_at=2027-09-01", "initial 2027-09-04T00:00"},
		{"us-il-sb315", august, "catastrophic_risk first_signal_at=2027-08-29", "initial 2027-09-01T00:00?"},
		{"us-ca-sb53-internal", "2026-11-30", "", "summary 2027-02-28T00:00"},
		{"us-ny-raise-internal", august, "summary@2027-11-30", "summary 2028-02-29T00:00"},
		{"eu-gdpr", december, "personal_data", "initial 2026-12-21T09:10"},
		{"eu-nis2", august, "cyber_breach notification@2027-08-31T10Z", "early-warning 2027-08-31T08:00, final 2027-09-30T10:00"},
		{"eu-cra", august, "cyber_breach resolved_at=2027-09-01", "early-warning 2027-08-31T08:00, final 2027-09-15T00:00, notification 2027-09-02T08:00"},
		{"eu-dora", august, "cyber_breach", "initial 2027-08-31T08:00"},
		{"eu-dora", august, "cyber_breach classified_major_at=2027-08-30T09Z", "initial 2027-08-30T13:00"},
		{"eu-dora", august, "cyber_breach classified_major_at=2027-08-31T07Z", "initial 2027-08-31T08:00"},
		{"eu-dora", august, "cyber_breach classified_major_at=2027-08-31T08Z", "initial 2027-08-31T08:00"},
		{"eu-dora", august, "cyber_breach classified_major_at=2027-09-02T10Z", "initial 2027-09-02T14:00"},
		{"eu-dora", august, "serious_outage", "initial 2027-08-31T08:00"},
		{"eu-nis2", august, "serious_outage", "early-warning 2027-08-31T08:00, notification 2027-09-02T08:00"},
		{"us-il-sb315-internal", august, "", "summary 2027-11-30T08:00"},
		{"eu-dora", august, "cyber_breach initial@2027-08-31", "intermediate 2027-09-03T00:00"},
		{"eu-dora", august, "cyber_breach initial@2027-08-31 intermediate@2027-09-02", "final 2027-10-02T00:00"},
		{"oecd", august, "yes", "initial"},
		{"aiid", august, "yes", "initial"},
	} {
		h, id := newHistory(t, parseTime(x[1]), x[0]), NoIncident
		if covered[x[0]] = true; !strings.HasSuffix(x[0], "-internal") {
			id = h.open()
		}
		h.settle(id)
		for fact := range strings.FieldsSeq(x[2]) {
			if name, value, ok := strings.Cut(fact, "="); ok {
				change(h, id, incident.TimeChange{Name: name, Value: value, Reason: "r"})
			} else if report, at, ok := strings.Cut(fact, "@"); ok {
				h.send(id, report, parseTime(at))
			} else if fact == Yes {
				h.decide(Yes)
			} else {
				h.setHarm(id, fact, "suspected")
			}
		}
		if got := h.listDue(id); got != x[3] {
			t.Errorf("%q: got %q", x, got)
		}
	}
	if len(covered) != len(plan.BuiltInRegimes()) {
		t.Errorf("only these regimes have an example: %v", covered)
	}
}

func TestReminders_Schedule(t *testing.T) {
	t.Parallel()
	h := newHistory(t, parseTime("2026-12-01"), "eu-gdpr")
	h.setHarm(h.open(), "personal_data", "known")
	var got []string
	for hour := range 130 {
		if h.meta.At = h.start.Add(time.Duration(hour)*time.Hour + time.Second); hour == 100 {
			h.send("i-1", "initial", h.meta.At)
		}
		for _, e := range h.group("i-1").FindReminders(h.meta.At) {
			h.record(e)
			got = append(got, fmt.Sprint(hour, " ", e.(Reminded).Stage))
		}
	}
	if !slices.Equal(got, []string{"36 due", "70 due", "72 overdue", "73 overdue", "97 overdue", "100 over"}) {
		t.Error(got)
	}
}

func TestMerge_UndoingItBringsBackTheFiling(t *testing.T) {
	t.Parallel()
	h := newHistory(t, parseTime("2026-12-01"), "eu-gdpr")
	h.setHarm(h.open(), "personal_data", "known")
	h.setHarm(h.open(), "personal_data", "known")
	h.apply(h.incidents.Fold(h.meta, &incident.Merged{Incident: "i-2", Into: "i-1", Reason: "same"}))
	h.send("i-1", "initial", h.start)
	if got := h.listDue("i-2"); got != "" {
		t.Errorf("after the merge: %s", got)
	}
	change(h, "i-2", incident.Reopened{Reason: "different"})
	if got := h.listDue("i-2"); got != "initial 2026-12-04T00:00" || h.incidents.Incident("i-2").Tasks[0].Status != incident.TaskOpen {
		t.Errorf("after undoing the merge: %s", got)
	}
}

func TestDocument_RedactsBeforeItEscapes(t *testing.T) {
	t.Parallel()
	d := Draft{Fields: []plan.RegimeField{{Name: "a", Max: 5}, {Name: "b", Fill: "models", Min: 80}, {Name: "c"}}, Fills: Fills{"models": {Text: "sim-large"}},
		Texts:      map[string]string{"a": "<Zebra*>\n# Heading\n---\n<img> ![x](y)\x1b"},
		Redactions: redact.Set{{Text: "<zebra*>", Category: "trade_secret"}, {Field: "models", Category: "security"}}}
	c := d.Render(true)
	for _, want := range []string{"[redacted: trade_secret]  \n\\# Heading  \n\\---  \n\\<img> ![x]\\(y) \n", "[redacted: security]", notYetKnown} {
		if !strings.Contains(c.Redacted.Markdown, want) {
			t.Errorf("%q is missing from %q", want, c.Redacted.Markdown)
		}
	}
	if err := fmt.Sprint(d.CheckLimits(c)); !strings.Contains(err, "at most 5") || !strings.Contains(err, "at least 80") {
		t.Error(err)
	}
}

func TestDescribeDuties_NamesEachPeriodOnce(t *testing.T) {
	got := describeDuties([]waitingDuty{{"24 hours", "A"}, {"4 hours", "B"}, {"24 hours", "C"}})
	if want := "within 24 hours under A and C and within 4 hours under B"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
