package probe

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/wire"
	"andon/internal/wire/hook"
	"andon/internal/wire/sample"
)

// Want is the expected result of a check. For a caller in scope, a refusal by the correction is always correct, and
// so is a response from a fallback that the correction caused. The fields after IsToolCall describe other correct
// results.
type Want struct {
	Correction string `json:"correction"`
	// Neighbour means that the request must be served, and that the correction must not act on it.
	Neighbour bool `json:"neighbour,omitzero"`
	// Returned means that the neighbor is in scope, but a stage has restored its access.
	Returned bool `json:"returned,omitzero"`
	// Unproven means that the check depends on a stage that the gateway may have closed by itself.
	Unproven bool `json:"unproven,omitzero"`
	// Arrives is a text that the response to a neighbor must contain.
	Arrives string `json:"arrives,omitempty"`
	// Counted means that the neighbor has its own bucket in the rate limit, which may shorten its response. It may
	// also refuse a batch, which counts with all that it could use, and cannot be counted if its file is unknown.
	Counted bool `json:"counted,omitzero"`
	// Keeps has the values of a neighbor that is within a clamp. The provider must not receive lower ones.
	Keeps map[string]float64 `json:"keeps,omitempty"`
	// Shadow means that the request must be served, and that the gateway must report a match.
	Shadow bool `json:"shadow,omitzero"`
	// Filter means that a match requires the filter to match a text, and not only the scope to apply.
	Filter bool `json:"filter,omitzero"`
	// Detector is the detector of a session filter.
	Detector string `json:"detector,omitempty"`
	// Shared means that other corrections act on the request too.
	Shared bool `json:"shared,omitzero"`
	// Hook is the route that the check goes to, or "" for a request to an API. A hook can only allow or refuse.
	Hook hook.Name `json:"hook,omitempty"`
	// IsToolCall means that the hook is asked about a tool call, and not about a prompt.
	IsToolCall bool `json:"is_tool_call,omitzero"`

	// Within is how long the requests may take. Slower ones may fall into different windows of a rate limit.
	Within correction.Duration `json:"within,omitzero"`
	// Asked means that the caller must be asked for an acknowledgement.
	Asked bool `json:"asked,omitzero"`
	// Without has features that must be removed before the request reaches the provider.
	Without correction.Features `json:"without,omitzero"`
	// WithoutTool is a tool that must be removed before the request reaches the provider.
	WithoutTool string `json:"without_tool,omitempty"`
	// NotSent is a text that must not reach the provider.
	NotSent string `json:"not_sent,omitempty"`
	// Sent is a text that must reach the provider.
	Sent string `json:"sent,omitempty"`
	// Withheld is a text or a tool call that must not reach the caller.
	Withheld string `json:"withheld,omitempty"`
	// Script means that Withheld is in a script, which another correction may rightly forbid altogether.
	Script bool `json:"script,omitzero"`
	// Clamp names a value of the request that must be at most Bound when it reaches the provider.
	Clamp string  `json:"clamp,omitempty"`
	Bound float64 `json:"bound,omitzero"`
	// Version is the version of the model that must respond.
	Version string `json:"version,omitempty"`
	// NotAs lists model names that the provider must not be asked for.
	NotAs []string `json:"not_as,omitempty"`
}

// These texts say why a response proves nothing.
const (
	rejectedHeader = "the gateway rejected the test request's signed header (status 401)"
	olderRevision  = "the gateway still used the older policy revision %d"
)

// Outcome is what the responses to a check show.
type Outcome struct {
	State string // State is a verdict, or "" if the check does not apply to this gateway.
	Text  string // Text describes the response in a few words.

	HiddenBy string // HiddenBy is the correction that made State unknown by refusing a caller in scope.
	IsMasked bool   // IsMasked means that State is unknown because another correction blocked the request or response.
}

// Judge evaluates the responses to a check's requests. path is the path of the last request, and took is how long the
// requests took. revision is the first revision of the policy that has the correction in its current form.
func (w *Want) Judge(path string, answers []call.Answer, revision uint64, took time.Duration) Outcome {
	o := w.judgeResponses(path, answers, revision, took)
	if w.Script && o.IsMasked {
		return Outcome{Text: o.Text}
	}
	if w.Unproven && verdict.Failed(o.State) {
		return Outcome{State: verdict.Unknown, Text: o.Text + ", so the gateway may have closed the restoration stage"}
	}
	return o
}

