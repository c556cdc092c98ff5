package state

import (
	"fmt"
	"maps"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/ledger"
	"andon/order"
)

// SlackLinkLife is how long a link lasts after its operator's last single sign-on. Andon learns only at a login that
// the identity provider has removed someone.
const SlackLinkLife = 30 * 24 * time.Hour

var slackLinked = &Event[entry.SlackLinkBody]{
	Type: entry.TypeSlackLinked,
	Fold: foldSlackLinked,
	Text: func(b entry.SlackLinkBody) string {
		return "operator " + b.Operator + " linked Slack account " + b.User
	},
}

var slackUnlinked = &Event[entry.SlackLinkBody]{
	Type: entry.TypeSlackUnlinked,
	Fold: func(s *State, _ ledger.Entry, b entry.SlackLinkBody, _ *order.Order) (func(), error) {
		return func() { delete(s.People.Slack, b.Operator) }, nil
	},
	Text: func(b entry.SlackLinkBody) string {
		return "operator " + b.Operator + " unlinked Slack account " + b.User
	},
}

func foldSlackLinked(s *State, _ ledger.Entry, b entry.SlackLinkBody, _ *order.Order) (func(), error) {
	if b.User == "" || !s.Operators[b.Operator].Active() {
		return nil, fmt.Errorf("a Slack link has no account or no active operator: %w", api.ErrInconsistent)
	}
	return func() {
		maps.DeleteFunc(s.People.Slack, func(_ string, expired entry.SlackLinkBody) bool { return expired.User == b.User })
		s.People.Slack = copyWith(s.People.Slack, b.Operator, b)
	}, nil
}

// renewSlackLink extends an operator's link after a single sign-on. A link that has expired stays expired.
func (s *State) renewSlackLink(operator string, signedOn time.Time) {
	link, isLinked := s.People.Slack[operator]
	if isLinked && !link.HasExpired(signedOn) {
		link.ExpiresAt = signedOn.Add(SlackLinkLife)
		s.People.Slack[operator] = link
	}
}

// FindSlackLink returns the valid link of a Slack account.
func (s *State) FindSlackLink(user string, now time.Time) (link entry.SlackLinkBody, found bool) {
	for _, link := range s.People.Slack {
		if link.User == user && !link.HasExpired(now) {
			return link, true
		}
	}
	return link, false
}
