package correct

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/control/state/past"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

func (c *Service) revertRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.RevertCorrections, c.revertCorrections),
	}
}

// InForce returns the active and scheduled corrections as operators set them, without what
// was learned since (links, acknowledgements) and review times.
func InForce(s *state.State, now time.Time) map[string]correction.Correction {
	out := map[string]correction.Correction{}
	for _, r := range s.Unended {
		if !r.Status(now).Ended() {
			out[r.ID] = asSet(r.Correction)
		}
	}
	return out
}

func asSet(c correction.Correction) correction.Correction {
	c.Links, c.Acknowledged, c.ReviewBy = nil, nil, time.Time{}
	c.NoReminder = false
	c.HasDefaultReview = false
	return c
}

// InForceDigest returns the digest of a set of corrections: SHA-256 of their JSON, by id.
func InForceDigest(cs map[string]correction.Correction) string {
	sum := sha256.Sum256(core.Body(cs)) // maps are encoded in order
	return hex.EncodeToString(sum[:])
}

// Past returns the requested earlier state.
func (c *Service) Past(ask *api.Restore) (*past.State, error) {
	return core.ReadPair(c.Core, func(s *state.State) (*past.State, error) {
		switch {
		case ask.Revision != nil:
			if *ask.Revision > s.Revision {
				return nil, api.BadField("revision", fmt.Sprintf("Policy revision %d does not exist yet. The current revision is %d.", *ask.Revision, s.Revision))
			}
			size, ok := s.Past.SizeOf(*ask.Revision)
			if !ok { // after a restore, revisions continue above the lost ones
				return nil, api.BadField("revision", fmt.Sprintf("Policy revision %d is not in the audit log, because it was lost when a backup was restored. Choose another revision.", *ask.Revision))
			}
			return s.Past.At(size), nil
		case ask.Before != "":
			seq, err := firstOf(s, ask.Before)
			if err != nil {
				return nil, err
			}
			return s.Past.At(seq), nil
		case ask.At.After(c.Cfg.Now()):
			return nil, api.BadField("at", "Corrections cannot be reverted to a time in the future.")
		case ask.At.IsZero():
			return s.Past.At(s.Size), nil
		}
		return s.Past.At(s.Past.SizeAt(ask.At)), nil
	})
}

// firstOf returns the entry that created a correction, or an incident's first correction.
func firstOf(s *state.State, name string) (uint64, error) {
	if r := s.Correction(name); r != nil {
		seq := r.History[0].Entry
		for _, id := range r.Held { // applied with it, and written before it
			seq = min(seq, s.Correction(id).History[0].Entry)
		}
		return seq, nil
	}
	first, found := paged.Value(&s.Summary.FirstNamed, name), paged.Get(&s.Summary.FirstNamed, name) != nil
	if in := s.Book().Incident(name); in != nil {
		for _, linked := range in.Corrections {
			if r := s.Correction(linked.ID); r != nil && (!found || r.History[0].Entry < first) {
				first, found = r.History[0].Entry, true
			}
		}
	}
	if found {
		return first, nil
	}
	return 0, api.BadField("before", strconv.Quote(api.Short(name))+" is not the ID of a correction, or of an incident that has corrections.")
}

// DiffTo returns the changes from s back to the state then, and the corrections that have
// expired since, which are not applied again.
func DiffTo(s *state.State, then *past.State, now time.Time) (entry.RestoredBody, []string) {
	b, ended := changesTo(s, then, now)
	b.Was = InForceDigest(InForce(s, now))
	return b, ended
}

