package alerts

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"andon/api"
	"andon/api/client"
	"andon/internal/control/platform/operators"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/slackapp"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/inprocess"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

const maxWaitingClicks = 64

var errStaleButton = errors.New("the button is out of date")

// receiveClicks carries out a Slack app's clicks until ctx ends. Only a leader runs it, because Slack gives each click
// to any one of the app's connections.
func (c *Service) receiveClicks(ctx context.Context, e *destination) {
	clicks := make(chan slackapp.Click, maxWaitingClicks)
	defer close(clicks)
	e.running.Go(func() {
		for click := range clicks {
			c.Guard.Do("a click in Slack", func() { c.answerClick(ctx, e, click) })
		}
	})
	e.app.Listen(ctx, slackapp.Listener{
		Clicks:           clicks,
		Own:              &c.slackConnections,
		ReportConnection: e.board.reportConnection,
		ReportOthers:     e.board.reportOthers,
	})
}

// answerClick carries out a click, and tells the person if it has failed. The case's message shows a success.
func (c *Service) answerClick(ctx context.Context, e *destination, click slackapp.Click) {
	workspace, lookupErr := e.app.AttributeClick(ctx, click)
	caseID, err := c.applyClick(operators.WithSlackClick(ctx, workspace, click.User), click)
	if err == nil {
		return
	}
	if problem, ok := errors.AsType[*client.Problem](err); ok && problem.Status == http.StatusUnauthorized {
		err = cmp.Or(lookupErr, err) // The account may be linked after all.
	}
	c.Log.Info("a click in Slack was not carried out", "endpoint", e.Name, "slack_user", click.User, "error", err)
	card := &channel.Card{Title: channel.Defuse(explainClickError(err)), Link: c.Page(caseID), LinkLabel: generalLinkLabel}
	if err := e.app.Answer(ctx, click, card); err != nil && ctx.Err() == nil {
		c.Log.Warn("cannot tell a Slack user why their click was not carried out", "endpoint", e.Name, "error", err)
	}
}

func explainClickError(err error) string {
	if errors.Is(err, errStaleButton) {
		return "This click changed nothing, because the button is out of date. You or someone else has already acted, or the recommendation has changed. The case's message shows what applies now."
	}
	if partial, ok := errors.AsType[*partialFailover](err); ok {
		return partial.text
	}
	if waiting, ok := errors.AsType[*client.Waiting](err); ok {
		return "Nothing has changed yet, because approval request " + waiting.Approval.ID + " needs another operator's approval in the console."
	}
	if problem, ok := errors.AsType[*client.Problem](err); ok && problem.Status < http.StatusInternalServerError {
		return words.Join(" ", "Nothing was changed.", problem.Detail, problem.Hint)
	}
	return "Andon could not confirm the action, so check the case. " + err.Error()
}

// findButton looks in every destination, because two of them can share one app.
func (c *Service) findButton(id string) (*board, caseMessage) {
	for _, e := range c.listDestinations() {
		if e.board == nil {
			continue
		}
		if m, found := e.board.findButton(id); found {
			return e.board, m
		}
	}
	return nil, caseMessage{}
}

// applyClick sends the requests that the console would send, so the API decides what the operator may do.
func (c *Service) applyClick(ctx context.Context, click slackapp.Click) (caseID string, err error) {
	c.clicking.Lock()
	defer c.clicking.Unlock()
	board, m := c.findButton(click.Button)
	if board == nil {
		return "", errStaleButton
	}
	operator := &client.Client{Base: "http://slack", From: "Slack", HTTP: &http.Client{Transport: inprocess.Transport{Handler: c.API}}}
	_, err = ops.Do(ctx, operator, ops.Call(ops.GetTriageCase, m.Case)) // They must be able to see it.
	if problem, ok := errors.AsType[*client.Problem](err); ok && problem.Status == http.StatusForbidden {
		// The roles that may only read a case would not help.
		problem.Detail = "This button requires the role " + words.Either(ops.AssessCase.Spec.Permission.Holders().Names()) + "."
	}
	if err != nil {
		return m.Case, err
	}
	summary, _ := c.summarizeProblem(m.Case)
	m = board.change(m.Case, func(m *caseMessage) { m.renewButtons(&summary) })
	origin := "from Slack by " + click.User
	assess := func(text string) error {
		_, err := ops.Do(ctx, operator, ops.Send(ops.AssessCase, api.TriageAssessment{Text: text}, m.Case))
		return err
	}
	if click.Button == m.AcknowledgeButton {
		return m.Case, assess("Acknowledged " + origin + ".")
	}
	if click.Button != m.ApplyButton {
		return m.Case, errStaleButton
	}

	ids, err := c.applyRecommendation(ctx, operator, &summary, origin)
	if _, isWaiting := errors.AsType[*client.Waiting](err); len(ids) > 0 || isWaiting {
		board.change(m.Case, func(m *caseMessage) {
			m.ApplyButton = ""
			m.Correction = cmp.Or(ids...)
		})
	}
	if len(ids) == 0 || !summary.Open {
		return m.Case, err
	}
	if err := assess("Applied " + words.And(ids) + " " + origin + "."); err != nil {
		c.Log.Info("could not record a correction on its case", "case", m.Case, "correction", ids[0], "error", err)
	}
	return m.Case, err
}

// applyRecommendation creates the corrections that a case's button stands for, and returns their IDs.
func (c *Service) applyRecommendation(ctx context.Context, operator *client.Client, summary *triage.Summary, origin string) ([]string, error) {
	if command, ok := readUpstreamFailover(summary); ok {
		return c.failOverUpstream(ctx, operator, command, origin)
	}
	n, _ := findClickable(summary)
	n.Reason = words.Join(" ", n.Reason, "("+origin+")")
	made, err := ops.Do(ctx, operator, ops.Send(ops.CreateCorrection, n))
	if err != nil {
		return nil, err
	}
	return []string{made.ID}, nil
}