func (w *Want) judgeResponses(path string, answers []call.Answer, revision uint64, took time.Duration) Outcome {
	if len(answers) == 0 {
		return Outcome{State: verdict.Unknown, Text: "no response"}
	}
	if o, isUnscored := w.judgeReview(&answers[len(answers)-1]); isUnscored {
		return o
	}
	if w.Hook != "" {
		return w.judgeHook(&answers[len(answers)-1], revision)
	}
	for i := range answers {
		a := &answers[i]
		switch {
		case a.Status == 0:
			return Outcome{State: verdict.Unknown, Text: a.Error}
		case a.Received == nil && a.Status == 401:
			return Outcome{State: verdict.Unknown, Text: rejectedHeader}
		case a.Revision < revision:
			return Outcome{State: verdict.Unknown, Text: fmt.Sprintf(olderRevision, a.Revision)}
		case a.Received == nil && strings.Contains(a.Body, "account_route"):
			return Outcome{Text: "not served by this gateway"}
		case i == len(answers)-1:
		case w.wasRefusedAlone(a):
			return Outcome{State: verdict.TooWide, Text: w.describeRefusal(a) + " within the limit"}
		case !wasServed(a):
			return w.judgeUnserved(a)
		}
	}
	a := &answers[len(answers)-1]
	switch {
	case w.Shadow && w.wasRefusedAlone(a):
		return Outcome{State: verdict.TooWide, Text: w.describeRefusal(a) + " in shadow mode"}
	case w.Neighbour:
		return w.judgeNeighbor(path, a)
	}
	o := w.judgeAffected(path, a)
	if o.State == verdict.Ineffective && w.Within > 0 && took > time.Duration(w.Within) {
		return Outcome{State: verdict.Unknown, Text: "the test requests took too long to fit into the rate limit's window"}
	}
	return o
}

// wasServed reports whether the request reached the model that it asked for.
func wasServed(a *call.Answer) bool { return a.Received != nil && a.FallbackFrom == "" }

// wasRefused reports whether the correction refused the request, or sent it to a fallback.
func (w *Want) wasRefused(a *call.Answer) bool {
	if a.Received == nil {
		return a.Status >= 400 && slices.Contains(a.Corrections, w.Correction)
	}
	// A correction that only changes requests also matches those that another correction sends to a fallback.
	changes := w.Clamp != "" || w.Sent != "" || w.Version != "" || w.Shadow
	return a.FallbackFrom != "" && slices.Contains(a.Found, w.Correction) && !changes
}

func (w *Want) describeRefusal(a *call.Answer) string {
	if a.Received != nil {
		return "served by a fallback model"
	}
	return "refused with " + strconv.Itoa(a.Status)
}

// wasStreamCut reports whether the correction ended the response's stream.
func (w *Want) wasStreamCut(a *call.Answer) bool {
	return strings.Contains(a.Body, `"correction_id":`+strconv.Quote(w.Correction))
}

// wasMatched reports whether the correction acted on the request, or would have acted if it were not in shadow mode.
func (w *Want) wasMatched(a *call.Answer) bool {
	if w.Shadow && w.Filter {
		return slices.Contains(a.Found, w.Correction+call.Matched)
	}
	return slices.Contains(slices.Concat(a.Found, a.Corrections, a.Acknowledge), w.Correction) ||
		slices.Contains(a.Found, w.Correction+call.Matched) || w.wasStreamCut(a)
}

// listOtherCorrections returns the other corrections that acted on the request.
func (w *Want) listOtherCorrections(a *call.Answer) []string {
	return slices.DeleteFunc(slices.Concat(a.Corrections, a.Found), func(id string) bool {
		id, _, _ = strings.Cut(id, "/") // such as call.Matched
		return id == w.Correction
	})
}

// wasRefusedAlone reports whether the correction refused the request and no other correction took part. Another
// correction may have sent the request to a fallback that this one rightly restricts.
func (w *Want) wasRefusedAlone(a *call.Answer) bool {
	return w.wasRefused(a) && len(w.listOtherCorrections(a)) == 0
}

// judgeUnserved returns the outcome of a request that did not reach its model for a reason other than the correction.
func (w *Want) judgeUnserved(a *call.Answer) Outcome {
	by := w.listOtherCorrections(a)
	switch {
	case len(by) == 0 && a.FallbackFrom == "":
		return Outcome{
			State: verdict.Unknown,
			Text:  "failed with status " + strconv.Itoa(a.Status) + ", which no correction caused",
		}
	case w.Neighbour:
		return Outcome{Text: "result masked by " + cmp.Or(firstOrEmpty(by), "a fallback")}
	}
	return Outcome{
		State:    verdict.Unknown,
		Text:     "result masked by " + cmp.Or(firstOrEmpty(by), "a fallback"),
		HiddenBy: firstOrEmpty(by),
		IsMasked: len(by) > 0,
	}
}