// changesTo is DiffTo without the digest of the present state, which a preview does not need.
func changesTo(s *state.State, then *past.State, now time.Time) (b entry.RestoredBody, ended []string) {
	b = entry.RestoredBody{Revision: then.Revision, Entry: then.Size}
	was := make(map[string]correction.Correction, len(then.Corrections))
	var old, cur correction.Correction // outside the loop, since they are large and escape
	records := slices.Clone(s.Unended)
	for id := range then.Corrections {
		records = append(records, s.Correction(id))
	}
	for _, r := range state.SortCorrections(records) {
		stands := !r.Status(now).Ended()
		if _, stood := then.Corrections[r.ID]; !stood {
			if stands {
				b.Lift = append(b.Lift, r.ID)
			}
			continue
		}
		old, cur = asSet(then.Corrections[r.ID]), asSet(r.Correction)
		switch withoutOldStages(&old, r, stands); {
		case !old.ExpiresAt.IsZero() && !now.Before(old.ExpiresAt):
			if ended = append(ended, r.ID); stands {
				b.Lift = append(b.Lift, r.ID)
			}
			continue
		case !stands:
			b.Reinstate = append(b.Reinstate, old)
		case !sameSetting(&old, &cur):
			b.Change = append(b.Change, old)
		}
		was[r.ID] = old
	}
	b.Digest = InForceDigest(was)
	return b, ended
}

// sameSetting reports whether two corrections have the same encoding. Most are copies of each other,
// which shows sooner without encoding them.
func sameSetting(a, b *correction.Correction) bool {
	return reflect.DeepEqual(a, b) || bytes.Equal(core.Body(a), core.Body(b))
}

// CheckRestore returns an error if a restore cannot be carried out now.
func (c *Service) CheckRestore(s *state.State, b *entry.RestoredBody, now time.Time) error {
	if InForceDigest(InForce(s, now)) != b.Was {
		p := api.NewProblem("changed_since", "Nothing was reverted, because the active corrections have changed since the revert was requested.")
		p.Hint = "Check what the revert would do now with --preview, then run it again."
		return p
	}
	for _, id := range b.Lift {
		if err := s.InCustody(id, "lifted"); err != nil {
			return err
		}
	}
	weight := 0
	for _, set := range [][]correction.Correction{b.Reinstate, b.Change} {
		for i := range set {
			cor := set[i]
			if err := s.InCustody(cor.ID, "changed"); err != nil {
				return err
			}
			unreadable := core.Read(c.Core, func(*state.State) error { return c.registry.CheckReadable(&cor) })
			if err := cmp.Or(unreadable, c.preview.CheckLists(&cor), c.checkFingerprint(cor.Params.Filter)); err != nil {
				return fmt.Errorf("cannot revert correction %s: %w", cor.ID, err)
			}
			if _, err := correction.Compile([]correction.Correction{cor}); err != nil {
				return fmt.Errorf("cannot revert correction %s: %w", cor.ID, err)
			}
			weight += state.EncodedSize(&cor)
		}
	}
	return namedlist.CheckOrderSize(s, weight)
}

func (c *Service) doRestore(s *state.State, _ *state.Operator, b entry.RestoredBody, now time.Time) ([]core.Draft, error) {
	if err := c.CheckRestore(s, &b, c.EarliestNow()); err != nil {
		return nil, err
	}
	return []core.Draft{{Kind: entry.TypeRestored, Body: b}}, nil
}

// seenOf returns the incidents whose corrections a restore changes, as far as an operator may
// see them.
func seenOf(s *state.State, op *state.Operator, b *entry.RestoredBody) []string {
	return slices.DeleteFunc(s.IncidentsWith(b.Corrections()...), func(id string) bool { return !fleet.Knows(s, op, id) })
}

// nameOtherIncidents marks the corrections that belong to an open incident, unless that is the one of before.
func nameOtherIncidents(s *state.State, before string, v *api.Restored) {
	book := s.Book()
	own := book.Root(cmp.Or(book.IncidentOf(before), before))
	for _, lines := range [][]api.RestoreLine{v.Lift, v.Reinstate, v.Change} {
		for i := range lines {
			id := book.IncidentOf(lines[i].ID)
			if in := book.Root(id); in != nil && in != own && in.Status != incident.StatusClosed && slices.Contains(v.Incidents, id) {
				lines[i].Says += " (belongs to the open incident " + id + ")"
			}
		}
	}
}

