package overview

import (
	"fmt"
	"slices"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

// mutes are the mutes in force. No one has to act on them, but everyone has to know what will not
// be told.
func (m *maker) mutes() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListMutes))
	for _, x := range got.Mutes {
		says := "Mute " + x.ID + " silences alerts for " + x.Says + " and ends " + words.Until(x.ExpiresAt, m.now)
		t := api.WaitingItem{
			Kind:   problem.Mute.Name,
			ID:     x.ID,
			Says:   says,
			Action: words.ShowMute.On(x.ID),
			Route:  ops.GetMute.Spec.RequestLine(x.ID),
		}
		setEffect(&t, says, ". ", "The mute has suppressed "+words.Plural(int64(x.Messages), "alert")+". Reason: "+x.Reason)
		out = append(out, t)
	}
	return out, err
}

// detectors are sources of signals that their owners have to review.
func (m *maker) detectors() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListDetectorTasks))
	for _, x := range got.Tasks {
		t := api.WaitingItem{
			Kind:   problem.Detector.Name,
			Says:   fmt.Sprintf("Signals of type %s from %s showed a real problem in only %d of the last %d cases, so the source needs a review", x.Type, x.Source, x.Right, x.Judged),
			Yours:  x.Team == "" && m.acts(),
			Action: words.ListOutcomes.With(),
			Route:  ops.ReviewDetector.Spec.RequestLine(),
		}
		if p := m.current.Plan; x.Team != "" {
			t.For = "team " + x.Team
			t.Yours = p != nil && slices.ContainsFunc(p.Teams, func(team plan.Team) bool { return team.Name == x.Team && slices.Contains(team.Members, m.me.Name) })
		}
		out = append(out, t)
	}
	return out, err
}