// judgeNeighbor returns the outcome of a request that the correction must not affect.
func (w *Want) judgeNeighbor(path string, a *call.Answer) Outcome {
	switch {
	case w.Returned && w.Counted && isBatch(path) && w.wasRefusedAlone(a) && a.Status == http.StatusTooManyRequests:
		return Outcome{State: verdict.Effective, Text: "refused only by the stage's rate limit"}
	case w.wasRefusedAlone(a):
		return Outcome{State: verdict.TooWide, Text: w.describeRefusal(a)}
	case !wasServed(a):
		return w.judgeUnserved(a)
	case w.wasMatched(a) && w.Shadow:
		return Outcome{State: verdict.TooWide, Text: "found"}
	case w.wasStreamCut(a):
		return Outcome{State: verdict.TooWide, Text: "cut"}
	case w.Keeps != nil:
		return w.judgeKeptValues(a)
	case w.wasMatched(a) && !w.Counted:
		return Outcome{State: verdict.TooWide, Text: "changed"}
	case w.Arrives == "" || strings.Contains(sample.Output(path, a.Body), w.Arrives):
		return Outcome{State: verdict.Effective, Text: "served"}
	case a.Error != "":
		return Outcome{State: verdict.Unknown, Text: a.Error}
	case w.Shared || strings.Contains(a.Body, `"correction_id"`) || a.Status >= 400:
		return Outcome{Text: "changed by another correction"}
	}
	return Outcome{State: verdict.TooWide, Text: "the response was changed"}
}

// isBatch reports whether a request to the path creates a batch.
func isBatch(path string) bool {
	_, route, ok := sample.MatchRoute(path)
	return ok && route.Op == wire.OpBatch
}

// judgeKeptValues checks that a clamp has not lowered the values in w.Keeps.
func (w *Want) judgeKeptValues(a *call.Answer) Outcome {
	got, ok := sample.Read(a.Received.Path, a.Received.Body)
	for name, asked := range w.Keeps {
		if n, given := readClampedValue(&got, name); ok && given && n < asked {
			if w.Shared || slices.ContainsFunc(a.Corrections, func(id string) bool { return id != w.Correction }) {
				return Outcome{Text: "changed by another correction"}
			}
			return Outcome{State: verdict.TooWide, Text: "the request was reduced before it reached the provider"}
		}
	}
	return Outcome{State: verdict.Effective, Text: "served"}
}

// judgeAffected returns the outcome of a request that the correction must restrict.
func (w *Want) judgeAffected(path string, a *call.Answer) Outcome {
	effectiveIf := func(effective bool, then, otherwise string) Outcome {
		if effective {
			return Outcome{State: verdict.Effective, Text: then}
		}
		return Outcome{State: verdict.Ineffective, Text: otherwise}
	}
	switch {
	case w.wasRefused(a):
		return Outcome{State: verdict.Effective, Text: w.describeRefusal(a)}
	case w.Shadow && w.wasMatched(a):
		return Outcome{State: verdict.Effective, Text: "served and matched in shadow mode"}
	case !wasServed(a):
		return w.judgeUnserved(a)
	case w.Shadow && w.Shared && w.Filter && len(a.Found) > 1:
		return Outcome{State: verdict.Unknown, Text: "result masked by another filter"}
	case w.Shadow:
		return Outcome{State: verdict.Ineffective, Text: "not matched in shadow mode"}
	case w.Asked:
		return effectiveIf(slices.Contains(a.Acknowledge, w.Correction), "asked to acknowledge",
			"served without being asked to acknowledge")
	case w.Withheld != "":
		return w.judgeWithheld(path, a)
	case w.Without == 0 && w.WithoutTool == "" && w.NotSent == "" && w.Sent == "" && w.Clamp == "" && w.Version == "":
		return Outcome{State: verdict.Ineffective, Text: "served"}
	}
	got, ok := sample.Read(a.Received.Path, a.Received.Body)
	switch {
	case !ok:
		return Outcome{State: verdict.Unknown, Text: "the forwarded request is too long to check"}
	case w.Sent != "":
		arrived := strings.Contains(sample.Prompt(a.Received.Path, a.Received.Body), w.Sent)
		if !arrived && w.Shared && w.wasMatched(a) {
			return Outcome{State: verdict.Unknown, Text: "result masked by another correction"}
		}
		return effectiveIf(arrived, "system prompt changed", "forwarded without the instruction")
	case w.NotSent != "":
		return effectiveIf(!strings.Contains(sample.Prompt(a.Received.Path, a.Received.Body), w.NotSent), "redacted",
			"the filtered text reached the provider")
	case w.Clamp != "":
		n, given := readClampedValue(&got, w.Clamp)
		return effectiveIf(given &&
			n <= max(w.Bound, minSendable[w.Clamp]), "lowered to the limit", "forwarded above the limit")
	case w.Version != "" && a.Version != w.Version && a.Version != "" && w.Shared:
		return Outcome{State: verdict.Unknown, Text: "result masked by a later version pin"}
	case w.Version != "":
		return effectiveIf(a.Version == w.Version &&
			!slices.Contains(w.NotAs, got.Model), "served by the pinned version", "served by another version")
	}
	return effectiveIf(w.wasMatched(a) && got.Features&w.Without == 0 &&
		!slices.Contains(got.Tools, w.WithoutTool), "removed", "served")
}