// concealRestoreWarnings hides the details of the warnings if one can be about a correction that is hidden from an operator.
func (c *Service) concealRestoreWarnings(op *state.Operator, v *api.Restored) {
	c.View(func(s *state.State) {
		isHidden := func(line api.RestoreLine) bool { return s.HiddenFrom(op, line.ID) }
		if slices.ContainsFunc(slices.Concat(v.Reinstate, v.Change), isHidden) {
			v.Warnings = fleet.HiddenWarnings(v.Warnings)
		}
	})
}

func restoreLines(s *state.State, ids []string, cs []correction.Correction) []api.RestoreLine {
	out := []api.RestoreLine{}
	for _, id := range ids {
		out = append(out, api.RestoreLine{ID: id, Says: s.Describe(&s.Correction(id).Correction)})
	}
	for i := range cs {
		out = append(out, api.RestoreLine{ID: cs[i].ID, Says: s.Describe(&cs[i])})
	}
	return out
}

// addRevertedValues gives each line its correction after the revert, as far as an operator may see it.
func addRevertedValues(s *state.State, op *state.Operator, lines []api.RestoreLine, reverted []correction.Correction) {
	for i, cor := range reverted {
		if s.HiddenFrom(op, cor.ID) {
			cor = state.Conceal(cor)
		}
		lines[i].Correction = &cor
	}
}

// leftAlone lists other differences that a restore does not change: those of lists and
// keys.
func leftAlone(s *state.State, then *past.State) []string {
	out := []string{}
	for _, k := range s.KeyList {
		if !k.RevokedAt.IsZero() && s.Past.HadKey(k.ID, then.Size) {
			out = append(out, "API key "+k.ID+" was revoked and stays revoked")
		}
	}
	for name, l := range s.Lists {
		if then.Lists[name] != l.Digest {
			out = append(out, "list "+name+" has changed since then")
		}
	}
	for name := range then.Lists {
		if s.Lists[name] == nil {
			out = append(out, "list "+name+" was deleted")
		}
	}
	slices.Sort(out)
	return out[:min(len(out), 100)]
}

