package state

import "andon/internal/control/entry"

// AsksTo says what a request for approval would do; see entry.AskedBody.AsksTo.
func (s *State) AsksTo(b *entry.AskedBody) string {
	return b.AsksTo(func(id string) string {
		if r := s.Correction(id); r != nil {
			return id + " (" + CorrectionWords(&r.Correction) + ")"
		}
		return id
	}, s.NameOf)
}
