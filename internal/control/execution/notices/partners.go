package notices

import (
	"context"
	"errors"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/execution/unreached"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/account"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Requests to the partners that host a model which is stopped at L4. What is due follows from the state alone, so it
// does not matter how the stop got its level, and a restart neither loses nor repeats a request.

const maxModelsInTask = 5

// runPartners keeps the partners' requests and tasks up to date until the control plane stops. Tasks are opened even if
// notices are paused or unavailable, because the partner must then be called.
func (c *Service) runPartners(ctx context.Context) {
	var seenSize uint64
	var looked time.Time
	core.Every(ctx, pace, func(ctx context.Context) {
		size := core.Read(c.Core, func(s *state.State) uint64 { return s.Size })
		if size == seenSize && time.Since(looked) < idlePace {
			return
		}
		seenSize = size
		looked = time.Now()
		err := errors.Join(c.updatePartnerTasks(ctx), c.updatePartnerRequests(ctx))
		c.partnersAsked.Store(size)
		if ctx.Err() == nil {
			c.complain("cannot record a request to a partner, and will retry", err)
		}
	})
}

// hostedStop is an active stop with a partner that hosts some of its models.
type hostedStop struct {
	stop *state.Record
	unreached.Host
}

func (h *hostedStop) newRequest(models []string) *incident.PartnerRequest {
	return &incident.PartnerRequest{Partner: h.Partner.Name, Models: models, Correction: h.stop.ID, Applied: h.stop.FindLastApplied()}
}

// listHostedStops returns each pair of a partner and an active stop at a level or above.
func (c *Service) listHostedStops(s *state.State, level int) (all []hostedStop) {
	p := core.Planned(s)
	if p == nil || len(p.Partners) == 0 {
		return nil
	}
	for _, r := range c.Unended(s) {
		if r.Kind != correction.Stop || r.KeptBy != "" || !c.fleet.IsActiveStop(r, level) {
			continue
		}
		for _, host := range unreached.ListHosts(&r.Correction, p) {
			all = append(all, hostedStop{r, host})
		}
	}
	return all
}

func (c *Service) updatePartnerTasks(ctx context.Context) error {
	isDue := core.Read(c.Core, func(s *state.State) bool { return len(c.draftPartnerTasks(s, c.Cfg.Now())) > 0 })
	if !isDue {
		return nil
	}
	c.Priority.Yield(ctx)
	_, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		drafts := c.draftPartnerTasks(s, now)
		return drafts[:min(len(drafts), 1)], nil // Only one was checked against this state. Its entry starts the next round.
	})
	return err
}

// draftPartnerTasks returns the entries that open the missing tasks, and drop those whose stops have ended.
func (c *Service) draftPartnerTasks(s *state.State, now time.Time) (drafts []core.Draft) {
	for _, e := range slices.Concat(c.listNewTasks(s, now), c.listObsoleteTasks(s)) {
		_, err := s.Book().Fold(incident.Meta{Seq: s.Size, At: now, Actor: core.System}, e)
		if err != nil {
			c.complain("cannot update the task of a partner", err)
			continue
		}
		drafts = append(drafts, core.Draft{Kind: e.Type(), Body: e})
	}
	return drafts
}

func (c *Service) listNewTasks(s *state.State, now time.Time) (events []incident.Event) {
	for _, h := range c.listHostedStops(s, unreached.PartnerLevel) {
		in := s.FindIncidentOf(h.stop.ID)
		models := s.ListModelsWithoutTask(h.stop, h.Partner.Name, h.Models)
		if in == nil || in.Status == incident.StatusClosed || len(models) == 0 {
			continue
		}
		task := incident.PartnerTask{
			Request: *h.newRequest(models),
			Text:    "Get partner " + h.Partner.Name + " to confirm that it has stopped serving " + words.Few(models, maxModelsInTask),
			Owner:   h.Owner,
		}
		if h.Partner.Within > 0 {
			task.Due = now.UTC().Round(0).Add(time.Duration(h.Partner.Within))
		}
		events = append(events, &incident.On[incident.PartnerTask]{Incident: in.ID, Step: task})
	}
	return events
}

// listObsoleteTasks returns the changes that drop open tasks whose stops have ended, unless another stop of the incident
// still needs the partner's confirmation.
func (c *Service) listObsoleteTasks(s *state.State) (events []incident.Event) {
	p := core.Planned(s)
	if p == nil || len(p.Partners) == 0 {
		return nil
	}
	var needed []incident.HeldTask
	for _, h := range c.listHostedStops(s, unreached.DoubtLevel) {
		needed = append(needed, s.ListPartnerTasks(h.stop, h.Partner.Name, h.Models)...)
	}
	for _, in := range s.Book().Unclosed() {
		for _, t := range s.Book().ListPartnerTasks(in.ID) {
			isNeeded := slices.ContainsFunc(needed, func(other incident.HeldTask) bool { return other.ID == t.ID && other.Incident == t.Incident })
			if t.Status == incident.TaskOpen && !isNeeded && hasEnded(s, t.Request) {
				drop := incident.TaskChange{ID: t.ID, Status: incident.TaskDropped, Reason: "stop " + t.Request.Correction + " has ended"}
				events = append(events, &incident.On[incident.TaskChange]{Incident: t.Incident, Step: drop})
			}
		}
	}
	return events
}

