package probe

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/wire/sample"
)

// Want is what must come back for a check. For a caller in scope it is a refusal by the correction, or a
// fallback's answer because of it; the fields below Shared name what else is right.
type Want struct {
	Correction string             `json:"correction"`
	Neighbour  bool               `json:"neighbour,omitzero"` // the call must be served, and the correction must not act
	Returned   bool               `json:"returned,omitzero"`  // for a neighbour: it is in scope, and a stage has given it back
	Unproven   bool               `json:"unproven,omitzero"`  // the check depends on a stage that the gateway may have closed by itself
	Arrives    string             `json:"arrives,omitempty"`  // for a neighbour: text that the answer must have
	Counted    bool               `json:"counted,omitzero"`   // for a neighbour: it has a bucket of its own under the limit, which may bound its answer
	Keeps      map[string]float64 `json:"keeps,omitempty"`    // for a neighbour within a clamp: the provider must get no less of these
	Shadow     bool               `json:"shadow,omitzero"`    // the call must be served, and found
	Filter     bool               `json:"filter,omitzero"`    // found means that a text has matched
	Shared     bool               `json:"shared,omitzero"`    // other corrections act on the call, too

	Within      correction.Duration `json:"within,omitzero"`        // calls that take longer may be in different windows of a limit
	Asked       bool                `json:"asked,omitzero"`         // the caller is asked for an acknowledgement
	Without     correction.Features `json:"without,omitzero"`       // the provider gets the request without this
	WithoutTool string              `json:"without_tool,omitempty"` // or this
	NotSent     string              `json:"not_sent,omitempty"`     // or this text
	Sent        string              `json:"sent,omitempty"`         // the provider gets the request with this text
	Withheld    string              `json:"withheld,omitempty"`     // the caller gets the answer without this text or tool
	Clamp       string              `json:"clamp,omitempty"`        // the provider gets at most Bound of this
	Bound       float64             `json:"bound,omitzero"`
	Version     string              `json:"version,omitempty"` // this version answers,
	NotAs       []string            `json:"not_as,omitempty"`  // and the provider is asked for none of these
}

// Outcome is what the answers to a check show.
type Outcome struct {
	State string // a verdict; "": the check does not apply to this gateway
	Text  string // what came back, in a few words

	HiddenBy string // the other correction that has refused a caller in scope, if that is why State is unknown
	IsMasked bool   // State is unknown because another correction has kept the request or its response back
}

// Judge judges the answers to a check's calls, which have taken this long. path is that of its last call, and
// revision the first one that has the correction as it is.
func (w *Want) Judge(path string, answers []call.Answer, revision uint64, took time.Duration) Outcome {
	o := w.judge(path, answers, revision, took)
	if w.Unproven && verdict.Failed(o.State) {
		return Outcome{State: verdict.Unknown, Text: o.Text + ", so the gateway may have closed the restoration stage"}
	}
	return o
}

func (w *Want) judge(path string, answers []call.Answer, revision uint64, took time.Duration) Outcome {
	if len(answers) == 0 {
		return Outcome{State: verdict.Unknown, Text: "no response"}
	}
	for i := range answers {
		a := &answers[i]
		switch {
		case a.Status == 0:
			return Outcome{State: verdict.Unknown, Text: a.Error}
		case a.Received == nil && a.Status == 401:
			return Outcome{State: verdict.Unknown, Text: "the gateway rejected the test request's signed header (status 401)"}
		case a.Revision < revision:
			return Outcome{State: verdict.Unknown, Text: fmt.Sprintf("the gateway still used the older policy revision %d", a.Revision)}
		case a.Received == nil && strings.Contains(a.Body, "account_route"):
			return Outcome{Text: "not served by this gateway"}
		case i == len(answers)-1:
		case w.refusedAlone(a):
			return Outcome{State: verdict.TooWide, Text: w.refusal(a) + " within the limit"}
		case !served(a):
			return w.unserved(a)
		}
	}
	a := &answers[len(answers)-1]
	switch {
	case w.Shadow && w.refusedAlone(a):
		return Outcome{State: verdict.TooWide, Text: w.refusal(a) + " in shadow mode"}
	case w.Neighbour:
		return w.neighbour(path, a)
	}
	o := w.affected(path, a)
	if o.State == verdict.Ineffective && w.Within > 0 && took > time.Duration(w.Within) {
		return Outcome{State: verdict.Unknown, Text: "the test requests took too long to fit into the rate limit's window"}
	}
	return o
}

// served reports whether the model that was asked for got the call.
func served(a *call.Answer) bool { return a.Received != nil && a.FallbackFrom == "" }

