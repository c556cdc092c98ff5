package reports

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/control/state/concern"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/report"
	"andon/internal/lib/words"
)

// maxWaiting bounds the reports in cases that no operator has looked at.
const maxWaiting = 2_000

var errStored = errors.New("the report has already been stored")

// Submit stores a checked submission with its signal. To submit a receipt again changes nothing.
func (c *Service) Submit(ctx context.Context, sent *report.Submission, receipt report.Receipt) error {
	if err := Room(c.Core); err != nil {
		return err
	}
	body := report.Received{ID: receipt.ID(), Receipt: receipt.Hash(), Kind: sent.Kind, Topic: sent.Topic, Model: c.knownModel(sent.Model)}
	var values map[string][]byte
	body.Words, body.Contact, values = Commit(sent.Words, sent.Contact)
	_, err := c.inbox.Receive(ctx, concern.Anonymous, []casework.Incoming{{SignalSpec: signalOf(&body)}}, func(s *state.State, _ time.Time, got []casework.Received) ([]core.Draft, error) {
		switch {
		case got[0].Err != nil:
			return nil, got[0].Err
		case s.Reports.Find(receipt) != nil:
			return nil, errStored
		case s.Reports.Count(func(id string) bool { return statusOf(s, s.Book().Case(id)) == report.StatusReceived }) >= maxWaiting:
			return nil, fmt.Errorf("cannot accept more public reports, because %d are awaiting triage. Assess or close their cases: andon signals reports list --status received", maxWaiting)
		}
		body.Signal, body.Case = got[0].ID, got[0].Case
		if _, err := s.Reports.Fold(0, time.Time{}, body); err != nil {
			return nil, err
		}
		return []core.Draft{{Kind: report.TypeReceived, Body: core.Private{Body: body, Values: values}}}, nil
	})
	if errors.Is(err, errStored) {
		return nil
	}
	return err
}

// knownModel returns the configured model that a reporter's name stands for, or "". Only such names
// go into entries, since these cannot be erased.
func (c *Service) knownModel(name string) string {
	names := c.registry.ModelNames()
	if _, known := names.Models[names.ModelMeant(name)]; name == "" || !known {
		return ""
	}
	return names.ModelMeant(name)
}

// signalOf returns the signal of a report. Reports of one kind, topic and model share a case, so
// reporters can open only a bounded number of cases.
func signalOf(r *report.Received) incident.SignalSpec {
	x := incident.SignalSpec{Type: "report." + r.Kind, Source: "report form", Severity: incident.Sev3, Dedup: r.ID, Topic: r.Topic,
		Title: formatTitle(r.Kind, r.Topic), Group: strings.TrimSpace(r.Kind + " reports: " + r.Topic + " " + r.Model),
		Text: "The reporter's text is stored separately so that it can be erased. To read it: andon signals reports show " + r.ID,
		Data: core.Body(map[string]string{"report": r.ID, "topic": r.Topic})}
	if r.Model != "" {
		x.Subject.Models = []string{r.Model}
	}
	return x
}

func formatTitle(kind, topic string) string {
	return words.Capital(kind) + " report: " + strings.ReplaceAll(topic, "-", " ")
}

// IsFormTitle reports whether a title is one of those that Andon gives to reports.
func IsFormTitle(title string) bool {
	return slices.ContainsFunc(report.Topics, func(t report.Topic) bool {
		return title == formatTitle("public", t.Name) || title == formatTitle("researcher", t.Name)
	})
}

// Status returns the status of the report of a receipt; false if there is none.
func (c *Service) Status(receipt report.Receipt) (report.Status, bool) {
	return core.ReadPair(c.Core, func(s *state.State) (report.Status, bool) {
		r := s.Reports.Find(receipt)
		if r == nil {
			return "", false
		}
		return statusOf(s, CaseOf(s, r)), true
	})
}

// CaseOf returns the triage case of a report. Operators may have moved its signal to another case.
func CaseOf(s *state.State, r *report.Report) *incident.Case {
	if x := s.Book().Signal(r.Signal); x != nil {
		return s.Book().Case(x.Case)
	}
	return s.Book().Case(r.Case)
}

// statusOf returns the status of the reports of a case. A duplicate has that of the other case.
func statusOf(s *state.State, k *incident.Case) report.Status {
	for k != nil && k.Of != "" {
		k = s.Book().Case(k.Of)
	}
	switch {
	case k == nil || k.Status == incident.CaseNew && k.RenewedBy == "":
		return report.StatusReceived
	case k.Status == incident.CaseDone, k.Status == incident.CasePromoted && s.Book().Root(k.Incident).Status == incident.StatusClosed:
		return report.StatusClosed
	}
	return report.StatusInReview
}
