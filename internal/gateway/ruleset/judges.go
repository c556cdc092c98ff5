package ruleset

import (
	"reflect"

	"andon/correction"
	"andon/internal/gateway/filter"
)

// compiledJudge is the judge of an eval, which checks the responses of a restoration's stage.
type compiledJudge struct {
	source *correction.Filter
	guard  *filter.Guard // nil if it needs a classifier, or does not work
}

// compileJudges returns the judges in the clauses of some corrections, by eval. It reuses those of the last order.
func (c *Compiler) compileJudges(staged []*correction.Correction) map[string]compiledJudge {
	compiled := map[string]compiledJudge{}
	for _, cor := range staged {
		for _, judge := range cor.ListJudges() {
			if compiled[judge.Eval].source == nil {
				compiled[judge.Eval] = c.compileJudge(&judge)
			}
		}
	}
	c.judges = compiled
	return compiled
}

func (c *Compiler) compileJudge(judge *correction.Judge) compiledJudge {
	before := c.judges[judge.Eval]
	if reflect.DeepEqual(before.source, &judge.Filter) {
		return before
	}
	compiled := compiledJudge{source: &judge.Filter}
	if judge.Filter.Detector != correction.DetectorPatterns {
		return compiled
	}
	rule, err := filter.Compile(judge.Eval, &judge.Filter, nil)
	if err == nil {
		compiled.guard, err = filter.New([]filter.Rule{rule})
	}
	if err != nil {
		c.Log.Error("cannot set up the judge of an eval, so the responses of its restoration count as unchecked", "eval", judge.Eval, "error", err)
	}
	return compiled
}

// FindJudge returns the compiled patterns of an eval's judge, or nil.
func (r *Ruleset) FindJudge(eval string) *filter.Guard { return r.filters.judges[eval].guard }
