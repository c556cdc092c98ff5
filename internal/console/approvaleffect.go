package console

import (
	"cmp"
	"slices"

	"andon/api"
	"andon/internal/domain/execution/values"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxCallerEffects keeps the top of an approval request's page short on a phone.
const maxCallerEffects = 3

// PlainHeading names the request without an ID, which means nothing to an approver who has just been paged.
func (d *approvalData) PlainHeading() string {
	corrections := "a correction"
	if n := len(slicesx.SortUnique(values.SelectCorrectionIDs(append([]string{d.Subject}, d.Subjects...)))); n > 1 {
		corrections = words.Plural(int64(n), "correction")
	}
	headings := map[string]string{
		"lift":        "Lift " + corrections,
		"except":      "Exempt callers from " + corrections,
		"level":       "Lower the level of a stop",
		"restoration": "Restore access in stages",
		"evaluate":    "Run an eval on a restricted model",
	}
	return cmp.Or(headings[d.Do], d.Heading())
}

// CallerEffects says in plain sentences what would change for callers. It is empty if the request has ended, or is not
// about corrections.
func (d *approvalData) CallerEffects() []string {
	isImpossible := slices.ContainsFunc(d.Changes, func(c api.ActChange) bool { return c.What == api.ChangeNone })
	if d.State != "open" || isImpossible {
		return nil
	}
	switch d.Do {
	case "evaluate":
		return d.describeEvalEffects()
	case "level":
		return []string{"Callers stay stopped. Only the level of the stop changes."}
	case "restoration":
		if len(d.Stages) == 0 {
			return nil
		}
		return []string{"Restricted callers get access back in " + words.Plural(int64(len(d.Stages)), "stage") + ", beginning with " + d.Stages[0].Whom + "."}
	}
	return d.describeCorrectionEffects()
}

// describeEvalEffects is CallerEffects for the run of an eval.
func (d *approvalData) describeEvalEffects() []string {
	effects := []string{"Nothing changes for callers. Only the eval's test requests get past the restrictions."}
	lowersStop := slices.ContainsFunc(d.Changes, changesCorrection)
	if lowersStop {
		effects = append(effects, "For that, the stop is lowered to a level that allows exceptions. Its callers stay stopped.")
	}
	return effects
}

// describeCorrectionEffects is CallerEffects for a request that ends, begins or changes corrections.
func (d *approvalData) describeCorrectionEffects() (effects []string) {
	for _, change := range d.Changes {
		if !isAboutCorrection(change) || change.Then == "" {
			continue
		}
		text := sentence(capital(change.Then))
		if change.What == api.ChangeBegins {
			text = "A restriction begins: " + text
		}
		effects = slicesx.AppendUnique(effects, text)
	}
	if more := len(effects) - maxCallerEffects; more > 0 {
		effects = append(effects[:maxCallerEffects], "The list of changes below has "+words.Plural(int64(more), "more effect")+".")
	}
	return effects
}

func isAboutCorrection(change api.ActChange) bool {
	return len(values.SelectCorrectionIDs([]string{change.Subject})) > 0
}

func changesCorrection(change api.ActChange) bool {
	return change.What == api.ChangeChanges && isAboutCorrection(change)
}
