package draft

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/words"
)

// describeNotices lists the approved notices. It says that a notice "went to" its recipients only if the ledger shows
// that it reached all of them.
func (f *Facts) describeNotices() (out []api.Sentence) {
	for i := range f.Notices {
		if n := &f.Notices[i]; n.Released() {
			text := fmt.Sprintf("Notice %s (%s) went to %s", n.ID, n.Kind, n.Whom())
			if problems := listDeliveryProblems(n); len(problems) > 0 {
				text = fmt.Sprintf("Notice %s (%s) was approved for %s, but %s",
					n.ID, n.Kind, n.Whom(), strings.Join(problems, ", and "))
			}
			out = append(out, api.Sentence{At: n.ReleasedAt, Text: text + ".", Entries: []uint64{n.Order}})
		}
	}
	slices.SortStableFunc(out, func(a, b api.Sentence) int { return a.At.Compare(b.At) })
	return out
}

// listDeliveryProblems says which recipients an approved notice is not known to have reached. The ledger gets a
// notice's totals only when no delivery is queued any more, which can take days.
func listDeliveryProblems(n *notice.Notice) (problems []string) {
	t := n.Totals
	if n.Count > 0 && (t == nil || t.Queued > 0) {
		problems = append(problems, "its delivery is not confirmed yet (andon notices show "+n.ID+")")
	}
	if t != nil && t.Failed > 0 {
		problems = append(problems, words.Plural(int64(t.Failed), "contact")+" could not be reached")
	}
	if t != nil && t.Held > 0 {
		problems = append(problems, "it was not sent to "+words.Plural(int64(t.Held), "contact"))
	}
	if n.Exercise && n.Public {
		problems = append(problems, "it was not published, because the incident was an exercise")
	}
	return problems
}

// describeUnacknowledged says how many contacts received a notice and have not acknowledged it. It returns "" if it
// knows of none.
func (f *Facts) describeUnacknowledged(n *notice.Notice) string {
	names := f.Silent[n.ID]
	silent := len(names)
	if t := n.Totals; t != nil && silent == 0 {
		answered := map[string]bool{}
		for _, a := range n.Answers {
			answered[a.Contact] = true
		}
		silent = t.Sent - max(0, len(answered)-t.Answered) // Acknowledgments can arrive after the totals were recorded.
	}
	if silent <= 0 {
		return ""
	}
	text := fmt.Sprintf("%d of %s did not acknowledge", silent, words.Plural(int64(n.Count), "contact"))
	if n.Kind == notice.Last {
		text += " this final update"
	} else {
		text += " it"
	}
	if len(names) > maxNamed {
		text += " (" + strings.Join(names[:maxNamed], ", ") + "; for the full list: andon notices show " + n.ID + ")"
	} else if len(names) > 0 {
		text += " (" + strings.Join(names, ", ") + ")"
	}
	return text
}

// maxNamed is how many contacts are named for one notice, and how many corrections are named in the summary.
const maxNamed = 5

// listRecipients returns the organizations that a notice is for, or its audience if it names none.
func listRecipients(n *notice.Notice) []string {
	if len(n.Orgs) > 0 {
		return n.Orgs
	}
	return []string{"the audience " + n.Audience}
}

// describeMissedNotices says who missed the draft notices that Andon withdrew. A later approved notice makes up for
// them, unless it is the final update, which says only that the corrections have ended.
func (f *Facts) describeMissedNotices() (out []api.Sentence) {
	lastNotified := map[string]time.Time{}
	missed := map[string][]string{}
	for i := range f.Notices {
		n := &f.Notices[i]
		for _, who := range listRecipients(n) {
			if n.Released() && n.Kind != notice.Last && n.WrittenAt.After(lastNotified[who]) {
				lastNotified[who] = n.WrittenAt
			}
		}
	}
	written := map[string]time.Time{}
	for i := range f.Notices {
		n := &f.Notices[i]
		for _, who := range listRecipients(n) {
			if f.wasWithdrawnByAndon(n) && !lastNotified[who].After(n.WrittenAt) {
				missed[who] = append(missed[who], n.ID)
				written[n.ID] = n.WrittenAt
			}
		}
	}
	byMissed := map[string][]string{} // This groups the recipients by the notices that they missed.
	for _, who := range slices.Sorted(maps.Keys(missed)) {
		key := strings.Join(missed[who], " ")
		byMissed[key] = append(byMissed[key], who)
	}
	for _, key := range slices.Sorted(maps.Keys(byMissed)) {
		ids := strings.Fields(key)
		text := fmt.Sprintf("Notice %s did not reach %s, because nobody approved the draft before it became outdated and Andon withdrew it.",
			key, words.AndFew(byMissed[key], maxNamed))
		if len(ids) > 1 {
			text = fmt.Sprintf("None of %d draft notices (%s) reached %s, because nobody approved them before they became outdated and Andon withdrew them.",
				len(ids), words.Few(ids, maxNamed), words.AndFew(byMissed[key], maxNamed))
		}
		out = append(out, api.Sentence{At: written[ids[0]], Text: text})
	}
	return out
}

// wasWithdrawnByAndon reports whether Andon itself withdrew a notice.
func (f *Facts) wasWithdrawnByAndon(n *notice.Notice) bool {
	return n.WithdrawnBy != "" && n.WithdrawnBy == f.System
}

// describeUnresolvedNotices lists who was not notified. It then lists the notices that are still drafts, that an
// operator withdrew, or that a contact has not received or acknowledged.
func (f *Facts) describeUnresolvedNotices() []api.Sentence {
	var out []unresolvedNotice
	for i := range f.Notices {
		n := &f.Notices[i]
		switch {
		case f.wasWithdrawnByAndon(n):
		case n.WithdrawnBy != "":
			text := "Notice " + n.ID + " to " + n.Whom() + " was withdrawn before it was approved."
			out = append(out, unresolvedNotice{n, api.Sentence{At: n.WrittenAt, Text: text}})
		case n.Waits():
			text := "Notice " + n.ID + " to " + n.Whom() + " is still waiting for approval."
			out = append(out, unresolvedNotice{n, api.Sentence{At: n.WrittenAt, Text: text}})
		default:
			problems := listDeliveryProblems(n)
			if text := f.describeUnacknowledged(n); text != "" {
				problems = slices.Insert(problems, 0, text)
			}
			if len(problems) > 0 {
				text := "Notice " + n.ID + " to " + n.Whom() + ": " + strings.Join(problems, ", and ") + "."
				out = append(out, unresolvedNotice{n, api.Sentence{
					At:      n.ReleasedAt,
					Text:    text,
					Entries: []uint64{n.Order},
				}})
			}
		}
	}
	return slices.Concat(f.describeOrgsWithoutContact(), f.describeMissedNotices(), f.groupByAudience(out))
}

// describeOrgsWithoutContact names the affected organizations that have no contact. It leaves out those that got a
// notice while they still had one.
func (f *Facts) describeOrgsWithoutContact() []api.Sentence {
	orgs := slices.DeleteFunc(slices.Clone(f.NoContact), func(org string) bool {
		return slices.ContainsFunc(f.Notices, func(n notice.Notice) bool { return slices.Contains(n.Orgs, org) })
	})
	if len(orgs) == 0 {
		return nil
	}
	return []api.Sentence{{
		Text: "No notice was addressed to " + words.Plural(int64(len(orgs)), "affected organization") +
			" without a contact: " + words.Few(orgs, maxNamed) + ".",
	}}
}
