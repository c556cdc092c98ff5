package intake

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
)

func (c *Service) evaluationRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.SendEvaluation, c.sendEvaluation),
	}
}

// sendEvaluation makes evaluation.finished of each result that has a score, which only triggers see,
// and evaluation.failed of each failure, which opens a case.
func (c *Service) sendEvaluation(cl *core.Call, e api.Evaluation) (api.EvaluationTaken, error) {
	switch {
	case strings.TrimSpace(e.Name) == "":
		return api.EvaluationTaken{}, api.BadField("name", "The name of the eval is required.")
	case len(e.Name) > maxEvaluationName:
		return api.EvaluationTaken{}, api.BadField("name", fmt.Sprintf("The eval name is %d bytes long, but the limit is %d.", len(e.Name), maxEvaluationName))
	case e.Score == nil && !e.Failed:
		return api.EvaluationTaken{}, api.BadField("score", "The eval result needs a score. If the run produced no score, set failed instead.")
	case e.Min != nil && e.Max != nil && *e.Min > *e.Max:
		return api.EvaluationTaken{}, api.BadField("min", fmt.Sprintf("The minimum score %g is above the maximum %g, so the eval could never pass.", *e.Min, *e.Max))
	}
	var v api.EvaluationTaken
	v.Passed, v.Says = judge(&e)
	data := map[string]any{"evaluation": e.Name, "passed": v.Passed}
	for name, value := range map[string]string{"run": e.Run, "url": e.URL} {
		if value != "" {
			data[name] = value
		}
	}
	x := incident.SignalSpec{
		Source:   "evaluation:" + e.Name,
		Title:    oneLine(v.Says),
		Text:     e.Text,
		Score:    e.Score,
		Data:     core.Body(data),
		Exercise: e.Exercise,
		Severity: cmp.Or(e.Severity, incident.Sev3),
	}
	if e.Model != "" {
		x.Subject.Models = []string{e.Model}
	}
	var all []casework.Incoming
	add := func(kind string, noCase bool) {
		x.Type = kind
		if e.Run != "" {
			x.Dedup = key(kind + " " + e.Model + " " + e.Run)
		}
		all = append(all, casework.Incoming{SignalSpec: x, NoCase: noCase})
	}
	if !v.Passed {
		add("evaluation.failed", false)
	}
	if e.Score != nil {
		add("evaluation.finished", true)
	}
	got, err := c.inbox.Receive(cl.R.Context(), cl.Op.ID, all, nil)
	if err != nil {
		return api.EvaluationTaken{}, err
	}
	if got[0].Err != nil { // both have the same fields, so both were refused
		return api.EvaluationTaken{}, got[0].Err
	}
	v.Repeated = got[0].Repeated
	if !v.Passed {
		v.Case = got[0].Case
		ctx, cancel := context.WithTimeout(cl.R.Context(), maxTriggerWait)
		defer cancel()
		c.AwaitTriggers(ctx)
	}
	return v, nil
}

// maxTriggerWait limits how long the response to a failed eval waits for triggers. It waits so that the sender finds the
// case in the incident that a trigger opens.
const maxTriggerWait = time.Second

const maxEvaluationName = 100 // bytes

// judge reports whether an evaluation has passed, and says so in words.
func judge(e *api.Evaluation) (passed bool, says string) {
	says = "Eval " + e.Name
	if e.Model != "" {
		says += " of " + e.Model
	}
	switch {
	case e.Score == nil:
		return false, says + " failed without a score"
	case e.Min != nil && *e.Score < *e.Min:
		return false, fmt.Sprintf("%s failed: its score %g is below the minimum of %g", says, *e.Score, *e.Min)
	case e.Max != nil && *e.Score > *e.Max:
		return false, fmt.Sprintf("%s failed: its score %g is above the maximum of %g", says, *e.Score, *e.Max)
	case e.Failed:
		return false, fmt.Sprintf("%s failed with a score of %g", says, *e.Score)
	}
	return true, fmt.Sprintf("%s passed with a score of %g", says, *e.Score)
}
