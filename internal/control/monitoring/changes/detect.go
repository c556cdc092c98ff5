package changes

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/promptwatch"
	"andon/order"
)

const (
	fetchEvery    = 2 * time.Second
	reconnectTime = 15 * time.Second // how long a new control plane waits for the samples of its known gateways
	maxPages      = 10               // of one gateway in one round
	fullPageBytes = 256 << 10        // After an answer of this size, the gateway may have more.
	maxBatchBytes = 64 << 20         // After so many, the detector gets the samples although there may be more.

	// maxSampleAge keeps a restart from finding a change again that change.Book would no longer recognize.
	maxSampleAge = 24 * time.Hour
)

// promptFeed passes the gateways' samples of system prompts to the detector. It is only in memory, because gateways
// keep their recent samples, and a restarted control plane reads those again.
type promptFeed struct {
	service    *Service
	detector   *promptwatch.Detector
	started    time.Time
	cursors    map[string]uint64 // by gateway
	batch      []order.PromptSample
	batchBytes int
	unwritten  []change.Record
}

// detectPromptChanges records the changes of prompts and tools in the samples of all gateways, until ctx ends.
func (c *Service) detectPromptChanges(ctx context.Context) {
	feed := promptFeed{service: c, detector: promptwatch.New(), started: time.Now(), cursors: map[string]uint64{}}
	core.Every(ctx, fetchEvery, func(ctx context.Context) {
		err := feed.runRound(ctx)
		if err != nil && ctx.Err() == nil && c.Complaints.First("samples of prompts") {
			c.Log.Warn("cannot record changed system prompts, and will try again", "error", err)
		}
	})
}

// runRound reads the new samples, and writes the changes that they complete.
func (f *promptFeed) runRound(ctx context.Context) error {
	gaps, err := f.fetchSamples(ctx)
	if err != nil {
		return err
	}
	isAwaited := func(gap api.MissingRecord) bool { return gap.Kind.IsTemporary() }
	if time.Since(f.started) < reconnectTime && f.batchBytes < maxBatchBytes && slices.ContainsFunc(gaps, isAwaited) {
		return nil // The detector needs the past of all gateways at once, to put it in order.
	}
	for _, found := range f.detector.Add(f.batch, f.service.Cfg.Now()) {
		record := change.DescribePrompt(found)
		record.Prompt.IsCompared = true
		if len(f.unwritten) < change.MaxPerDay {
			f.unwritten = append(f.unwritten, record)
		}
	}
	f.batch = nil
	f.batchBytes = 0
	return f.writeChanges(ctx)
}

// fetchSamples adds the gateways' new samples to the batch, and returns the gateways that gave none.
func (f *promptFeed) fetchSamples(ctx context.Context) (gaps []api.MissingRecord, err error) {
	hasMore := true
	for page := 0; hasMore && page < maxPages && f.batchBytes < maxBatchBytes; page++ {
		hasMore = false
		next := map[string]uint64{}
		ask := &order.PromptsAsk{Samples: &order.SamplesAsk{After: f.cursors}}
		gaps, err = f.service.fleet.AskAboutPrompts(ctx, ask, func(gateway string, answer *order.Prompts) {
			next[gateway] = answer.Next
			if f.addPage(answer.Samples) >= fullPageBytes {
				hasMore = true
			}
		})
		if err != nil {
			return nil, err
		}
		for _, gap := range gaps {
			if cursor, isKnown := f.cursors[gap.Gateway]; isKnown {
				next[gap.Gateway] = cursor
			}
		}
		f.cursors = next
	}
	return gaps, nil
}

// addPage adds one answer's samples to the batch, and returns their size.
func (f *promptFeed) addPage(samples []order.PromptSample) (size int) {
	oldest := f.service.Cfg.Now().Add(-maxSampleAge)
	for _, sample := range samples {
		size += sample.EstimateSize()
		if sample.At.After(oldest) {
			f.batch = append(f.batch, sample)
		}
	}
	f.batchBytes += size
	return size
}

// writeChanges records the changes that the ledger lacks. After a failure they stay, because the detector reports each once.
func (f *promptFeed) writeChanges(ctx context.Context) error {
	for len(f.unwritten) > 0 { // One at a time, because a backlog can have the same edit before and after its reversal.
		_, err := f.service.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
			return draftNew(s, f.unwritten[:1], now), nil
		})
		if err != nil {
			return err
		}
		f.unwritten = f.unwritten[1:]
	}
	return nil
}
