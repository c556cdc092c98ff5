package preview

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
)

// All conditions of a scope have to match. A list of users together with an org only
// matches users on the list who call for that org, which are often none.

// combinedTime bounds how long a command's answer waits for this check by the gateways. The
// correction is already in force.
const combinedTime = time.Second

// combined describes the conditions on callers in a scope that has a list and other
// conditions; "" for other scopes.
func combined(s *correction.Scope) string {
	if len(s.Lists) == 0 {
		return ""
	}
	conditions := []string{"is on list " + strings.Join(s.Lists, " or ")}
	for d := range (correction.CallerDims &^ correction.DimLists).Each() {
		if values := *s.Values(d); len(values) > 0 {
			conditions = append(conditions, "has "+d.Flag()+" "+strings.Join(values[:min(len(values), 3)], " or "))
		}
	}
	if s.GivenWhen() != "" {
		conditions = append(conditions, "matches the --when expression")
	}
	if len(conditions) == 1 {
		return ""
	}
	return strings.Join(conditions, " and ")
}

// ReachesNobody warns about a scope with a list and other conditions that matches no
// recorded request, by the counts of a preview.
func ReachesNobody(cor *correction.Correction, v *api.Preview) []api.Warning {
	conditions := combined(&cor.Scope)
	if conditions == "" || v.Reached == nil || *v.Reached > 0 || v.Coverage.Recorded == 0 {
		return nil
	}
	return []api.Warning{{Code: "reaches_nobody", Field: "scope", Detail: fmt.Sprintf("%s matches this correction, which affects only a caller that %s. To affect callers that match any one condition, create a correction for each.", words.NoneOf(v.Coverage.Recorded, "recent request"), conditions)}}
}

// RecordedWarnings returns the warnings of ReachesNobody and UnofferedTools for a new
// correction.
func (c *Service) RecordedWarnings(ctx context.Context, cor correction.Correction) []api.Warning {
	ctx, cancel := context.WithTimeout(ctx, combinedTime)
	defer cancel()
	strange := c.WarnOfUnofferedNames(ctx, &cor)
	if combined(&cor.Scope) == "" && len(cor.ToolPatterns()) == 0 && cor.Params.Instruct == nil {
		return strange
	}
	cor.ID, cor.AppliedAt = "", time.Time{}
	v, err := c.PreviewAtGateways(ctx, &cor)
	if err != nil {
		return strange // no gateway could be asked
	}
	return slices.Concat(strange, v.Warnings, ReachesNobody(&cor, &v), UnofferedTools(&cor, &v))
}
