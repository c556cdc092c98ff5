package afteractions

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/records/publication"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/draft"
)

// A refused command changes nothing, and waits for no entry. While an incident is open, refusals are
// collected and written in batches; a restart loses those of the last batch.
const (
	refusalPace = 30 * time.Second
	maxPending  = 20  // in one batch
	maxPerDay   = 500 // in the ledger
)

// responding has the beginnings of the commands that respond to an incident. Those of incidents themselves
// are left out: all readers of the ledger see a batch.
var responding = []string{"correction.", "restoration.", "evaluation.", "run.", "approval.", "decision.", "notice.", "list.", "hold.", "key.revoke"}

func isResponse(command string) bool {
	return slices.ContainsFunc(responding, func(prefix string) bool { return strings.HasPrefix(command, prefix) })
}

type refusals struct {
	mu   sync.Mutex
	list []afteraction.Refusal
}

func (r *refusals) pending() []afteraction.Refusal {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.list)
}

// Refused notes a command that was refused. id is the ID in its path, if any. The caller must not hold a lock.
func (c *Service) Refused(op *state.Operator, command, id string, err error) {
	why := api.AsProblem(err)
	if op == nil || why.Status >= http.StatusInternalServerError || !isResponse(command) {
		return
	}
	refusal := afteraction.Refusal{By: op.ID, Command: command, Code: why.Code}
	if _, ok := errors.AsType[*publication.Refusal](err); ok {
		refusal.Code = draft.FailedDisclosureCheck
	}
	var wanted bool
	c.View(func(s *state.State) {
		refusal.At = c.RecordTime(s)
		if s.Correction(id) != nil && s.RestrictedIncidents(id) == nil {
			refusal.Correction = id
		}
		wanted = len(s.AfterActions.Refusals(refusal.At.Add(-24*time.Hour))) < maxPerDay && slices.ContainsFunc(s.Book().Unclosed(), func(in *incident.Incident) bool {
			return in.Status != incident.StatusResolved
		})
	})
	c.refusals.mu.Lock()
	defer c.refusals.mu.Unlock()
	if wanted && len(c.refusals.list) < maxPending {
		c.refusals.list = append(c.refusals.list, refusal)
	}
}

func (c *Service) recordRefusals(ctx context.Context) {
	core.Every(ctx, refusalPace, func(ctx context.Context) {
		if err := c.WriteRefusals(ctx); err != nil && ctx.Err() == nil {
			c.Log.Warn("cannot record refused operator commands in the audit log; retrying", "error", err)
		}
	})
}

// WriteRefusals writes the pending batch.
func (c *Service) WriteRefusals(ctx context.Context) error {
	r := &c.refusals
	r.mu.Lock()
	e := &afteraction.Refused{Commands: r.list}
	r.list = nil
	r.mu.Unlock()
	if len(e.Commands) == 0 {
		return nil
	}
	_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: e.Type(), Body: e}}, nil
	})
	if err != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.list = append(e.Commands, r.list...)
		r.list = r.list[:min(len(r.list), maxPending)]
	}
	return err
}

// mistakeCodes has the codes of refusals that are about mistyped input, and so say nothing about the response.
var mistakeCodes = []string{
	"invalid_json", "unknown_field", "invalid_field", "invalid_header", "invalid_query", "body_too_large",
	"not_found", "unknown_model", "unknown_version", "unknown_list",
}

// addRefusals adds the refused commands that may have been meant for the incident.
func (g *gatherer) addRefusals(unwritten []afteraction.Refusal) {
	if g.incident == nil {
		return
	}
	began := cmp.Or(g.Measured.FirstSignal, g.began())
	others := g.others(began)
	for _, r := range slices.Concat(g.s.AfterActions.Refusals(began), unwritten) {
		if r.At.Before(began) || !isResponse(r.Command) || slices.Contains(mistakeCodes, r.Code) {
			continue
		}
		r.By = g.s.NameOf(r.By)
		if r.Correction == "" {
			g.Refusals = append(g.Refusals, draft.Refusal{Refusal: r, Others: openAt(others, r.At)})
		} else if slices.Contains(g.parts, g.s.Book().IncidentOf(r.Correction)) {
			g.Refusals = append(g.Refusals, draft.Refusal{Refusal: r})
		}
	}
}
