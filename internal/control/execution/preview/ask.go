package preview

import (
	"context"
	"encoding/json/v2"
	"math"

	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/execution/ready"
	"andon/order"
)

// count asks ClickHouse and every live gateway what a correction would do, and adds up the counts.
func (c *Service) count(ctx context.Context, cor *correction.Correction) (Merged, error) {
	ctx, cancel := context.WithTimeout(ctx, Time) // for both together
	defer cancel()
	return c.countWith(ctx, cor, c.askAlone, c.readStored(ctx, *cor))
}

// countPart counts a variant of the correction that whole is about, in the same stores. scale converts its counts to
// the period of whole, which differs if ClickHouse could not read as many records for both.
func (c *Service) countPart(ctx context.Context, whole *Merged, cor *correction.Correction) (m Merged, scale func(int64) int64, err error) {
	var stored storedPart
	if whole.stored.split != nil {
		stored = c.readStored(ctx, *cor)
	}
	m, err = c.countWith(ctx, cor, c.askAlone, stored)
	factor := 1.0
	if whole.stored.isShortened || stored.isShortened || stored.gap != nil {
		factor = Part(whole.Recorded, m.Recorded)
	}
	return m, func(n int64) int64 { return int64(math.Round(float64(n) * factor)) }, err
}

// asker asks the gateways about an encoded correction. split is nil unless ClickHouse has answered.
type asker func(ctx context.Context, question []byte, split *registry.Split) (registry.Answers[order.Preview], error)

// countWith asks the gateways about the records that ClickHouse has not answered for, and adds up both.
func (c *Service) countWith(ctx context.Context, cor *correction.Correction, ask asker, stored storedPart) (m Merged, err error) {
	m.stored = stored
	question, err := c.encodeQuestion(cor)
	if err != nil {
		return m, err
	}
	answers, err := ask(ctx, question, stored.split)
	m.addAnswers(answers)
	m.addStored()
	return m, err
}

// askAlone is the asker for the whole preview of one correction.
func (c *Service) askAlone(ctx context.Context, question []byte, split *registry.Split) (registry.Answers[order.Preview], error) {
	if split != nil { // Only the question about several corrections can carry cutoffs.
		together, err := c.askTogether(ctx, [][]byte{question}, order.PreviewsAsk{}, split)
		return pickPreviews(together, 0), err
	}
	ask := registry.Question{Subject: order.SubjectLive, Body: question, Within: Time, Period: c.registry.FindKeptPeriod()}
	return registry.Ask(ctx, c.registry, ask, func(_ string, p *order.Preview) registry.Extent { return registry.Extent{Since: p.Since} })
}

// addAnswers adds the gateways' answers, and their gaps.
func (m *Merged) addAnswers(answers registry.Answers[order.Preview]) {
	m.live += len(answers.Asked)
	m.gaps = registry.MergeGaps(append(m.gaps, answers.Gaps...))
	for _, p := range answers.All {
		m.Add(p)
	}
}

// encodeQuestion returns a correction as gateways would get it.
func (c *Service) encodeQuestion(cor *correction.Correction) ([]byte, error) {
	whole := c.withLinks(cor)
	ready.Complete(&whole.Params) // A playbook's filter lacks its defaults until it is applied.
	return json.Marshal(new(whole.Ordered()))
}
