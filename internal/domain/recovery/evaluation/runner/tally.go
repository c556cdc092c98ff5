package runner

import (
	"errors"

	"andon/api"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
)

// keptNames limits api.EvaluationCount.ServedAs.
const keptNames = 8

// errCutOff is the error for a response that the judge has seen only a part of.
var errCutOff = errors.New("its responses end at the output token limit, so the judge cannot see them whole; raise max_tokens in the eval file, and create the eval again")

// obstacle is an error on which an eval's next step depends.
type obstacle struct {
	kind string // a value of api.EvaluationCount.Obstacle
	text string
}

func (o obstacle) Error() string { return o.text }

// errNoFix is the error for a run in which the fix is the old version.
var errNoFix = obstacle{evaluation.NoFix, "there is no fix to test, because callers still get the version that caused the incident"}

// errNoContent is the error for a response in which the judge could find nothing.
var errNoContent = obstacle{evaluation.NoContent, "the responses contain no text or tool calls; a reasoning model may need a larger max_tokens in the eval file"}

// explainOtherVersion says what to do about responses that name another version than the fix.
func explainOtherVersion(version string) string {
	return "the provider responded with version " + version + "; set upstream_model in the gateways' configuration to the provider's name for the fix, and run the eval again"
}

// addOutcome adds a run to the count of its version.
func addOutcome(n *api.EvaluationCount, o outcome) {
	if o.err == nil {
		n.Runs++
	}
	n.CutOff += o.cutOff
	n.OtherVersion += o.otherVersion
	for _, name := range o.servedAs {
		if len(n.ServedAs) < keptNames {
			n.ServedAs = slicesx.AppendUnique(n.ServedAs, name)
		}
	}
	if !o.failed {
		return
	}
	if n.Failed == 0 || o.failedAs == "" { // One bad response of the requested version makes the failure its own.
		n.FailedAs = o.failedAs
	}
	n.Failed++
	if len(n.Requests) < keptRequests {
		n.Requests = append(n.Requests, o.request)
	}
}
