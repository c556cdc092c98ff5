package search

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"unicode/utf8"

	"andon/internal/gateway/estimate"
	"andon/internal/gateway/transcript"
	"andon/internal/lib/detect"
	"andon/internal/lib/guard"
	"andon/order"
)

const (
	matchingScore     = 0.5
	maxFailuresInARow = 20   // Then the detector is taken to be down.
	instructionBytes  = 1000 // about what a detector gets besides the question and the steps
)

// inquiry asks a detector one question about many sessions.
type inquiry struct {
	*job
	detector       *detect.Classifier
	failuresInARow atomic.Int32
}

// askAboutSessions has the detector judge each session.
func (j *job) askAboutSessions(ctx context.Context) {
	q := &inquiry{job: j, detector: j.findDetector(j.ask.Detector)}
	if q.detector == nil || !q.detector.CanReview() {
		j.addGaps(fmt.Sprintf("the gateway has no chat detector named %q without a format, so check gateway.detectors in its configuration", j.ask.Detector))
		j.listSessions()
		return
	}
	var workers guard.Group
	defer workers.Wait()
	j.visitSessions(ctx, func(session transcript.Session) {
		if !acquire(ctx, j.detectorSlots) {
			return
		}
		workers.Go(func() {
			defer func() { <-j.detectorSlots }()
			q.askAbout(ctx, session)
		})
	})
}

// askAbout reports a session's result, unless the search ends first.
func (q *inquiry) askAbout(ctx context.Context, session transcript.Session) {
	var result finding
	var steps []viewedStep
	q.atLowPriority(ctx, func() {
		t := q.store.Read(session)
		result.gaps = slices.Clone(t.Gaps)
		steps = viewSteps(t, q.detector.MaxInput())
	})
	if ctx.Err() != nil {
		return
	}
	for part := range splitIntoParts(steps, q.detector.MaxInput()) {
		if q.ask.IsPreview {
			result.tokens += estimateTokens(part, q.ask.Question)
			continue
		}
		verdict, err := q.review(ctx, part)
		if err != nil && ctx.Err() != nil {
			return
		}
		if err != nil {
			result.gaps = append(result.gaps, q.describeFailure(err))
			continue
		}
		if verdict.Score >= matchingScore {
			result.match = newMatch(session, part[len(part)-1].request, verdict.Reason)
			break
		}
	}
	q.report(session, result)
}

// review asks the detector about one part, and ends the search if the detector keeps failing.
func (q *inquiry) review(ctx context.Context, part []viewedStep) (detect.Review, error) {
	steps := make([]detect.Step, len(part))
	for i := range part {
		steps[i] = part[i].Step
	}
	verdict, err := q.detector.Review(ctx, steps, q.ask.Question)
	if err == nil {
		q.failuresInARow.Store(0)
	} else if ctx.Err() == nil && q.failuresInARow.Add(1) == maxFailuresInARow {
		q.addGaps(fmt.Sprintf("the search stopped after %d failures in a row: %s", maxFailuresInARow, q.describeFailure(err)))
		q.stop()
	}
	return verdict, err
}

func (q *inquiry) describeFailure(err error) string {
	text := "detector " + q.ask.Detector + " failed"
	if failure, ok := errors.AsType[*detect.ScoreError](err); ok {
		text += " (" + failure.Detail + ")"
	}
	return text
}

func estimateTokens(part []viewedStep, question string) int64 {
	size := instructionBytes + len(question)
	for i := range part {
		size += part[i].size
	}
	return int64(size) / estimate.BytesPerToken
}

// viewedStep is a step, or a piece of a long one, as the detector gets it.
type viewedStep struct {
	detect.Step
	size    int
	request *transcript.Request
}

// viewSteps returns every step of a session with its whole text. Unlike a session filter's view, it has the model's own
// words, because a question can be about them. A long step is divided into pieces of at most half of a detector's
// input, so that a part always has room for a step and its predecessor.
func viewSteps(t *transcript.Transcript, maxInput int) []viewedStep {
	var viewed []viewedStep
	isViewed := map[order.Hash]bool{}
	t.VisitSteps(func(request *transcript.Request, s *order.TranscriptStep, isNew bool) {
		if !isNew && isViewed[s.Digest] { // A tool call can be resent with other arguments.
			return
		}
		isViewed[s.Digest] = true
		whole := detect.Step{Kind: s.Kind, Tool: s.Tool, Text: s.Text, New: true}
		viewed = appendPieces(viewed, viewedStep{Step: whole, request: request}, (maxInput-detect.StepsOverhead)/2)
	})
	return viewed
}

// appendPieces appends a step, divided into overlapping pieces if it is larger than maxSize.
func appendPieces(viewed []viewedStep, s viewedStep, maxSize int) []viewedStep {
	const minPiece = 64 // If a step is still too large, then its tool's name is, and the review fails.
	s.size = s.Size()
	if s.size <= maxSize || len(s.Text) <= minPiece {
		return append(viewed, s)
	}
	middle := len(s.Text) / 2
	overlap := min(len(s.Text)/16, 1<<10)
	first, second := s, s
	first.Text = s.Text[:findRuneStart(s.Text, middle+overlap)]
	second.Text = s.Text[findRuneStart(s.Text, middle-overlap):]
	return appendPieces(appendPieces(viewed, first, maxSize), second, maxSize)
}

func findRuneStart(text string, at int) int {
	for moved := 1; moved < utf8.UTFMax && !utf8.RuneStart(text[at]); moved++ {
		at--
	}
	return at
}

// splitIntoParts yields runs of steps that fit into a detector's input. Each begins with the end of the one before:
// its last step, and more of them up to a quarter of the input.
func splitIntoParts(steps []viewedStep, maxInput int) iter.Seq[[]viewedStep] {
	room := maxInput - detect.StepsOverhead
	return func(yield func([]viewedStep) bool) {
		start, size := 0, 0
		for next := range steps {
			if size+steps[next].size > room && next > start {
				if !yield(steps[start:next]) {
					return
				}
				start, size = next-1, steps[next-1].size
				for start > 0 && size+steps[start-1].size <= room/4 {
					start--
					size += steps[start].size
				}
			}
			size += steps[next].size
		}
		if len(steps) > 0 {
			yield(steps[start:])
		}
	}
}
