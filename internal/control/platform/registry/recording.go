package registry

import (
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/order"
)

// maxStoreID bounds what a gateway can put into the ledger, in bytes.
const maxStoreID = 64

// RecordsTranscripts reports whether the gateway records transcripts. Until its first heartbeat, the ledger says so.
func (p *Point) RecordsTranscripts(s *state.State) bool {
	if p.Seen.IsZero() {
		return s.Recording[p.Gateway]
	}
	return p.Knows != nil && p.Knows.Transcripts == order.TranscriptsOn
}

// ListRecording returns the sorted names of the gateways that record transcripts. The caller holds no lock.
func (c *Service) ListRecording() []string {
	return core.Read(c.Core, func(s *state.State) (names []string) {
		for name, p := range c.Points {
			if p.RecordsTranscripts(s) {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		return names
	})
}

// draftRecordingChange drafts an entry if the gateway has started or stopped recording transcripts, or has another store.
func (p *Point) draftRecordingChange(s *state.State, now time.Time) []core.Draft {
	change := entry.RecordingBody{Name: p.Gateway, Transcripts: p.RecordsTranscripts(s)}
	history := s.RecordingHistories[p.Gateway]
	if change.Transcripts && p.Knows != nil {
		change.Store = words.Clip(p.Knows.TranscriptStore, maxStoreID)
	}
	hasOtherStore := change.Store != "" && change.Store != history.Store
	if change.Transcripts == s.Recording[p.Gateway] && !hasOtherStore {
		return nil
	}
	change.Continues = change.Transcripts && s.Recording[p.Gateway]
	mayAlternate := (!change.Transcripts || change.Continues) && p.IsDuplicate(now) // Another process with the same name may still record.
	if mayAlternate {
		return nil
	}
	change.Usual = change.Transcripts && p.joinsPeers(s, func(peer string) bool { return s.Recording[peer] })
	change.Lost = hasOtherStore && history.Store != ""
	return []core.Draft{{Kind: entry.TypeRecordingChanged, Body: change}}
}

// readRecordStore returns the ID of the gateway's request records. It keeps the known ID if a heartbeat has none, and
// while two processes use the gateway's name, whose IDs would alternate.
func (p *Point) readRecordStore(b *order.Beat, now time.Time) string {
	if b.Knows == nil || b.Knows.RecordStore == "" || p.IsDuplicate(now) {
		return p.RecordStore
	}
	return words.Clip(b.Knows.RecordStore, maxStoreID)
}
