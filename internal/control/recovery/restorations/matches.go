package restorations

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/recovery/stage"
)

// A stage that opens again counts from zero, so a few clean requests can pass it. The functions of this file keep the
// earlier matches in view until another version is served. The caller holds the core's lock.

// someFinds matches the values of a gate that has counted at least one match.
var someFinds = regexp.MustCompile(`\b` + stage.Finds + ` = [1-9]`)

// matchedStage is a stage whose gates have recorded matches while judges checked its responses.
type matchedStage struct {
	number   int
	evals    []string
	versions string // that were served, or "" if they are not known
}

// listMatchedStages returns the stages of a restoration that have had matches, oldest first.
func listMatchedStages(r *recovery.Record) (matched []matchedStage) {
	var current matchedStage
	hasFinds := func(gate stage.Reading) bool { return someFinds.MatchString(gate.Is) }
	for _, h := range r.History {
		if len(current.evals) > 0 && slices.ContainsFunc(h.Gates, hasFinds) {
			current.number = h.Step
			matched = append(matched, current)
		}
		switch h.Type {
		case recovery.TypeRequested, recovery.TypeWatched:
			current.evals = recovery.ListEvals(h.Judges)
		case recovery.TypeOpened:
			current.versions = h.Versions
		case recovery.TypeBreached, recovery.TypeTightened, recovery.TypeClosed:
			current.versions = "" // No entry records a new version while only passed stages are open.
		}
	}
	return matched
}

// warnOfEarlierMatches warns if a judge has matched responses of the version that a restoration gives back. That includes
// earlier restorations of its corrections, so that starting over hides nothing.
func (c *Service) warnOfEarlierMatches(s *state.State, r *recovery.Record) []api.Warning {
	served := c.versions(s, r, modelsOf(s, r.Corrections))
	if opened := r.Last(recovery.TypeOpened); !r.Live() && opened != nil {
		served = opened.Versions
	}
	for _, id := range r.Corrections {
		for _, earlier := range slices.Backward(s.Restorations.AllOf(id)) {
			if !r.Live() && earlier.History[0].Entry > r.History[0].Entry {
				continue
			}
			for _, matched := range slices.Backward(listMatchedStages(earlier)) {
				versions := c.listUnchangedVersions(s, matched, served)
				if len(versions) > 0 || matched.versions == "" || served == "" {
					return []api.Warning{{Code: "eval_unmet", Detail: describeMatches(s, earlier, matched, versions)}}
				}
			}
		}
	}
	return nil
}

// listUnchangedVersions returns the versions that a stage has served and that are still served, except those of models
// that its evals do not test.
func (c *Service) listUnchangedVersions(s *state.State, matched matchedStage, served string) []string {
	tested := slicesx.Map(matched.evals, func(id string) string { return s.Evaluations.Get(id).Model })
	var own, others []string
	for _, p := range c.registry.Ordered() {
		for _, m := range p.Names() {
			if slices.Contains(tested, m.Name) {
				own = append(own, m.Current)
			} else {
				others = append(others, m.Current)
			}
		}
	}
	return slicesx.Filter(strings.Split(matched.versions, ", "), func(version string) bool {
		isTested := slices.Contains(own, version) || !slices.Contains(others, version)
		return version != "" && isTested && slices.Contains(strings.Split(served, ", "), version)
	})
}

func describeMatches(s *state.State, r *recovery.Record, matched matchedStage, versions []string) string {
	responses := "Real responses"
	if len(versions) > 0 {
		responses += " of this version (" + words.Few(versions, shownNames) + ")"
	}
	matcher := "the judge of eval " + strings.Join(matched.evals, " or ")
	isFilter := func(id string) bool { return s.Correction(id).Params.Filter != nil }
	if len(r.Stages.Watch) > 0 || slices.ContainsFunc(r.Corrections, isFilter) { // Gateways count all matches together.
		matcher += ", or a filter or detector,"
	}
	return fmt.Sprintf("%s have matched %s in stage %d of restoration %s. A later stage without matches does not show that the problem is fixed.",
		responses, matcher, matched.number, r.ID)
}
