package draft

import (
	"slices"
	"strings"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/words"
)

// mostApart is how many notices to one audience have a sentence each.
const mostApart = 2

// open is a notice with the sentence that says what it lacks.
type open struct {
	*notice.Notice
	api.Sentence
}

// folded returns the sentences, with one for all notices to an audience that has many.
func (f *Facts) folded(all []open) (out []api.Sentence) {
	byAudience := map[string][]open{}
	for _, x := range all {
		byAudience[x.Audience] = append(byAudience[x.Audience], x)
	}
	for _, x := range all {
		if same := byAudience[x.Audience]; len(same) <= mostApart {
			out = append(out, x.Sentence)
		} else if same[0].ID == x.ID {
			out = append(out, f.together(same))
		}
	}
	return out
}

// together says in one sentence what notices to the same audience lack.
func (f *Facts) together(all []open) api.Sentence {
	s, ids := api.Sentence{At: all[0].Sentence.At}, map[string][]string{}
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
			if f.silence(x.Notice) != "" {
				add(unanswered, id)
				silent = append(silent, f.Silent[x.ID]...)
			}
			if len(undelivered(x.Notice)) > 0 {
				add("delivery not confirmed for every recipient", id)
			}
		}
	}
	silent = slices.Compact(slices.Sorted(slices.Values(silent)))
	if more := len(silent) - maxNamed; more > 0 {
		silent = append(silent[:maxNamed], words.Number(int64(more))+" more")
	}
	s.Text = words.Plural(int64(len(all)), "notice") + " (" + all[0].Audience + ")."
	for _, kind := range kinds {
		s.Text += " " + words.Capital(kind) + ": " + strings.Join(ids[kind], ", ") + "."
		if kind == unanswered && len(silent) > 0 {
			s.Text += " No acknowledgment came from " + strings.Join(silent, ", ") + "."
		}
	}
	return s
}
