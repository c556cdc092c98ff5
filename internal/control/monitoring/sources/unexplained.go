package sources

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/bypass"
	"andon/internal/domain/monitoring/bypass/finding"
)

// recordUsageEvery is how often the ledger is told that unexplained usage continues.
const recordUsageEvery = 15 * time.Minute

// listUnexplained returns the usage at a source that puts an active stop in doubt. The ledger supplies what an earlier
// control plane has found. The caller holds the core's lock.
func (c *Service) listUnexplained(st *state.State, s *source, id string) (all []finding.Unexplained) {
	for _, origin := range finding.Origins {
		usage := finding.Unexplained{Source: s.Name, Correction: id, Origin: origin}
		s.use(func(m *bypass.Monitor) { usage.Detail, usage.LastAt = m.FindUnexplained(id, origin) })
		recorded, isRecorded := st.Bypasses.Unexplained[usage.Subject()]
		isInherited := isRecorded && !recorded.LastAt.After(c.Started)
		switch {
		case usage.Detail != "":
			all = append(all, usage)
		case isInherited && c.Cfg.Now().Sub(recorded.LastAt) < bypass.Lookback:
			all = append(all, recorded)
		}
	}
	return all
}

// describeUnexplained returns the text of the doubt about some usage.
func describeUnexplained(usage finding.Unexplained) string {
	advice := "Find out who caused them, and close any route that avoids the gateways."
	if usage.Origin == finding.OriginIgnoredKey {
		advice = "The stop does not apply to that key, so ask its owner to stop using the model, or disable the key."
	}
	return "Usage source " + usage.Source + " shows tokens of the stopped model that no gateway explains: " + usage.Detail + ". " +
		advice + " The doubt ends an hour after the last such token."
}

// reportUnexplained records that unexplained usage at a source has begun, continues or is over.
func (c *Service) reportUnexplained(ctx context.Context, s *source) error {
	drafts := core.Read(c.Core, func(st *state.State) []core.Draft { return c.draftUnexplained(st, s) })
	if len(drafts) == 0 {
		return nil
	}
	_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) { return drafts, nil })
	return err
}

// draftUnexplained returns the entries that the ledger lacks about a source's unexplained usage. The caller holds the
// core's lock.
func (c *Service) draftUnexplained(st *state.State, s *source) (drafts []core.Draft) {
	isCurrent := map[string]bool{}
	for _, r := range c.Unended(st) {
		if len(c.fleet.ListStoppedModels(st, r)) == 0 {
			continue
		}
		for _, usage := range c.listUnexplained(st, s, r.ID) {
			isCurrent[usage.Subject()] = true
			recorded, isRecorded := st.Bypasses.Unexplained[usage.Subject()]
			switch {
			case !isRecorded:
				usage.IsSilent = usage.Origin.IsMinor() && st.Bypasses.HasReported(usage)
			case usage.LastAt.Sub(recorded.LastAt) >= recordUsageEvery:
				usage.IsSilent = recorded.IsSilent
				usage.Continues = true
			default:
				continue
			}
			drafts = append(drafts, core.Draft{Kind: finding.TypeUnexplained, Body: usage})
		}
	}
	isOver := func(usage finding.Unexplained) bool { return usage.Source == s.Name && !isCurrent[usage.Subject()] }
	return append(drafts, draftSettled(st, isOver)...)
}

// draftSettled ends the recorded findings of unexplained usage that are over.
func draftSettled(st *state.State, isOver func(finding.Unexplained) bool) (drafts []core.Draft) {
	for _, subject := range slices.Sorted(maps.Keys(st.Bypasses.Unexplained)) {
		usage := st.Bypasses.Unexplained[subject]
		if isOver(usage) {
			usage.Continues = false
			drafts = append(drafts, core.Draft{Kind: finding.TypeSettled, Body: usage})
		}
	}
	return drafts
}
