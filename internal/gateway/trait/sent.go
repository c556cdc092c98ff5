package trait

import (
	"bytes"
	"runtime"
	"slices"
	"time"

	"andon/internal/domain/monitoring/likeness"
	"andon/order"
)

// SentPrompts knows which requests had a prompt, so that their records can be found.
type SentPrompts struct {
	tagsByEnd map[int64][]uint16 // by the Unix millisecond in which the requests ended

	missingUntil int64 // Requests that ended up to this Unix millisecond may lack a fingerprint.
	whyMissing   string
}

// FindSent returns the requests whose prompt a filter with this fingerprint would match.
func (s *Store) FindSent(wanted *order.MatchedPrompt) *SentPrompts {
	sent := &SentPrompts{tagsByEnd: map[int64][]uint16{}}
	if s == nil || s.cfg.KeepPrompts == 0 {
		sent.noteMissing(forever, "keeps no fingerprints of prompts")
		return sent
	}
	s.drainQueue()
	_, oldest := s.computeCutoffs()
	segments, evictedUntil := s.prompts.snapshotSegments()
	sent.noteMissing(max(oldest, evictedUntil), "has deleted the fingerprints of some recent prompts")
	sent.noteMissing(s.skippedAt.Load(), "has skipped some recent prompts, due to load or their size")
	distinct := likeness.Split(wanted.Distinct)
	for _, seg := range segments {
		if seg.key != wanted.Key {
			sent.noteMissing(seg.last, "has fingerprinted recent prompts with another key, which changes weekly")
			continue
		}
		for p := range decodePrompts(seg.data) {
			if bytes.Equal(p.marks, wanted.Whole) || p.scoreSimilarity(distinct) >= likeness.MinAgreeing {
				sent.tagsByEnd[p.at] = append(sent.tagsByEnd[p.at], p.request)
			}
		}
		runtime.Gosched() // This lets requests run.
	}
	return sent
}

func (sent *SentPrompts) noteMissing(until int64, why string) {
	if until > sent.missingUntil {
		sent.missingUntil = until
		sent.whyMissing = why
	}
}

// Has reports whether a request had the prompt. It calls findID only if that is likely.
func (sent *SentPrompts) Has(end time.Time, findID func() string) bool {
	// The request history rounds times down, so the prompt can be in the next millisecond.
	same := sent.tagsByEnd[end.UnixMilli()]
	next := sent.tagsByEnd[end.UnixMilli()+1]
	if len(same)+len(next) == 0 {
		return false
	}
	tag := tagRequest(findID())
	return slices.Contains(same, tag) || slices.Contains(next, tag)
}

// ExplainMissing says why a request that ended at a time may lack a fingerprint, or returns "".
func (sent *SentPrompts) ExplainMissing(end time.Time) string {
	if end.UnixMilli() > sent.missingUntil {
		return ""
	}
	return sent.whyMissing
}
