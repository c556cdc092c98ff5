package warehouse

import (
	"context"
	"fmt"
	"strings"
	"time"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
	"andon/order"
)

// compareSides counts the requests before and after a change, as the embedded store does.
func (s *search) compareSides(ctx context.Context) (*order.Requests, error) {
	counter := record.NewCohortCounter(s.q.Compare)
	sel := s.matches.clone()
	sel.require(fmt.Sprintf("is_traffic AND outcome IN (%d, %d)", record.Served, record.Failed))
	sender, isAfter, prompt := selectSides(sel, s.q.Compare)
	columns := []string{
		"CAST(" + sender + " AS String) AS sender",
		"corrections",
		fmt.Sprintf("toUInt8(if(%[1]s = 0, 0, 1 + bitShiftRight(%[1]s, 8) %% %[2]d)) AS user_group", firstUserSQL, order.UserGroups),
		"(" + isAfter + ") AS is_after",
		"toUInt64(" + prompt + ") AS constant_prompt",
		fmt.Sprintf("(outcome = %d OR status >= 400) AS is_error", record.Failed),
		"declined",
		"count() AS total",
	}
	query := sel.build(strings.Join(columns, ", "),
		"GROUP BY sender, corrections, user_group, is_after, constant_prompt, is_error, declined ORDER BY total DESC")
	err := s.readResult(ctx, query, func(row *clickhouse.Row) {
		var r record.Compared
		r.Key = row.Text()
		r.Corrections = strings.Join(row.Texts(), ",")
		r.UserGroup = int(row.Uint8())
		r.IsAfter = row.Bool()
		r.Prompt = order.PromptHash(row.Uint64())
		r.IsError = row.Bool()
		r.Verdict = mark.Verdict(row.Uint8())
		counter.Add(r, row.Int64())
	})
	out := s.rows.Finish()
	out.Comparison = &counter.Comparison
	return out, err
}

// selectSides narrows a selection to the senders of a comparison. It returns an expression for the sender, the condition
// for requests after the change, and an expression for the prompt that is 0 for all but the senders' constant prompts.
func selectSides(sel *selection, ask *order.CompareAsk) (sender, isAfter, prompt string) {
	if ask.Version != "" {
		isAfter = "named_version = " + sel.bindText(ask.Version) + " OR "
	}
	if len(ask.Keys) == 0 {
		return senderSQL, isAfter + "ended >= " + sel.bindTime(ask.At), "0"
	}
	changedAt := map[string]time.Time{}
	var constant clickhouse.Encoder
	for _, key := range ask.Keys {
		changedAt[key.Key] = key.Since
		earlier, changed, _ := key.FindConstantPrompts()
		constant.AddUint64(uint64(earlier))
		constant.AddUint64(uint64(changed))
	}
	sel.require("takes_prompt")
	sender = sel.requireSenders(changedAt)
	prompt = "if(prompt IN " + sel.bindTable("value UInt64", &constant) + ", prompt, 0)"
	return sender, isAfter + "ended >= " + sel.bindTimes(sender, changedAt), prompt
}
