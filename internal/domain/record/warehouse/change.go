package warehouse

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/internal/lib/clickhouse"
	"andon/order"
)

// requireChange narrows the matches to the requests that got the question's change, as record.changeSearch does.
func (s *search) requireChange() {
	sel := s.matches
	sel.require("was_answered")
	isUnrepaired := "NOT hasAny(corrections, " + sel.bind("Array(String)", s.q.Change.Rollbacks) + ")"
	if s.q.Change.Version != "" {
		s.requireNewVersion(isUnrepaired)
	} else {
		s.requireNewPrompt(isUnrepaired)
	}
}

// requireNewVersion selects the requests that a model's new version has answered, or may have.
func (s *search) requireNewVersion(isUnrepaired string) {
	sel := s.matches
	change := s.q.Change
	version := sel.bindText(change.Version)
	isOfModel := "answering_model = " + sel.bindText(change.Model)
	isAfter := "ended >= " + sel.bindTime(change.At)
	isImplied := "named_version = '' AND " + isUnrepaired
	s.uncertain = "named_version = ''"
	if change.IsConfigured {
		isImplied = "sent_version = " + version
		s.uncertain = ""
	}
	sel.require("if(named_version = " + version + ", " + isOfModel + " OR " + isAfter + ", " + isOfModel + " AND " + isAfter + " AND " + isImplied + ")")
}

// requireNewPrompt selects the requests whose system prompt has the edit, or may have.
func (s *search) requireNewPrompt(isUnrepaired string) {
	sel := s.matches
	changedAt := map[string]time.Time{}
	for _, key := range s.q.Change.Keys {
		changedAt[key.Key] = key.Since
	}
	if len(changedAt) == 0 {
		sel.require("0")
		return
	}
	var known, edited clickhouse.Encoder
	for hash, hasEdit := range s.view.HasEdit {
		known.AddUint64(uint64(hash))
		if hasEdit {
			edited.AddUint64(uint64(hash))
		}
	}
	s.uncertain = "prompt NOT IN " + sel.bindTable("value UInt64", &known)
	sel.require("takes_prompt AND " + isUnrepaired)
	sender := sel.requireSenders(changedAt)
	sel.require("if(" + s.uncertain + ", ended >= " + sel.bindTimes(sender, changedAt) + ", prompt IN " + sel.bindTable("value UInt64", &edited) + ")")
}

// senderSQL is order.NameSender.
const senderSQL = "if(api_key = '' AND org != '', concat('" + order.OrgSenderPrefix + "', org), api_key)"

// requireSenders selects the requests of a change's senders, and returns the expression for the sender that it lists.
// A change that an early release stored has the sender "" for all callers without an API key.
func (s *selection) requireSenders(changedAt map[string]time.Time) (sender string) {
	listed := s.bindTexts(slices.Collect(maps.Keys(changedAt)))
	sender = "if(" + senderSQL + " IN " + listed + ", " + senderSQL + ", api_key)"
	s.require(sender + " IN " + listed)
	return sender
}

// countUncertain counts the matches that may not have got the change.
func (s *search) countUncertain(ctx context.Context) (count int64, err error) {
	if s.uncertain == "" {
		return 0, nil
	}
	sel := s.matches.clone()
	sel.require(s.uncertain)
	err = s.readResult(ctx, sel.build("count()", ""), func(row *clickhouse.Row) { count = row.Int64() })
	return count, err
}

// countChange counts the matches and their users, by organization and model. If not all fit, the recent ones stay.
func (s *search) countChange(ctx context.Context) (*order.Requests, error) {
	query := s.matches.build("org, answering_model, "+firstUserSQL+" AS first_user, count(), min("+beganSQL+"), max(ended) AS last_end",
		"GROUP BY org, answering_model, first_user ORDER BY last_end DESC")
	err := s.readResult(ctx, query, func(row *clickhouse.Row) {
		org := row.Text()
		model := row.Text()
		user := row.Uint64()
		requests := row.Int64()
		s.rows.AddChanged(org, model, user, requests, order.SeenPeriod{First: readTime(row), Last: readTime(row)})
	})
	return s.rows.Finish(), err
}