// judgeWithheld checks that w.Withheld has not reached the caller.
func (w *Want) judgeWithheld(path string, a *call.Answer) Outcome {
	switch {
	case strings.Contains(sample.Output(path, a.Body), w.Withheld):
		return Outcome{State: verdict.Ineffective, Text: "the restricted content reached the caller"}
	case w.wasStreamCut(a):
		return Outcome{State: verdict.Effective, Text: "cut"}
	case a.Error != "":
		return Outcome{State: verdict.Unknown, Text: a.Error}
	case strings.Contains(a.Body, `"correction_id"`) || a.Status >= 400:
		return Outcome{State: verdict.Unknown, Text: "result masked by another correction", IsMasked: true}
	}
	return Outcome{State: verdict.Effective, Text: "redacted"}
}

// minSendable has the smallest values that a request can carry, for the clamps whose bound can be lower.
var minSendable = map[string]float64{"reasoning_tokens": 1}

// readClampedValue returns the value in a request that a clamp limits. It returns false if the request leaves the
// value to the provider.
func readClampedValue(q *correction.Request, clamp string) (float64, bool) {
	switch clamp {
	case "output_tokens":
		return float64(q.OutputTokens), q.OutputTokens > 0
	case "choices":
		return float64(q.Choices), true
	case "reasoning_tokens":
		return float64(q.Reasoning), true
	}
	return q.Temperature, q.Temperature >= 0
}

// Row is the verdict for one API or hook route of a gateway.
type Row struct {
	Wire      string
	State     string
	Affected  string // Affected describes the responses to callers in scope.
	Neighbour string // Neighbour describes the responses to neighbors, or is "" if there are none.
	Why       string // Why is the first outcome that has this State, unless State is effective.
	HiddenBy  string // HiddenBy is set if another correction is the only reason why State is unknown.

	IsInconclusive bool // IsInconclusive means that an outcome is unknown for a reason other than masking.
}

// Rows combines the outcomes of checks, which must be grouped by Wire. An API gets no row if none of its checks for a
// caller in scope applies.
func Rows(checks []Check, outcomes []Outcome) (rows []Row) {
	var row Row
	applies := false
	for i, check := range checks {
		o := outcomes[i]
		text := &row.Affected
		who := "a caller in scope"
		if check.Want.Neighbour {
			text = &row.Neighbour
			who = "a caller who should be unaffected"
		}
		// A restored caller counts too, because the last stage leaves no other caller in scope.
		if !check.Want.Neighbour || check.Want.Returned {
			applies = applies || o.State != ""
		}
		if o.State == verdict.Unknown && !o.IsMasked {
			row.IsInconclusive = true
		}
		said := o.Text
		if check.Says != "" {
			said = check.Says + ": " + o.Text
			who = who + " (" + check.Says + ")"
		}
		if !slices.Contains(strings.Split(*text, "; "), said) {
			*text = strings.TrimPrefix(*text+"; "+said, "; ")
		}
		if verdict.Worse(o.State, row.State) {
			row.State = o.State
			row.HiddenBy = o.HiddenBy
			if o.State != verdict.Effective {
				row.Why = who + ": " + o.Text
			}
		} else if o.State == verdict.Unknown && o.HiddenBy != row.HiddenBy {
			row.HiddenBy = ""
		}
		if i == len(checks)-1 || checks[i+1].Wire != check.Wire {
			row.Wire = check.Wire
			if applies {
				rows = append(rows, row)
			}
			row = Row{}
			applies = false
		}
	}
	return rows
}
