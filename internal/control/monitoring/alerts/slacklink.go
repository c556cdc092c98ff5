package alerts

import (
	"context"
	"regexp"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var slackUserID = regexp.MustCompile(`^[UW][A-Z0-9]{1,31}$`)

func (c *Service) slackLinkRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetSlackLink, c.getSlackLink),
		core.HandleBody(ops.LinkSlack, c.linkSlack),
		core.Handle(ops.UnlinkSlack, c.unlinkSlack),
	}
}

func (c *Service) getSlackLink(cl *core.Call) (api.SlackLink, error) {
	link := core.Read(c.Core, func(s *state.State) entry.SlackLinkBody { return s.People.Slack[cl.Op.ID] })
	if link.HasExpired(c.operators.LatestNow()) {
		return api.SlackLink{}, nil
	}
	return api.SlackLink{User: link.User, ExpiresAt: link.ExpiresAt}, nil
}

// linkSlack replaces the caller's link. It gives access, so it has the same conditions as a new API token.
func (c *Service) linkSlack(cl *core.Call, x api.NewSlackLink) (api.SlackLink, error) {
	const action = "link a Slack account"
	if err := cl.NotByToken(action); err != nil {
		return api.SlackLink{}, err
	}
	link := entry.SlackLinkBody{Operator: cl.Op.ID, User: strings.TrimSpace(x.User)}
	if !slackUserID.MatchString(link.User) {
		return api.SlackLink{}, api.BadField("user", "This is not a Slack member ID, such as U012AB3CD. In Slack, open your profile's menu and choose Copy member ID.")
	}
	err := cl.StepUpToGrantAccess(action)
	if err != nil {
		return api.SlackLink{}, err
	}
	link.Workspaces, err = c.listWorkspaces(cl.R.Context())
	if err != nil {
		return api.SlackLink{}, err
	}
	if !cl.Op.Own() {
		link.ExpiresAt = cl.Op.Via.Cred.Made.Add(state.SlackLinkLife)
	}
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if other, found := s.FindSlackLink(link.User, now); found && other.Operator != link.Operator {
			return nil, api.BadField("user", "Slack account "+link.User+" is already linked to "+s.NameOf(other.Operator)+". If it is yours, ask them to unlink it.")
		}
		return []core.Draft{{Kind: entry.TypeSlackLinked, Body: link}}, nil
	})
	if err != nil {
		return api.SlackLink{}, err
	}
	return c.getSlackLink(cl)
}

// listWorkspaces asks Slack where the apps are installed. It is an error if none answers.
func (c *Service) listWorkspaces(ctx context.Context) (workspaces []string, err error) {
	problem := api.NewProblem("not_found", "Andon has no Slack app, so there is no workspace in which to link your account. An administrator has to add a destination of the kind slack-app first.")
	for _, e := range c.listDestinations() {
		if e.board == nil {
			continue
		}
		workspace, err := e.app.FindWorkspace(ctx)
		if err != nil {
			problem = api.NewProblem("alert_test_failed", words.EndSentence("Andon cannot find the workspace of Slack app "+e.Name+", because "+err.Error()))
		} else if workspace != "" {
			workspaces = slicesx.AppendUnique(workspaces, workspace)
		}
	}
	if len(workspaces) == 0 {
		return nil, problem
	}
	return workspaces, nil
}

func (c *Service) unlinkSlack(cl *core.Call) (ended api.SlackLink, err error) {
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		link, isLinked := s.People.Slack[cl.Op.ID]
		ended.User = link.User
		if !isLinked {
			return nil, nil
		}
		return []core.Draft{{Kind: entry.TypeSlackUnlinked, Body: link}}, nil
	})
	return ended, err
}
