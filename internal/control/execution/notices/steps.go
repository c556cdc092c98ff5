package notices

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/playbook"
)

// steps writes the notices of playbook steps that are ready, and finishes the steps whose notices
// have reached everyone. Any other step stays open for an operator.
func (c *Service) steps(ctx context.Context) (err error) {
	type ready struct {
		run  *playbook.Run // it never changes
		step *playbook.Step
		root string
	}
	var unwritten []ready
	finished := false
	c.View(func(s *state.State) {
		eachReady(s, func(r *playbook.Run, st *playbook.StepState, step *playbook.Step, written []*notice.Notice) {
			finished = finished || delivered(written)
			if len(written) == 0 && !c.refused[[2]string{r.ID, st.Name}] && !st.ReadyAt.Before(c.marks.SinceAt) && !st.ReadyAt.Before(s.Restored.Reserved) {
				x := ready{r, step, r.ID}
				if r.Incident != "" {
					x.root = rootOf(s, r.Incident)
				}
				unwritten = append(unwritten, x)
			}
		})
	})
	for _, x := range unwritten {
		failed := c.writeStep(ctx, x.run, x.step, x.root)
		if p, ok := errors.AsType[*api.Problem](failed); ok && p.Status < 500 {
			c.refused[[2]string{x.run.ID, x.step.Name}] = true
			c.Alarm("a playbook's notice cannot be sent, so an operator must contact the recipients directly", "run", x.run.ID, "step", x.step.Name, "detail", p.Detail)
			continue
		}
		err = errors.Join(err, failed)
	}
	if finished {
		_, failed := c.Execute(ctx, core.System, finishSteps)
		err = errors.Join(err, failed)
	}
	return err
}

// eachReady visits the notice steps that are ready, with the notices that were written for them.
func eachReady(s *state.State, visit func(*playbook.Run, *playbook.StepState, *playbook.Step, []*notice.Notice)) {
	for _, id := range s.Open[state.OpenRun].IDs() {
		r := paged.Get(&s.Playbook.Runs, id)
		for i := range r.Steps {
			if st := &r.Steps[i]; r.State == playbook.Running && st.State == playbook.Ready && st.Kind == playbook.KindNotice {
				visit(r, st, &r.Playbook.Steps[i], s.Notices.OfStep(id, st.Name))
			}
		}
	}
}

func delivered(all []*notice.Notice) bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(n *notice.Notice) bool { return n.Totals == nil || n.Totals.Failed+n.Totals.Held > 0 })
}

func finishSteps(s *state.State, _ time.Time) (out []core.Draft, _ error) {
	eachReady(s, func(r *playbook.Run, st *playbook.StepState, _ *playbook.Step, written []*notice.Notice) {
		if delivered(written) {
			ids := slicesx.Map(written, func(n *notice.Notice) string { return n.ID })
			out = append(out, core.Draft{Kind: playbook.StepDone, Body: playbook.Event{Run: r.ID, Step: st.Name, Auto: true, Note: "sent as notice " + strings.Join(ids, ", ")}})
		}
	})
	return out, nil
}

// writeStep writes a notice for those recipients of a step who are told at once, and one for each
// audience that needs a release.
func (c *Service) writeStep(ctx context.Context, r *playbook.Run, step *playbook.Step, root string) error {
	t, err := c.topic(root)
	if err != nil {
		return err
	}
	for _, x := range t.Restrictions {
		if slices.Contains(step.Notice.To, notice.Customers) && t.NeedsRecord(x) && x.Seen == nil {
			c.records.want(x)
			return nil // the answer of the gateways causes another round
		}
	}
	all, err := c.resolveRecipients(t, step.Notice.To, "")
	if err != nil {
		return err
	}
	groups := map[string]addressees{}
	for _, p := range all.parties {
		held := ""
		if notice.Outside(p.Audience) || p.Audience == notice.Customers && p.Follows {
			held = p.Audience
		}
		groups[held] = addressees{parties: append(groups[held].parties, p)}
	}
	if all.public {
		groups[notice.Public] = addressees{public: true}
	}
	var drafts []*draft
	for _, held := range append([]string{""}, notice.Audiences...) {
		to, ok := groups[held]
		if !ok {
			continue
		}
		own, err := c.draftEach(t, &api.NewNotice{To: step.Notice.To, Text: step.Notice.Text}, to)
		if err != nil {
			return err
		}
		for _, d := range own {
			d.Run, d.Step = r.ID, step.Name
			if held == "" && !step.Confirm {
				d.Needs = 0
			} else if held == notice.Customers && r.Playbook.Release == playbook.ReleaseAuto && !step.Confirm && !t.Confidential {
				d.ReleaseAt = c.Cfg.Now().UTC().Round(0).Add(thread.AutoReleaseAfter)
			}
		}
		drafts = append(drafts, own...)
	}
	return c.publish(ctx, core.System, drafts)
}
