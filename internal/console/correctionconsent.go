package console

import (
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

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

// Mistakes returns the codes of the correction's mistakes, as the value of the checkbox that accepts them.
func (s *correctionSummary) Mistakes() string {
	return strings.Join(api.ListMistakes(s.Preview.Warnings), " ")
}

// ConsentLabel says what that checkbox agrees to.
func (s *correctionSummary) ConsentLabel() string {
	return words.Capital(api.DescribeConsent(slicesx.Filter(s.Preview.Warnings, api.Warning.IsMistake)))
}

// HasAccepted reports whether the form accepts all of the mistakes.
func (s *correctionSummary) HasAccepted() bool { return strings.Join(s.Accept, " ") == s.Mistakes() }
