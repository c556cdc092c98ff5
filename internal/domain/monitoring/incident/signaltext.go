package incident

import "slices"

// ErasableText stands for a signal's text in an entry. The text is stored beside the ledger, so that it can be erased.
type ErasableText struct {
	Commitment string `json:"commitment"`
	Digest     uint32 `json:"digest"` // of the text and the data, to recognize a repetition; too short to reveal them
}

// MoveText takes the text out of an event about a signal, and leaves the commitment that commit returns for it. Other
// events stay as they are.
func MoveText(e Event, commit func(text string) (commitment string)) {
	switch x := e.(type) {
	case *SignalReceived:
		if x.Text != "" {
			x.Erasable = ErasableText{Commitment: commit(x.Text), Digest: x.words()}
			x.Text = ""
		}
	case *SignalRepeated:
		if x.Text != "" {
			news := SignalSpec{Text: x.Text, Data: x.Data}
			x.Erasable = ErasableText{Commitment: commit(x.Text), Digest: news.words()}
			x.Text = ""
		}
	}
}

// noteErasable makes an entry's erasable text, if it has one, the signal's newest text.
func (s *Signal) noteErasable(text ErasableText, m Meta) {
	if text.Commitment == "" {
		return
	}
	s.Entry = m.Seq
	s.words = text.Digest
	s.Texts = append(slices.Clip(s.Texts), text.Commitment)
}

// FindSignalWithText returns the signal that has had an erasable text, or nil.
func (b *Book) FindSignalWithText(commitment string) *Signal {
	for i := range b.CountSignals() {
		if s := b.SignalAt(i); slices.Contains(s.Texts, commitment) {
			return s
		}
	}
	return nil
}
