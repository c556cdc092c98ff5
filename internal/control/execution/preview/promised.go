package preview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
)

// maxNoticeWarnings is how many dependent systems get a warning of their own.
const maxNoticeWarnings = 20

// noticeSlack lets "--start 15m" keep a promise of 15 minutes, although the command takes a moment to arrive.
const noticeSlack = 5 * time.Second

// noticeWarnings warns if a stop affects dependent systems earlier than the plan has promised them. The promise
// never delays the stop. A stop at L0 refuses no requests for generation, so it needs no notice.
func noticeWarnings(models effect.Catalog, s *state.State, cor *correction.Correction, now time.Time) (out []api.Warning) {
	if cor.Level() < 1 || cor.Mode == correction.Shadow {
		return nil
	}
	timed := *cor
	timed.AppliedAt = cmp.Or(cor.AppliedAt, now).Add(-noticeSlack) // a preview has not been applied
	for _, d := range core.Planned(s).DependantsOf(cor.WidenScope().Models, nil) {
		affected := slices.ContainsFunc(d.Orgs, func(org string) bool { return effect.AffectsOrg(cor, org, s.OrgOfKey) })
		if d.Notice == 0 || !affected || core.GivesNotice(&timed, d.Notice) || AreAlreadyStopped(models, s, cor, d.Orgs, now) {
			continue
		}
		if len(out) == maxNoticeWarnings {
			return append(out, warn("dependant_notice", "scope", "More dependent systems were promised advance notice of a stop. To list them, run: andon plan dependents"))
		}
		text := fmt.Sprintf("Your plan promises the dependent system %s %s of advance notice, but this stop does not wait that long.", d.Name, d.Notice)
		if len(d.Contacts) > 0 {
			text += " Contact " + strings.Join(d.Contacts, ", ") + "."
		}
		out = append(out, api.Warning{Code: "dependant_notice", Field: "scope", Detail: text, Dependant: d.Name})
	}
	return out
}
