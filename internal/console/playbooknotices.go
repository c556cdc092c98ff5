package console

import (
	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/playbook"
)

// forecastNotices returns whom Andon would notify of all the corrections that an act applies.
func (a *playbookAct) forecastNotices(book *playbook.Playbook) api.NoticeForecast {
	var all api.NoticeForecast
	for _, x := range a.Follows {
		if x.Preview == nil || x.Preview.Notices == nil {
			continue
		}
		one := x.Preview.Notices
		all.AtOnce = slicesx.AppendUnique(all.AtOnce, one.AtOnce...)
		all.Drafts = slicesx.AppendUnique(all.Drafts, one.Drafts...)
		isReleasedByPlaybook := book.Release == playbook.ReleaseAuto && !one.Confidential
		all.DraftsAreTimed = all.DraftsAreTimed || one.DraftsAreTimed || isReleasedByPlaybook
	}
	return all
}

// describeNoticeStep says when the recipients of a playbook's notice get it.
func describeNoticeStep(step *playbook.Step) string {
	if step.Confirm {
		return "The notice waits for an approval."
	}
	return "Staff, dependent systems and named customers get the notice as soon as this step is due. Other recipients need an approval."
}
