package evaluation

import "strings"

// countsAsSpent is in the summary of a result whose counts were lost. Stored results have it, so it must not change.
const countsAsSpent = "the eval's remaining request and cost budget counts as spent"

// QualifyUsage returns "at most " if a result's requests and cost are its budget instead of counts, and otherwise "".
func QualifyUsage(summary string) string {
	if strings.Contains(summary, countsAsSpent) {
		return "at most "
	}
	return ""
}

// findLegacyCandidate returns the version that a run without Started.Candidate has tested. Release 0.6 and earlier
// dropped the chosen fix whenever the configured version changed.
func (c *Case) findLegacyCandidate(served string) string {
	if c.chosenFix != "" && served == c.chosenWhile {
		return c.chosenFix
	}
	return served
}