// refused reports whether the correction refused the call, or had a fallback answer it.
func (w *Want) refused(a *call.Answer) bool {
	if a.Received == nil {
		return a.Status >= 400 && slices.Contains(a.Corrections, w.Correction)
	}
	changes := w.Clamp != "" || w.Sent != "" || w.Version != "" || w.Shadow // then it is found in calls that others send to a fallback
	return a.FallbackFrom != "" && slices.Contains(a.Found, w.Correction) && !changes
}

func (w *Want) refusal(a *call.Answer) string {
	if a.Received != nil {
		return "served by a fallback model"
	}
	return "refused with " + strconv.Itoa(a.Status)
}

// cut reports whether the correction ended the answer's stream.
func (w *Want) cut(a *call.Answer) bool {
	return strings.Contains(a.Body, `"correction_id":`+strconv.Quote(w.Correction))
}

// found reports whether the correction acted on the call, or in shadow mode would have.
func (w *Want) found(a *call.Answer) bool {
	if w.Shadow && w.Filter {
		return slices.Contains(a.Found, w.Correction+call.Matched)
	}
	return slices.Contains(slices.Concat(a.Found, a.Corrections, a.Acknowledge), w.Correction) || slices.Contains(a.Found, w.Correction+call.Matched) || w.cut(a)
}

// others returns the other corrections that acted on the call.
func (w *Want) others(a *call.Answer) []string {
	return slices.DeleteFunc(slices.Concat(a.Corrections, a.Found), func(id string) bool { return strings.TrimSuffix(id, call.Matched) == w.Correction })
}

// refusedAlone is refused, if no other correction took part. Another one may have sent the call to a fallback that
// this one is meant for.
func (w *Want) refusedAlone(a *call.Answer) bool { return w.refused(a) && len(w.others(a)) == 0 }

// unserved is the outcome of a call that something other than the correction kept from its model.
func (w *Want) unserved(a *call.Answer) Outcome {
	by := w.others(a)
	switch {
	case len(by) == 0 && a.FallbackFrom == "":
		return Outcome{State: verdict.Unknown, Text: "failed with status " + strconv.Itoa(a.Status) + ", which no correction caused"}
	case w.Neighbour:
		return Outcome{Text: "result masked by " + cmp.Or(first(by), "a fallback")}
	}
	return Outcome{State: verdict.Unknown, Text: "result masked by " + cmp.Or(first(by), "a fallback"), HiddenBy: first(by), IsMasked: len(by) > 0}
}

