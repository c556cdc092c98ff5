package thread

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"andon/internal/domain/execution/notice"
	"andon/internal/lib/words"
)

// Staff can follow an incident in the console, so their messages report only what they would not expect.

// digestForStaff identifies what staff are told about active restrictions. It stays the same while a restoration
// advances from stage to stage.
func digestForStaff(about []*Restriction) string {
	h := sha256.New()
	fmt.Fprintln(h, Clock(commonEnd(about)))
	for _, r := range about {
		x := *r.withAllNames()
		if r.isAdvancing() {
			x.Returned = nil
			x.Instead = nil // The last stage leaves no request to a fallback.
		}
		fmt.Fprintln(h, line(notice.Staff, &x), r.isAdvancing(), x.Instead, x.PublicReason, x.TakenOut)
	}
	return hex.EncodeToString(h.Sum(nil)[:12])
}

// isAdvancing reports whether a restriction is being lifted in stages, of which none was taken back.
func (r *Restriction) isAdvancing() bool { return len(r.Returned) > 0 && !r.Withdrawn && !r.Ended }

// leadWithChanges moves the new and changed lines of an update to staff into Changes, which their template puts first.
func (s *Situation) leadWithChanges(f *notice.Fields, about []*Restriction, before *notice.Notice) {
	active := slices.DeleteFunc(slices.Clone(about), func(r *Restriction) bool { return r.Ended })
	earlier := shownBy(before, active)
	var changed, unchanged []string
	for _, x := range items(notice.Staff, active) {
		mark := x.mark(before, earlier)
		if mark == "" {
			unchanged = append(unchanged, x.text)
			continue
		}
		changed = append(changed, x.text+mark)
		if mark == markChanged && !x.of[0].hasStages() {
			changed = append(changed, x.was(earlier)...)
		}
	}
	f.What = words.FewItems(unchanged, shownItems)
	f.Changes = slices.Concat(words.FewItems(changed, shownItems), words.FewItems(s.changes(notice.Staff, active, f, before, false), shownItems))
	if !earlier.Stages && slices.ContainsFunc(active, (*Restriction).isAdvancing) {
		f.Changes = append(f.Changes, "Further stages send no message. We will write when the restoration ends or is reversed")
	}
	if slices.Equal(earlier.Instead, f.Instead) {
		f.Differences = ""
	}
}

// describeKept tells staff what remains of an ended stop, as the end of its line.
func describeKept(audience string, r *Restriction) string {
	if audience != notice.Staff || !r.Ended || len(r.KeptAs) == 0 {
		return ""
	}
	return ". Faulty or untested versions stay stopped (" + words.Few(r.KeptAs, shownItems) + ")"
}
