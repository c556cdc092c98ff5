package state

import (
	"iter"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
)

// ListedEvidence has enough of a snapshot to skip it without loading it.
type ListedEvidence struct {
	ID string
	At time.Time // of its first entry
}

// fileChange says that a snapshot has got a file, which may replace an earlier one. Both are digests.
type fileChange struct{ added, replaced string }

// Count returns how many snapshots were ever requested.
func (s *evidenceState) Count() int { return paged.Len(&s.list) }

// ListAll yields all snapshots in the order of their IDs, without loading them.
func (s *evidenceState) ListAll() iter.Seq[ListedEvidence] { return paged.All(&s.list) }

// From loads the snapshots from a position on. Stop as early as you can.
func (s *evidenceState) From(position int) iter.Seq[*Evidence] {
	return func(yield func(*Evidence) bool) {
		for i := position; i < s.Count(); i++ {
			if !yield(s.Find(paged.At(&s.list, i).ID)) {
				return
			}
		}
	}
}

// WithTranscripts loads the snapshots that have or had transcripts.
func (s *evidenceState) WithTranscripts() iter.Seq[*Evidence] {
	return paged.Values(&s.byID, &s.withTranscripts)
}

// FindOfStep returns the snapshot that a step of a playbook run takes, or nil.
func (s *evidenceState) FindOfStep(run, step string) *Evidence {
	return s.Find(paged.Value(&s.byStep, run+" "+step))
}

// FindBeforeEnd returns the latest snapshot that was due before a correction expires, or nil.
func (s *evidenceState) FindBeforeEnd(correctionID string) *Evidence {
	return s.Find(paged.Value(&s.beforeEnd, correctionID))
}

// FindByDigest returns the snapshots whose document has a digest, even if the document was erased.
func (s *evidenceState) FindByDigest(digest string) []*Evidence {
	all := slicesx.Map(paged.Value(&s.byDigest, digest), s.Find)
	return slicesx.Filter(all, func(x *Evidence) bool { return x.SHA256 == digest })
}

// CountFileUses counts in uses how many snapshots name each document or transcript, by its digest. So that the caller
// can release its lock, each call reads only a part. Begin with 0, and pass next until the result is complete.
func (s *evidenceState) CountFileUses(uses map[string]int, from int) (next int, isComplete bool) {
	const changesPerCall = 256
	next = min(from+changesPerCall, paged.Len(&s.files))
	for i := from; i < next; i++ {
		change := paged.At(&s.files, i)
		uses[change.added]++
		if change.replaced != "" {
			uses[change.replaced]--
		}
	}
	return next, next == paged.Len(&s.files)
}

func (s *evidenceState) indexSealed(x *Evidence) {
	s.indexDocument(x, "")
	for _, file := range x.Transcripts {
		paged.Append(&s.files, fileChange{added: file.SHA256})
	}
	if len(x.Transcripts) > 0 {
		paged.Append(&s.withTranscripts, x.ID)
	}
}

// indexDocument notes the current document of a snapshot. replaced is the digest of the previous one, if any.
func (s *evidenceState) indexDocument(x *Evidence, replaced string) {
	paged.AppendTo(&s.byDigest, x.SHA256, x.ID)
	paged.Append(&s.files, fileChange{x.SHA256, replaced})
}
