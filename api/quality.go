package api

import (
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/words"
)

// Quality compares the versions and deployments of models by the marks of their responses.
type Quality struct {
	Since     time.Time    `json:"since"` // the start of the period; older periods begin at a full minute or hour
	Rows      []QualityRow `json:"rows"`
	Slot      int64        `json:"slot"`               // seconds for each element of timeline
	Timeline  []Marks      `json:"timeline"`           // all rows together
	Unmatched int64        `json:"unmatched,omitzero"` // ratings of the last hour or two that were dropped
}

// QualityRow counts the responses of one version at one deployment.
type QualityRow struct {
	Model       string `json:"model"`
	Version     string `json:"version"`                // as responses name it, or else as configured
	FallbackFor string `json:"fallback_for,omitempty"` // the model that these requests asked for, if it was another
	Responses   int64  `json:"responses"`
	Marks       Marks  `json:"marks"` // declined, malformed, truncated, rated_bad, and rated_bad:NAME for other ratings than those named user
}

// Marks has the counts of each mark.
type Marks map[string]MarkCount

// MarkCount says how many responses have a mark.
type MarkCount struct {
	Count int64 `json:"count"`
	Of    int64 `json:"of"` // the responses that could have had it
}

// Describe returns a phrase such as "4.0% (40 of 1,000)", or "" if no response could have had the mark.
func (c MarkCount) Describe() string {
	if c.Of == 0 {
		return ""
	}
	return words.Percent(c.Share()) + " (" + words.Number(c.Count) + " of " + words.Number(c.Of) + ")"
}

// Share returns the rate from 0 to 1. A rating can arrive a few seconds before its response is counted.
func (c MarkCount) Share() float64 { return min(float64(c.Count)/float64(max(c.Of, 1)), 1) }

// Add adds to the counts of a mark.
func (all Marks) Add(m mark.Mark, more MarkCount) {
	sum := all[string(m)]
	all[string(m)] = MarkCount{Count: sum.Count + more.Count, Of: sum.Of + more.Of}
}

// Describe returns a phrase for each mark that a response could have had, apart from declined.
func (all Marks) Describe() string {
	var parts []string
	for _, d := range ListMarks(all) {
		if rate := all[string(d.Mark)].Describe(); rate != "" && d.Mark != mark.Declined {
			parts = append(parts, strings.ToLower(d.Label)+" "+rate)
		}
	}
	return strings.Join(parts, ", ")
}

// HasRatings reports whether some responses' API keys send ratings.
func (all Marks) HasRatings() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(all)), func(name string) bool { return mark.Mark(name).RatingName() != "" })
}

// ListMarks returns the marks of the table, and the further ratings that some counts have.
func ListMarks(counts ...Marks) []mark.Definition {
	all := slices.Clone(mark.All)
	for _, marks := range counts {
		for name := range marks {
			if d, isKnown := mark.Mark(name).Find(); isKnown && !slices.Contains(all, d) {
				all = append(all, d)
			}
		}
	}
	slices.SortFunc(all, func(a, b mark.Definition) int { return mark.Compare(a.Mark, b.Mark) })
	return all
}

// ListColumns returns the marks that a table of the rows shows.
func (q *Quality) ListColumns() []mark.Definition { return ListMarks(q.Timeline...) }

// NoRatings says what Andon cannot know about responses without ratings.
const NoRatings = "No application has rated these responses, so Andon cannot tell whether the answers are right."

// ListCaveats returns sentences about what the rows lack.
func (q *Quality) ListCaveats() (caveats []string) {
	if len(q.Rows) > 0 && !slices.ContainsFunc(q.Timeline, Marks.HasRatings) {
		caveats = append(caveats, NoRatings)
	}
	if q.Unmatched > 0 {
		caveats = append(caveats, "Andon has recently dropped "+words.Plural(q.Unmatched, "rating")+", because it found no such request of the sender, or the API key has too many names.")
	}
	return caveats
}

// CaseQuality says how a mark's rate has developed since the rise that a case is about.
type CaseQuality struct {
	Measure string `json:"measure"` // the mark
	Model   string `json:"model"`
	Org     string `json:"org,omitempty"`
	Key     string `json:"key,omitempty"`

	Before MarkCount `json:"before"`
	During MarkCount `json:"during"`

	Correction string    `json:"correction,omitempty"`
	Since      MarkCount `json:"since,omitzero"` // the responses since the correction that are old enough to have their ratings
	Result     string    `json:"result,omitempty" enum:"too_early,helped,not_helped"`

	Says string `json:"says"` // all of this in sentences
}
