package draft

import (
	"slices"
	"strings"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/words"
)

// maxSeparateNotices is how many notices to one audience get a separate sentence each.
const maxSeparateNotices = 2

// unresolvedNotice is a notice that was not approved, delivered or acknowledged, with a sentence that says so.
type unresolvedNotice struct {
	*notice.Notice
	api.Sentence
}

// groupByAudience returns the sentences of the notices. An audience with many notices gets one summary instead.
func (f *Facts) groupByAudience(all []unresolvedNotice) (out []api.Sentence) {
	byAudience := map[string][]unresolvedNotice{}
	for _, x := range all {
		byAudience[x.Audience] = append(byAudience[x.Audience], x)
	}
	for _, x := range all {
		if same := byAudience[x.Audience]; len(same) <= maxSeparateNotices {
			out = append(out, x.Sentence)
		} else if same[0].ID == x.ID {
			out = append(out, f.summarizeNotices(same))
		}
	}
	return out
}

// summarizeNotices describes the problems of several notices to the same audience in one text.
func (f *Facts) summarizeNotices(all []unresolvedNotice) api.Sentence {
	s := api.Sentence{At: all[0].Sentence.At}
	ids := map[string][]string{}
	var kinds, silent []string
	add := func(kind, id string) {
		if ids[kind] == nil {
			kinds = append(kinds, kind)
		}
		ids[kind] = append(ids[kind], id)
	}
	const unanswered = "not acknowledged by every recipient"
	for _, x := range all {
		s.Entries = append(s.Entries, x.Entries...)
		id := x.ID
		if x.Kind == notice.Last {
			id += " (a final update)"
		}
		switch {
		case x.WithdrawnBy != "":
			add("withdrawn before approval", id)
		case x.Waits():
			add("still waiting for approval", id)
		default:
			if f.describeUnacknowledged(x.Notice) != "" {
				add(unanswered, id)
				silent = append(silent, f.Silent[x.ID]...)
			}
			if len(listDeliveryProblems(x.Notice)) > 0 {
				add("delivery not confirmed for every recipient", id)
			}
		}
	}
	silent = slices.Compact(slices.Sorted(slices.Values(silent)))
	if more := len(silent) - maxNamed; more > 0 {
		silent = append(silent[:maxNamed], words.Number(int64(more))+" more")
	}
	s.Text = words.Plural(int64(len(all)), "notice") + " (" + nameAudience(all[0].Audience) + ")."
	for _, kind := range kinds {
		s.Text += " " + words.Capital(kind) + ": " + strings.Join(ids[kind], ", ") + "."
		if kind == unanswered && len(silent) > 0 {
			s.Text += " No acknowledgment came from " + strings.Join(silent, ", ") + "."
		}
	}
	return s
}