// revertCorrections restores an earlier state.
func (c *Service) revertCorrections(cl *core.Call, ask api.Restore) (api.Restored, error) {
	cl.Preview = ask.Preview
	n := 0
	for _, given := range []bool{ask.Revision != nil, !ask.At.IsZero(), ask.Before != ""} {
		if given {
			n++
		}
	}
	if n != 1 {
		return api.Restored{}, api.BadField("before",
			"Specify the state to revert to with exactly one of revision, at or before.", "revision", "at", "before")
	}
	if err := api.ReasonGiven(ask.Reason); err != nil && !ask.Preview {
		return api.Restored{}, err
	}
	glass, err := cl.BreakGlass()
	if err != nil {
		return api.Restored{}, err
	}
	then, err := c.Past(&ask)
	if err != nil {
		return api.Restored{}, err
	}
	var v api.Restored
	diff := DiffTo
	if ask.Preview {
		diff = changesTo
	}
	show := func(s *state.State, now time.Time) entry.RestoredBody {
		b, ended := diff(s, then, now)
		b.Reason = ask.Reason
		v = api.Restored{
			ToRevision: b.Revision,
			ToEntry:    b.Entry,
			Lift:       restoreLines(s, b.Lift, nil),
			Reinstate:  restoreLines(s, nil, b.Reinstate),
			Change:     restoreLines(s, nil, b.Change),
			Incidents:  seenOf(s, cl.Op, &b),
			EndedSince: append([]string{}, ended...),
			Left:       leftAlone(s, then),
			Digest:     b.Digest,
		}
		addRevertedValues(s, cl.Op, v.Reinstate, b.Reinstate)
		addRevertedValues(s, cl.Op, v.Change, b.Change)
		nameOtherIncidents(s, ask.Before, &v)
		return b
	}
	var planned entry.RestoredBody
	var unmet []api.Warning
	c.View(func(s *state.State) {
		planned = show(s, c.EarliestNow())
		unmet = warnOfUnmet(s, cl.Op, planned.Lift)
	})
	if ask.Preview {
		v.Warnings = append(unmet, c.preview.WarningsOf(slices.Concat(planned.Reinstate, planned.Change)...)...)
		c.concealRestoreWarnings(cl.Op, &v)
		return v, nil
	}
	if len(planned.Reinstate) == 0 { // what restricts again does not wait
		c.fleet.Probes().Before(cl.R.Context(), planned.Corrections()...)
	}
	err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		b := show(s, c.EarliestNow())
		left := ""
		if len(v.Left) > 0 {
			left = " A revert does not undo these changes: " + entry.Few(v.Left) + "."
		}
		if len(b.Lift)+len(b.Reinstate)+len(b.Change) == 0 {
			return core.Wanted{}, api.NewProblem("nothing_to_restore", fmt.Sprintf("There is nothing to revert, because no correction has changed since revision %d.", b.Revision)+left)
		}
		undone := ListUndoneByRevert(c.registry.Catalog(), s, &b, c.EarliestNow())
		if len(undone) > 0 {
			left = "; this overrides " + entry.Few(undone) + "." + left
		}
		return core.Wanted{
			Questions: append(ListLiftQuestions(s, undone...), RestoreQuestions(s, &b)...),
			Do:        "restore",
			Subject:   "state",
			Says:      restoreSays(s, &b) + left,
			What:      b,
			Reason:    ask.Reason,
			Glass:     glass,
			Tightens:  len(b.Lift)+len(b.Change)+len(undone) == 0 && !slices.ContainsFunc(b.Reinstate, isInstruction),
		}, nil
	})
	if err != nil {
		return api.Restored{}, err
	}
	ended := slicesx.Map(slices.Concat(v.Lift, v.Change), func(line api.RestoreLine) string { return line.ID })
	c.View(func(s *state.State) {
		v.Revision = s.Revision
		v.Done = true
		inForce := InForce(s, c.EarliestNow())
		maps.DeleteFunc(inForce, func(id string, _ correction.Correction) bool {
			return slices.Contains(ended, s.Correction(id).KeptFrom)
		})
		if got := InForceDigest(inForce); got != v.Digest {
			c.Alarm("after a revert, the active corrections do not match the earlier state that was requested", "digest", got, "then", v.Digest)
			v.Done = false
		}
	})
	v.Warnings = append(unmet, c.WarnOfKeptStops(ended)...)
	for _, line := range slices.Concat(v.Reinstate, v.Change) {
		v.Warnings = append(v.Warnings, c.preview.InForceWarnings(line.ID)...)
	}
	c.concealRestoreWarnings(cl.Op, &v)
	return v, nil
}

// RestoreQuestions returns the changes of a restore as questions to the authority rules. If
// it loosens anything, only those that loosen need approval. So does bringing back an instruction,
// which may have ended because nobody confirmed it.
func RestoreQuestions(s *state.State, b *entry.RestoredBody) []authority.Question {
	out := ListLiftQuestions(s, b.Lift...)
	for i := range b.Change { // it may loosen, since the earlier version may expire sooner
		r := s.Correction(b.Change[i].ID) // the current version is given up
		out = append(out, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()), core.Question(s, authority.Loosen, &b.Change[i], nil))
	}
	for i := range b.Reinstate {
		if len(b.Lift)+len(b.Change) > 0 && !isInstruction(b.Reinstate[i]) {
			continue
		}
		out = append(out, core.Question(s, authority.Tighten, &b.Reinstate[i], nil))
	}
	return out
}

func isInstruction(c correction.Correction) bool { return c.Params.Instruct != nil }
