package restrict

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"andon/api"
	apiclient "andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var listCorrectionsHint = term.Textf("To list the active corrections, run: %s", words.ListCorrections.With())

// changeRequest is a request that changes an existing correction.
type changeRequest = ops.Request[api.Correction]

// changeOptions are the flags that lift, extend, share and except have in common.
type changeOptions struct {
	reason   string
	wait     string
	preview  bool
	glass    bool
	evidence term.EvidenceFlags
}

// addQuery adds the flags that are parameters of the query.
func (o *changeOptions) addQuery(request changeRequest) changeRequest {
	return request.WithFlag("break_glass", o.glass).WithQuery(o.evidence.Values())
}

// changeOne is changeEach for a single correction.
func (c *command) changeOne(ctx context.Context, verb words.Verb, id string, request changeRequest, o *changeOptions) error {
	return c.changeEach(ctx, verb, []string{id}, o, func(string) changeRequest { return request })
}

// changeEach changes one correction after the other, and stops at the first failure. It is not a failure to lift a
// correction that has already ended.
func (c *command) changeEach(ctx context.Context, verb words.Verb, ids []string, o *changeOptions, makeRequest func(id string) changeRequest) error {
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	lifts := verb == words.Lift
	var late error
	var changed []api.Correction
	var incidents []string
	defer func() { c.Next(ctx, incidents...) }()
	for i, id := range ids {
		sent := time.Now()
		v, err := term.Do(ctx, cl, o.addQuery(makeRequest(id)))
		if waiting, ok := errors.AsType[*apiclient.Waiting](err); ok {
			late = c.Waited(waiting)
			continue // The others may need no approval.
		}
		if problem, ok := err.(*term.Problem); ok && lifts && problem.Code == "not_in_force" {
			err = c.printAlreadyEnded(ctx, cl, id, problem)
			if err == nil {
				incidents = append(incidents, c.fetchIncidentID(ctx, cl, id))
				continue
			}
		}
		if err != nil {
			return term.Untouched(withIDHint(ctx, cl, err, id, lifts), verb, ids[i+1:])
		}
		changed = append(changed, v)
		incidents = append(incidents, v.Incident)
		err = c.Settle(ctx, cl, id, sent, limit, describeChange(&v, id, verb, c.Now()))
		if err != nil && term.ExitCode(err) != term.ExitPending {
			return err
		}
		late = cmp.Or(late, err)
	}
	if lifts {
		c.Remaining(ctx, cl, changed)
		c.printLiftUndo(changed)
	}
	return late
}

// printAlreadyEnded says that a correction had ended before it was lifted, which is what the operator wanted.
func (c *command) printAlreadyEnded(ctx context.Context, cl *term.Client, id string, problem *term.Problem) error {
	if c.Output != "json" {
		c.Printf("There is nothing to lift for %s. %s\n", id, term.Prose(problem.Detail))
		return nil
	}
	v, err := fetchCorrection(ctx, cl, id)
	if err != nil {
		return err
	}
	return c.JSON(&v)
}

// fetchIncidentID returns the incident of a correction for the hints after a command. It returns "" if there will be
// no hints, or if the correction cannot be read.
func (c *command) fetchIncidentID(ctx context.Context, cl *term.Client, id string) string {
	if c.Output == "json" {
		return ""
	}
	v, err := fetchCorrection(ctx, cl, id)
	if err != nil {
		return ""
	}
	return v.Incident
}

// withIDHint says how to find a correction, if err is that id names none.
func withIDHint(ctx context.Context, cl *term.Client, err error, id string, lifts bool) error {
	p, ok := err.(*term.Problem)
	if !ok || p.Code != "not_found" || p.Hint != "" || term.OtherID(id) {
		return err
	}
	hinted := *p
	hinted.Hint = listCorrectionsHint.Plain()
	number := strings.TrimLeft(id, "cC-")
	if number != "" && strings.Trim(number, "0123456789") == "" && id != "c-"+number {
		hinted.Detail = strings.TrimSuffix(hinted.Detail, ".") + ". Did you mean c-" + number + "?"
	} else if lifts && !strings.HasPrefix(id, "c-") {
		hinted.Hint = cmp.Or(suggestLifts(ctx, cl, id).Plain(), hinted.Hint)
	}
	return &hinted
}

// describeChange describes a correction after the change that verb names.
func describeChange(v *api.Correction, id string, verb words.Verb, now time.Time) term.Outcome {
	o := term.Outcome{What: v.Title(), Warn: v.Warnings}
	subject := id + " (" + v.Title() + ")."
	switch verb {
	case words.Lift:
		o.Result = "Lifted " + subject
	case words.ChangeLevel:
		o.Result = "Stop " + id + " (" + v.Title() + ") is at level " + v.Params.Level + ", and stays active."
	case words.Extend:
		o.Result = "Extended " + subject
		o.Undo = term.TextOf(words.Lift.On(id))
		if !v.ExpiresAt.IsZero() {
			o.Result += " The correction now expires at " + v.ExpiresAt.UTC().Format(time.RFC3339) + "."
		}
		if !v.ReviewBy.IsZero() {
			o.Result += " The next reminder is " + words.Until(v.ReviewBy, now) + "."
		}
		if v.NoReminder {
			o.Result += " It gets no further reminders."
		}
	default:
		o.Result = "Updated " + subject
	}
	return o
}
