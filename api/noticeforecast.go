package api

import "andon/internal/lib/words"

// NoticeForecast names the contacts outside your staff whom Andon would notify of a correction. A contact whose access
// stays as its last notice has described it gets no new one.
type NoticeForecast struct {
	AtOnce []string `json:"at_once,omitempty"` // Their notices need no approval.
	Drafts []string `json:"drafts,omitempty"`  // Their notices are drafts at first.

	DraftsAreTimed bool `json:"drafts_are_timed,omitzero"` // A playbook sends the drafts after a short wait, without an approval.
	Confidential   bool `json:"confidential,omitzero"`     // The incident's marking makes every notice wait for an approval.
}

// maxForecastContacts limits the contacts that a sentence of a forecast names.
const maxForecastContacts = 8

// Describe returns sentences about who would be notified. f may be nil.
func (f *NoticeForecast) Describe() (sentences []string) {
	if f == nil {
		return nil
	}
	if len(f.AtOnce) > 0 {
		contacts := words.And(words.FewItems(f.AtOnce, maxForecastContacts))
		sentences = append(sentences, "Andon will notify "+contacts+" at once and without an approval, if this changes their access.")
	}
	if len(f.Drafts) == 0 {
		return sentences
	}
	contacts := words.And(words.FewItems(f.Drafts, maxForecastContacts))
	if f.DraftsAreTimed {
		return append(sentences, "Andon will notify "+contacts+" after a short wait, unless you discard the draft.")
	}
	return append(sentences, "Any notice to "+contacts+" will wait for an approval.")
}
