package term

import (
	"strings"

	"andon/api"
	"andon/internal/domain/execution/probe/verdict"
)

// ProbeResult returns a result of probes in words. One that failed is in capitals.
func ProbeResult(state string) string {
	if verdict.Failed(state) {
		return strings.ToUpper(verdict.Words(state))
	}
	return state
}

// DescribeVerdict returns a verdict for people. It always begins with the API's word, because scripts may look for that.
func DescribeVerdict(v api.Verdict, hasNoMatchYet bool) string {
	if hasNoMatchYet {
		return string(v) + " (" + api.NoMatchYetText + ")"
	}
	return string(v)
}

// DescribeDoubt returns the text of a doubt, followed by its command if it has one.
func DescribeDoubt(d api.Doubt) Text {
	text := TextOf(Prose(Tidy(d.Text)))
	if d.Action.Command() == "" {
		return text
	}
	return Textf("%s Run: %s", text, d.Action)
}

// DescribeWarning returns the text of a warning, and its command if it has one.
func DescribeWarning(w api.Warning) Text {
	if w.Action.Command() == "" {
		return TextOf(Prose(w.Detail))
	}
	return Textf("%s Run: %s", Prose(w.Detail), w.Action)
}
