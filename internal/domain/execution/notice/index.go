package notice

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

// Listed has enough of a notice to skip it without loading it.
type Listed struct {
	ID    string
	About string // its incident, or else its thread
}

// Personal lists the personal values of a notice, which are typed text and email addresses.
type Personal struct {
	ID          string
	WrittenAt   time.Time
	Commitments []string
}

type release struct {
	Listed
	at time.Time // the latest time of all releases so far, so that the list stays sorted if the clock goes back
}

func (n *Notice) describe() Listed { return Listed{n.ID, cmp.Or(n.Incident, n.Thread)} }

// isForStatusPages reports whether a notice belongs on the public page or an org's page once it is released.
func (n *Notice) isForStatusPages() bool {
	return !n.Exercise && n.Kind != Test && (n.Public || len(n.Orgs) > 0 && n.Thread != "")
}

// makeStepKey is unambiguous, because the ID of a run has no space.
func makeStepKey(run, step string) string { return run + " " + step }

// insert adds a new notice and indexes it.
func (b *Book) insert(n *Notice) {
	paged.Set(&b.byID, n.ID, n)
	paged.Append(&b.list, n.describe())
	if n.Thread != "" {
		paged.AppendTo(&b.byThread, n.Thread, n.ID)
	}
	if n.Run != "" {
		paged.AppendTo(&b.byStep, makeStepKey(n.Run, n.Step), n.ID)
	}
	for _, contact := range n.To {
		if n.Case != "" && n.Kind == First {
			paged.AppendTo(&b.byCase, n.Case, contact)
		}
		if n.Kind == Test {
			b.tested[contact] = timex.Later(b.tested[contact], n.WrittenAt)
		}
	}
	if n.Commitment == "" && len(n.Addressees) == 0 {
		return
	}
	commitments := []string{n.Commitment}
	for _, a := range n.Addressees {
		commitments = append(commitments, a.Commitment)
	}
	paged.Append(&b.personal, Personal{n.ID, n.WrittenAt, commitments})
}

func (b *Book) indexRelease(n *Notice) {
	at := n.ReleasedAt
	if count := paged.Len(&b.releases); count > 0 {
		at = timex.Later(at, paged.At(&b.releases, count-1).at)
	}
	paged.Append(&b.releases, release{n.describe(), at})
}

// Of returns the notices of a thread in the order of writing.
func (b *Book) Of(thread string) []*Notice { return b.load(paged.Value(&b.byThread, thread)) }

// OfStep returns the notices that a step of a playbook run has written.
func (b *Book) OfStep(run, step string) []*Notice {
	return b.load(paged.Value(&b.byStep, makeStepKey(run, step)))
}

func (b *Book) load(ids []string) []*Notice { return slicesx.Map(ids, b.Get) }

// ListPaged returns the contacts that got a page about a triage case.
func (b *Book) ListPaged(triageCase string) []string { return paged.Value(&b.byCase, triageCase) }

// Published loads all notices that belong on a status page, in the order of their release.
func (b *Book) Published() []*Notice { return slices.Collect(paged.Values(&b.byID, &b.published)) }

// CountPublished returns how many notices Published would load.
func (b *Book) CountPublished() int { return paged.Len(&b.published) }

// ListPersonal yields the notices that have or had personal values, oldest first.
func (b *Book) ListPersonal() iter.Seq[Personal] { return paged.All(&b.personal) }

// ListAll yields all notices, newest first. Stop as early as you can.
func (b *Book) ListAll() iter.Seq[Listed] {
	return func(yield func(Listed) bool) {
		for _, n := range paged.Backward(&b.list) {
			if !yield(n) {
				return
			}
		}
	}
}

// ListWaiting yields the drafts, newest first.
func (b *Book) ListWaiting() iter.Seq[Listed] {
	found := map[Listed]bool{}
	for _, n := range b.Waiting {
		found[n.describe()] = true
	}
	return sortNewestFirst(found)
}

// ListCurrent yields at least the notices that are being delivered, promise an update or were released since a time,
// newest first.
func (b *Book) ListCurrent(since time.Time) iter.Seq[Listed] {
	found := map[Listed]bool{}
	for _, n := range b.Unsettled {
		found[n.describe()] = true
	}
	for _, n := range b.Promised {
		found[n.describe()] = true
	}
	for _, r := range paged.Backward(&b.releases) {
		if r.at.Before(since) {
			break
		}
		found[r.Listed] = true
	}
	return sortNewestFirst(found)
}

func sortNewestFirst(set map[Listed]bool) iter.Seq[Listed] {
	return slices.Values(slices.SortedFunc(maps.Keys(set), func(a, b Listed) int {
		return cmp.Or(cmp.Compare(len(b.ID), len(a.ID)), cmp.Compare(b.ID, a.ID))
	}))
}
