package console

import "andon/correction"

// Question returns what the operator has to accept before the correction is applied, or "" if the button is enough.
// A stop never has a question, because its page already says what it does, and it must stay fast.
func (s *correctionSummary) Question() string {
	if s.Kind == correction.Stop || s.Shadow() || s.Refusal != "" {
		return ""
	}
	refusals := s.Preview.CountRefusals()
	failure := s.Preview.DetectorFailure
	switch {
	case refusals.IsWide():
		return "Apply it although it would have refused " + refusals.Describe()
	case failure != nil:
		return "Apply it although detector " + failure.Detector + " does not answer"
	}
	return ""
}

// HasConsent reports whether the operator has accepted the question about the previewed correction. The checkbox sends
// that correction's digest, so that an edit of the form takes the consent back.
func (d *newCorrectionPage) HasConsent() bool {
	return d.Summary != nil && d.Get("consent") == d.Summary.Digest
}

// lacksConsent reports whether the submitted page had a question that the operator has not accepted. It relies on that
// page, so that applying a correction never waits for another preview.
func (d *newCorrectionPage) lacksConsent() bool {
	return d.Has("needs_consent") && d.Get("consent") != d.Get("digest")
}
