package filter

import (
	"fmt"

	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/detect"
)

var actions = map[string]Action{"block": Block, "redact": Redact, "cut": Cut, "reroute": Reroute, "hold": Hold}

// ActionOf returns what a correction's filter does with a match.
func ActionOf(f *correction.Filter) Action { return actions[f.Action] }

// CanReview reports whether a session filter can use a classifier.
func CanReview(classifier Scorer) bool {
	detector, ok := classifier.(*detect.Classifier)
	return ok && detector.CanReview()
}

// Compile returns the rule for a correction's filter, unless that matches a fingerprint. A classifier replaces the
// built-in detector of the same name.
func Compile(id string, f *correction.Filter, classifiers map[string]Scorer) (r Rule, err error) {
	r = Rule{ID: id, Action: ActionOf(f), Threshold: f.Threshold, FailOpen: f.OnError == "pass"}
	classifier := classifiers[f.Detector]
	switch {
	case f.NamesBuiltin() && classifier == nil:
		r.Set = detect.Builtin(f.Detector).Set()
	case f.Detector == correction.DetectorPatterns:
		r.Set, err = detect.Compile(detect.Spec{Literals: f.Patterns, Regexps: f.Regexps, Fold: !f.Exact})
	case classifier == nil:
		return r, fmt.Errorf("this gateway has no detector %q in gateway.detectors", f.Detector)
	case f.ReviewsSessions() && !CanReview(classifier):
		return r, fmt.Errorf("this gateway's detector %q cannot review sessions, because it is not a chat detector without a format", f.Detector)
	default:
		r.Classifier = classifier
		return r, nil
	}
	r.BufferCalls = f.BuffersToolCalls()
	r.Arguments = f.Arguments
	r.HeldTools = f.HeldTools()
	r.SkipText = !f.Checks(correction.InText)
	r.SkipReasoning = !f.Checks(correction.InReasoning)
	r.SkipCalls = !f.Checks(correction.InToolCalls)
	return r, err
}

// CompileParams is Compile for the filter of a correction, which may have built-in rules. They replace the patterns of
// their sets in tool calls. Prompts and other texts are no commands, so the patterns still check those.
func CompileParams(id string, p *correction.Params, classifiers map[string]Scorer) (Rule, error) {
	f := ready.Expand(p)
	r, err := Compile(id, f, classifiers)
	sets, regexps := ready.Split(p)
	if err != nil || sets == nil {
		return r, err
	}
	r.BufferCalls = true
	r.builtin = &builtinRules{sets: sets, arguments: ready.ListOwnArguments(f)}
	if len(f.Patterns)+len(regexps) > 0 {
		r.builtin.own, err = detect.Compile(detect.Spec{Literals: f.Patterns, Regexps: regexps, Fold: !f.Exact})
	}
	return r, err
}
