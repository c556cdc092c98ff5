package stoprows

import (
	"slices"

	"andon/api"
	"andon/correction"
)

// Rank is a group of rows with similar verdicts. A lower one is worse.
type Rank int

// The ranks.
const (
	Failed Rank = iota
	Unverified
	Other
)

// RankAssessment returns the rank of a correction with an assessment, which may be nil.
func RankAssessment(a *api.Assessment) Rank {
	switch {
	case a == nil:
		return Other
	case a.Verdict == api.VerdictFailed:
		return Failed
	case a.Verdict == api.VerdictDoubtful, a.Verdict == api.VerdictPending:
		return Unverified
	}
	return Other
}

// Entry is the little that a summary needs to know about a correction.
type Entry struct {
	ID          string
	Assessment  *api.Assessment // may be nil
	Copies      []string        // the copies that its row includes; see Includes
	StopsModels bool
	IsBudget    bool // The status sums these up in one line, unless they may not work.
}

// StopsModels reports whether a correction is a stop of models, and not only a stop of certain callers or agents.
func StopsModels(c *correction.Correction) bool {
	if c.Kind != correction.Stop || c.IsOfAgents() {
		return false
	}
	return c.Scope.Has(correction.DimModels|correction.DimVersions) || !c.Scope.NamesCallers()
}

// Summarize chooses the most important rows, and sums up the others. all has the oldest correction first. The result
// has the IDs of at most limit rows, each followed by those of its copies, and at most limit doubts.
//
// Stops of models come first, so that many blocks of single users cannot push one off a screen. Then the worse rank
// comes first, and then the newer correction, because it belongs to the current incident.
func Summarize(all []Entry, limit int) (ids []string, summary api.CorrectionSummary) {
	copies := findCopies(all)
	var stops, others [Other + 1][]*Entry
	for i := range slices.Backward(all) {
		entry := &all[i]
		if copies[entry.ID] != nil {
			continue
		}
		rank := RankAssessment(entry.Assessment)
		for _, id := range entry.Copies {
			if part := copies[id]; part != nil {
				rank = min(rank, RankAssessment(part.Assessment))
			}
		}
		if entry.IsBudget && rank == Other {
			continue
		}
		if entry.StopsModels {
			stops[rank] = append(stops[rank], entry)
		} else {
			others[rank] = append(others[rank], entry)
		}
	}
	unlisted := [...]*int{Failed: &summary.MoreFailed, Unverified: &summary.MoreUnverified, Other: &summary.MoreOther}
	room := limit
	for _, byRank := range [][Other + 1][]*Entry{stops, others} {
		for rank, rows := range byRank {
			listed := rows[:min(room, len(rows))]
			for _, row := range listed {
				ids = append(append(ids, row.ID), row.Copies...)
			}
			room -= len(listed)
			*unlisted[rank] += len(rows) - len(listed)
		}
	}
	summary.Doubts, summary.MoreDoubts = GroupDoubts(all, limit, api.DoubtOlderGateway) // The status has a problem that says it.
	return ids, summary
}

// findCopies returns the entries that the row of another one includes, by ID.
func findCopies(all []Entry) map[string]*Entry {
	copies := map[string]*Entry{}
	for i := range all {
		for _, id := range all[i].Copies {
			copies[id] = nil
		}
	}
	for i := range all {
		if _, isCopy := copies[all[i].ID]; isCopy {
			copies[all[i].ID] = &all[i]
		}
	}
	return copies
}

// maxIDsPerDoubt limits the corrections that are named beside a doubt which they share.
const maxIDsPerDoubt = 8

// GroupDoubts returns at most limit doubts, and counts the others. A doubt that several corrections share, such as one
// about a gateway, counts once. Those of failed corrections come first. It leaves out those with the codes in except.
func GroupDoubts(all []Entry, limit int, except ...api.DoubtCode) (doubts []api.SharedDoubt, more int) {
	type key struct{ text, command string }
	type group struct {
		index  int // in doubts, unless it is beyond the limit
		lastID string
	}
	groups := map[key]group{}
	for rank := range Other + 1 {
		for i := range all {
			entry := &all[i]
			if RankAssessment(entry.Assessment) != rank {
				continue
			}
			for _, doubt := range entry.Assessment.ListDoubts() {
				if slices.Contains(except, doubt.Code) {
					continue
				}
				k := key{doubt.Text, doubt.Action.Command()}
				g, isKnown := groups[k]
				if !isKnown {
					g.index = len(groups)
				}
				if !isKnown && g.index < limit {
					doubts = append(doubts, api.SharedDoubt{Doubt: doubt})
				}
				if g.index < limit && g.lastID != entry.ID {
					addCorrection(&doubts[g.index], entry.ID)
				}
				g.lastID = entry.ID
				groups[k] = g
			}
		}
	}
	return doubts, len(groups) - len(doubts)
}

func addCorrection(doubt *api.SharedDoubt, id string) {
	if len(doubt.Corrections) < maxIDsPerDoubt {
		doubt.Corrections = append(doubt.Corrections, id)
	} else {
		doubt.MoreCorrections++
	}
}
