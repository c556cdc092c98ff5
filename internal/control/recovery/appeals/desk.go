package appeals

import (
	"context"
	"fmt"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/reports"
	"andon/internal/control/state"
	"andon/internal/control/state/concern"
	"andon/internal/domain/monitoring/report"
	"andon/internal/domain/recovery/appeal"
	"andon/ledger"
)

// maxWaiting bounds the appeals without an outcome.
const maxWaiting = 2_000

// Submit stores a checked appeal. To submit a reference again changes nothing.
func (c *Service) Submit(ctx context.Context, sent *appeal.Submission, reference report.Receipt) error {
	if err := reports.Room(c.Core); err != nil {
		return err
	}
	body := appeal.Received{ID: appeal.ID(reference), Reference: reference.Hash()}
	var values map[string][]byte
	body.Words, body.Contact, values = reports.Commit(sent.Words, sent.Contact)
	_, err := c.Execute(ctx, concern.Anonymous, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		switch {
		case s.Appeals.Find(reference) != nil:
			return nil, nil
		case s.Appeals.Waiting() >= maxWaiting:
			return nil, fmt.Errorf("cannot accept more appeals while %d are waiting for a decision; to list them: andon callers appeals list --status waiting", maxWaiting)
		}
		if _, err := s.Appeals.FoldReceived(ledger.Entry{}, body); err != nil {
			return nil, err
		}
		return []core.Draft{{Kind: appeal.TypeReceived, Body: core.Private{Body: body, Values: values}}}, nil
	})
	select {
	case c.arrived <- struct{}{}:
	default:
	}
	return err
}

// Standing returns what the holder of a reference is told; false if no appeal has it.
func (c *Service) Standing(reference report.Receipt) (appeal.Standing, bool) {
	var a *appeal.Appeal
	var overturned bool
	c.View(func(s *state.State) {
		a = s.Appeals.Find(reference)
		overturned = a != nil && a.Status() == appeal.Overturned
	})
	if a == nil {
		return appeal.Standing{}, false
	}
	if overturned {
		c.checkLists(context.Background()) // it waits only briefly for gateways
	}
	return core.ReadPair(c.Core, func(s *state.State) (appeal.Standing, bool) {
		a = s.Appeals.Find(reference)
		st := appeal.Standing{Status: a.Status(), Pending: len(remedies(s, a, c.EarliestNow(), c.known())) > 0}
		if a.Decision != nil {
			st.Answer = a.Decision.Answer
		}
		return st, true
	})
}