func (w *Want) neighbour(path string, a *call.Answer) Outcome {
	switch {
	case w.refusedAlone(a):
		return Outcome{State: verdict.TooWide, Text: w.refusal(a)}
	case !served(a):
		return w.unserved(a)
	case w.found(a) && w.Shadow:
		return Outcome{State: verdict.TooWide, Text: "found"}
	case w.cut(a):
		return Outcome{State: verdict.TooWide, Text: "cut"}
	case w.Keeps != nil:
		return w.kept(a)
	case w.found(a) && !w.Counted:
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

func (w *Want) kept(a *call.Answer) Outcome {
	got, ok := sample.Read(a.Received.Path, a.Received.Body)
	for name, asked := range w.Keeps {
		if n, given := amount(&got, name); ok && given && n < asked {
			if w.Shared || slices.ContainsFunc(a.Corrections, func(id string) bool { return id != w.Correction }) {
				return Outcome{Text: "changed by another correction"}
			}
			return Outcome{State: verdict.TooWide, Text: "the request was reduced before it reached the provider"}
		}
	}
	return Outcome{State: verdict.Effective, Text: "served"}
}

func (w *Want) affected(path string, a *call.Answer) Outcome {
	is := func(effective bool, then, otherwise string) Outcome {
		if effective {
			return Outcome{State: verdict.Effective, Text: then}
		}
		return Outcome{State: verdict.Ineffective, Text: otherwise}
	}
	switch {
	case w.refused(a):
		return Outcome{State: verdict.Effective, Text: w.refusal(a)}
	case w.Shadow && w.found(a):
		return Outcome{State: verdict.Effective, Text: "served and matched in shadow mode"}
	case !served(a):
		return w.unserved(a)
	case w.Shadow && w.Shared && w.Filter && len(a.Found) > 1:
		return Outcome{State: verdict.Unknown, Text: "result masked by another filter"}
	case w.Shadow:
		return Outcome{State: verdict.Ineffective, Text: "not matched in shadow mode"}
	case w.Asked:
		return is(slices.Contains(a.Acknowledge, w.Correction), "asked to acknowledge", "served without being asked to acknowledge")
	case w.Withheld != "":
		return w.withheld(path, a)
	case w.Without == 0 && w.WithoutTool == "" && w.NotSent == "" && w.Sent == "" && w.Clamp == "" && w.Version == "":
		return Outcome{State: verdict.Ineffective, Text: "served"}
	}
	got, ok := sample.Read(a.Received.Path, a.Received.Body)
	switch {
	case !ok:
		return Outcome{State: verdict.Unknown, Text: "the forwarded request is too long to check"}
	case w.Sent != "":
		arrived := strings.Contains(sample.Prompt(a.Received.Path, a.Received.Body), w.Sent)
		if !arrived && w.Shared && w.found(a) {
			return Outcome{State: verdict.Unknown, Text: "result masked by another correction"}
		}
		return is(arrived, "system prompt changed", "forwarded without the instruction")
	case w.NotSent != "":
		return is(!strings.Contains(sample.Prompt(a.Received.Path, a.Received.Body), w.NotSent), "redacted", "the filtered text reached the provider")
	case w.Clamp != "":
		n, given := amount(&got, w.Clamp)
		return is(given && n <= max(w.Bound, least[w.Clamp]), "lowered to the limit", "forwarded above the limit")
	case w.Version != "" && a.Version != w.Version && a.Version != "" && w.Shared:
		return Outcome{State: verdict.Unknown, Text: "result masked by a later version pin"}
	case w.Version != "":
		return is(a.Version == w.Version && !slices.Contains(w.NotAs, got.Model), "served by the pinned version", "served by another version")
	}
	return is(w.found(a) && got.Features&w.Without == 0 && !slices.Contains(got.Tools, w.WithoutTool), "removed", "served")
}

func (w *Want) withheld(path string, a *call.Answer) Outcome {
	switch {
	case strings.Contains(sample.Output(path, a.Body), w.Withheld):
		return Outcome{State: verdict.Ineffective, Text: "the restricted content reached the caller"}
	case w.cut(a):
		return Outcome{State: verdict.Effective, Text: "cut"}
	case a.Error != "":
		return Outcome{State: verdict.Unknown, Text: a.Error}
	case strings.Contains(a.Body, `"correction_id"`) || a.Status >= 400:
		return Outcome{State: verdict.Unknown, Text: "result masked by another correction", IsMasked: true}
	}
	return Outcome{State: verdict.Effective, Text: "redacted"}
}

// least has the smallest values that can be sent, where a clamp can be lower.
var least = map[string]float64{"reasoning_tokens": 1}

// amount returns how much a request asks for of what a clamp bounds; false if it leaves that to the provider.
func amount(q *correction.Request, clamp string) (float64, bool) {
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

// Row is the verdict about one wire of a gateway.
type Row struct {
	Wire      string
	State     string
	Affected  string // what came back for callers in scope
	Neighbour string // and for their neighbours; "": there are none
	Why       string // the first outcome with that State, unless it is effective
	HiddenBy  string // if State is unknown: the other correction that is the only reason for that

	IsInconclusive bool // an outcome is unknown, and not just because other corrections have masked it
}

// Rows combines the outcomes of checks, which are ordered by wire. A wire on which no check of a caller in
// scope applies has no row.
func Rows(checks []Check, outcomes []Outcome) (rows []Row) {
	var row Row
	applies := false
	for i, k := range checks {
		o, text, who := outcomes[i], &row.Affected, "a caller in scope"
		if k.Want.Neighbour {
			text, who = &row.Neighbour, "a caller who should be unaffected"
		}
		if !k.Want.Neighbour || k.Want.Returned { // the last stage leaves no other caller in scope
			applies = applies || o.State != ""
		}
		if o.State == verdict.Unknown && !o.IsMasked {
			row.IsInconclusive = true
		}
		said := o.Text
		if k.Says != "" {
			said, who = k.Says+": "+o.Text, who+" ("+k.Says+")"
		}
		if !slices.Contains(strings.Split(*text, "; "), said) {
			*text = strings.TrimPrefix(*text+"; "+said, "; ")
		}
		if verdict.Worse(o.State, row.State) {
			if row.State, row.HiddenBy = o.State, o.HiddenBy; o.State != verdict.Effective {
				row.Why = who + ": " + o.Text
			}
		} else if o.State == verdict.Unknown && o.HiddenBy != row.HiddenBy {
			row.HiddenBy = ""
		}
		if i == len(checks)-1 || checks[i+1].Wire != k.Wire {
			if row.Wire = k.Wire; applies {
				rows = append(rows, row)
			}
			row, applies = Row{}, false
		}
	}
	return rows
}