// hasEnded reports whether the stop that caused a request has ended since.
func hasEnded(s *state.State, request *incident.PartnerRequest) bool {
	r := s.Correction(request.Correction)
	return r == nil || r.EndRecorded() || !r.HasCaused(request)
}

// dueRequest is a request that has no draft yet. It can be read without mu.
type dueRequest struct {
	*incident.PartnerRequest
	root     string
	contacts []string
	within   time.Duration
}

// updatePartnerRequests drafts the missing requests, and withdraws the drafts whose stops have ended.
func (c *Service) updatePartnerRequests(ctx context.Context) error {
	if c.outbox == nil {
		return nil
	}
	due, withdrawals := c.findDueRequests()
	if len(due)+len(withdrawals) == 0 {
		return nil
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	due, withdrawals = c.findDueRequests() // An operator may have decided on a draft in the meantime.
	err := c.publish(ctx, core.System, nil, withdrawals...)
	for _, request := range due {
		err = errors.Join(err, c.writeRequest(ctx, request))
	}
	return err
}

func (c *Service) findDueRequests() (due []dueRequest, withdrawals []notice.Event) {
	c.View(func(s *state.State) {
		if c.paused(s) != "" {
			return
		}
		for _, n := range s.Notices.Waiting {
			if n.Request != nil && hasEnded(s, n.Request) {
				withdrawals = append(withdrawals, &notice.Withdrawal{Ref: n.Ref, Reason: "the stop ended before the request was sent"})
			}
		}
		for _, h := range c.listHostedStops(s, unreached.PartnerLevel) {
			models := slices.Clone(h.Models)
			for _, n := range s.ListPartnerRequests(h.stop, h.Partner.Name) {
				models = slices.DeleteFunc(models, func(model string) bool { return slices.Contains(n.Request.Models, model) })
			}
			if len(models) > 0 && !h.stop.Quiet {
				due = append(due, dueRequest{h.newRequest(models), rootOf(s, h.stop.ID), h.Partner.Contacts, time.Duration(h.Partner.Within)})
			}
		}
	})
	return due, withdrawals
}

// writeRequest writes the draft of a request. The caller holds c.writing.
func (c *Service) writeRequest(ctx context.Context, request dueRequest) error {
	t, err := c.topic(request.root)
	if err != nil {
		return err
	}
	parties := slicesx.Map(request.contacts, func(contact string) thread.Party {
		audience := notice.Stricter(notice.Partners, t.dir.audiences[contact])
		return thread.Party{Contact: contact, Audience: audience, Models: request.Models}
	})
	subject, text := wordRequest(request)
	message := &api.NewNotice{To: []string{request.Partner}, Kind: notice.First, Subject: subject, Text: text}
	d, err := c.draftOwn(t, message, addressees{parties: t.placeInThreads(parties)})
	if err != nil {
		return err
	}
	d.markAsRequest(request.PartnerRequest)
	return c.publish(ctx, core.System, []*draft{d})
}

// markAsRequest makes a draft speak of nothing but a request's stop and the models that the partner hosts.
func (d *draft) markAsRequest(request *incident.PartnerRequest) {
	d.Request = request
	d.Models = request.Models
	d.Corrections = []string{request.Correction}
}

// wordRequest returns the subject and the text of a request. They give no reason, because the incident may be secret.
func wordRequest(request dueRequest) (subject, text string) {
	models := words.And(request.Models)
	deadline := "as soon as you can"
	if request.within > 0 {
		deadline = "within " + words.Span(request.within) + " of this message"
	}
	subject = thread.Shorten("Action required: stop serving "+models, notice.MaxSubject, true)
	text = "Hello " + notice.YouMark + ",\n\n" +
		"We are taking " + models + " out of service. Our stop does not reach what you host, so we need you to act.\n\n" +
		"Please stop serving " + models + " to all callers " + deadline + ". This includes requests that are already running.\n\n" +
		"Tell us as soon as you have done so, and do not resume until you hear from us."
	return subject, text
}

// findFixedVersions returns, by model, the version on which an eval of an incident has passed most recently. A fix that
// consists only of corrections has no such version.
func findFixedVersions(tests account.Tests) map[string]string {
	fixed := map[string]string{}
	for _, test := range tests {
		fix := tests.FindFix(test.Model)
		if fix != nil {
			fixed[test.Model] = fix.Version
		}
	}
	return fixed
}

// wordResumption gives a draft the text that ends a request.
func (d *draft) wordResumption(t *topic, models []string) {
	names := words.And(models)
	subject := "You may resume serving " + names
	text := "Hello " + notice.YouMark + ",\n\n" +
		"We asked you to stop serving " + names + ". Our own stop has ended, so you may resume.\n\n"
	conditions := ""
	for _, model := range models {
		if version := t.FixedVersions[model]; version != "" {
			conditions += "For " + model + ", this applies only to the fixed version, " + version + ". Please keep all other versions of " + model + " out of service.\n\n"
		}
	}
	if conditions != "" {
		subject += " (fixed version only)"
	}
	for _, model := range models {
		if t.FixedVersions[model] == "" && len(t.keptVersions[model]) > 0 {
			conditions += "Please do not serve version " + words.Either(t.keptVersions[model]) + " of " + model + ", which we keep stopped.\n\n"
		}
	}
	text += conditions + "If we have sent you a new version or other conditions, please apply those first."
	redactions := selectRedactions(t.facts.redactions, d.to)
	d.Models = models
	d.Subject = redactions.Apply(subject)
	d.Text = redactions.Apply(text)
}
