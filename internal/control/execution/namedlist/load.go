package namedlist

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	named "andon/internal/lib/list"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/store"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) loadRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.PutList, c.putList),
	}
}

const (
	maxByHand = 1000 // entries in one request that count as changed by hand
	maxNamed  = 5    // entries in one request that its approvers see by name
)

func hexHashes(hashes []uint64) []string {
	out := make([]string, len(hashes))
	for i, h := range hashes {
		out[i] = hex.EncodeToString(binary.BigEndian.AppendUint64(nil, h))
	}
	return out
}

// listFormats are the allowed values of format.
var listFormats = []string{"auto", "lines"}

// putList creates a list, or replaces it, from the text in the body.
func (c *Service) putList(cl *core.Call) (api.List, error) {
	name := cl.R.PathValue("name")
	q := cl.R.URL.Query()
	if err := checkListName(name); err != nil {
		return api.List{}, err
	}
	if f := q.Get("format"); f != "" && !slices.Contains(listFormats, f) {
		return api.List{}, core.BadQuery("format", strconv.Quote(api.Short(f))+" is not a supported list format.", listFormats...)
	}
	reason, err := cl.ListReason(q)
	if err != nil {
		return api.List{}, err
	}
	if err := plainText(cl.R.Header); err != nil {
		return api.List{}, err
	}
	before := c.RevisionNow()
	load, warnings, created, err := c.loadList(cl, name, reason, q)
	if err != nil {
		return api.List{}, c.ifWaiting(err, slices.Concat(cl.PastedWarnings(), warnings), textRead(name, load)...)
	}
	c.fleet.Settle(cl.R.Context(), before)
	if created {
		cl.Status = http.StatusCreated
		cl.SetLocation(ops.GetList.Spec, name)
	}
	v, err := c.ListView(name)
	if err != nil {
		return api.List{}, err
	}
	v.Load = load
	v.Warnings = slices.Concat(cl.PastedWarnings(), warnings, c.fleet.ListWarnings(name))
	return v, nil
}

// loadList reads the text of a list and puts it in force as far as it needs no approval.
func (c *Service) loadList(cl *core.Call, name, reason string, q url.Values) (load *api.ListLoad, warnings []api.Warning, created bool, err error) {
	confirmed, err := cl.Flag("confirm", "true")
	if err != nil {
		return nil, nil, false, err
	}
	keep, err := cl.Flag("keep_removed", "true")
	if err != nil {
		return nil, nil, false, err
	}
	dropAdded, err := cl.Flag("drop_added", "true")
	if err != nil {
		return nil, nil, false, err
	}
	release, err := c.takeTurn()
	if err != nil {
		return nil, nil, false, err
	}
	defer release()
	dimension, err := c.listDimension(name, q.Get("dimension"))
	if err != nil {
		return nil, nil, false, err
	}
	old := core.Read(c.Core, func(s *state.State) *state.ListRecord {
		return s.Lists[name]
	})
	o := named.Options{Format: named.Format{Column: q.Get("column"), Lines: q.Get("format") == "lines", Strict: q.Get("format") == "auto"}, Keep: keep}
	if old != nil {
		if o.Like, err = c.Store.set(old.Digest); store.IsUnavailable(err) {
			return nil, nil, false, unreadable(name, err)
		} else if err != nil {
			o.Like = nil // lost: the changes are unknown
		} else {
			o.Cleared = old.ClearedHashes()
		}
	}
	check := c.checkEntries(cl, dimension)
	o.Entry = check.entry
	u := &upload{body: cl.R.Body, rc: http.NewResponseController(cl.W), sum: sha256.New()}
	set, report, err := named.Load(dimension, u, o)
	u.rc.SetWriteDeadline(time.Now().Add(uploadPause + core.MaxCommandWait))
	if err != nil {
		return nil, nil, false, uploadProblem(err)
	}
	b := entry.ListBody{Action: "loaded", Source: hex.EncodeToString(u.sum.Sum(nil)), Reason: reason, Names: int64(report.Entries), Added: int64(report.Added), Compared: o.Like != nil}
	has := check.pseudonyms.in(set)
	load = &api.ListLoad{Added: b.Added, Column: report.Column, OrgColumn: report.OrgColumn, First: report.First, Last: report.Last, Comments: report.Comments, Back: report.Back}
	if b.KeepsAdded = b.Compared && !dropAdded; b.KeepsAdded {
		fromFile := set
		if set, load.Kept, err = keepAddedByHand(old, o.Like, fromFile); err != nil {
			return nil, nil, false, err
		}
		if b.Names += load.Kept; set != fromFile && has.known && old.Pseudonyms {
			has = c.Store.pseudonymsAfter(old, set, has.all)
		}
	}
	if b.Compared {
		added, removed := set.Since(o.Like)
		if load.Removed = int64(removed); added+removed > 0 && old.Body.Names > 0 {
			load.Removed = max(old.Names()-(b.Names-b.Added), 0)
		}
		// Another spelling of a user is no new entry, but it changes the content, and so may need approvals.
		b.Added, b.Removed = max(load.Added, int64(min(added, 1))), max(load.Removed, int64(min(removed, 1)))
	}
	warnings = append(c.loadWarnings(old, o, report), check.warnings()...)
	if load.Kept > 0 {
		warnings = append(warnings, keptWarning(name, load.Kept))
	}
	warnings = append(warnings, overturnedWarnings(name, c.overturnedOn(cl.R.Context(), name, set, o.Like))...)
	if b.Compared {
		if err := c.confirmShrink(old, load.Removed, confirmed); err != nil {
			return nil, nil, false, err
		}
		ended, err := c.overruleByLoad(cl, old, set)
		if err != nil {
			return nil, nil, false, err
		}
		if warnings = append(warnings, ended...); b.Added+b.Removed == 0 && (!old.Pseudonyms || has.possible()) {
			c.Store.remember(old.Digest, has)
			return load, warnings, false, nil // unchanged
		}
		done := ""
		if b, done, err = c.loadFirst(cl, old, set, o.Like, has, b); err != nil {
			return nil, nil, false, err
		}
		if done != "" {
			_, err = c.changeList(cl, name, set, has, b)
			return load, warnings, false, partly(done, warnings, err)
		}
	}
	created, err = c.changeList(cl, name, set, has, b)
	return load, warnings, created, err
}

// textRead tells approvers which text a load has read. The entries that it removes are known only
// by their hashes.
func textRead(name string, l *api.ListLoad) []api.ActChange {
	if l == nil {
		return nil
	}
	from := "lines"
	if l.Column != "" {
		from = "column " + l.Column
	}
	return []api.ActChange{{What: api.ChangeChanges, Subject: "list " + name,
		Then: fmt.Sprintf("is loaded from a file (%s, from %s to %s), and entries that are not in the file are removed", from, api.Short(l.First), api.Short(l.Last))}}
}

// partly adds to the error of a load what it has done before. A refusal of the rest has no other
// place for the warnings than its text.
func partly(done string, warnings []api.Warning, err error) error {
	var w *core.PendingError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &w):
		return &core.PendingError{ID: w.ID, Done: done}
	}
	p := *api.AsProblem(err)
	p.Detail = "The list was only partly updated: " + done + ". " + p.Detail
	for _, x := range warnings {
		p.Detail += " Warning: " + x.Detail
	}
	return &p
}

// listChange returns whether a version adds, removes, or may do both.
func listChange(b *entry.ListBody) string {
	switch {
	case b.Action != "loaded" || !b.Compared:
		return b.Action
	case b.Removed == 0:
		return "added"
	case b.Added == 0:
		return "removed"
	}
	return b.Action
}

// confirmShrink refuses a load that would remove most of a list in use, until it is confirmed:
// the text is probably another file.
func (c *Service) confirmShrink(old *state.ListRecord, removed int64, confirmed bool) error {
	naming := core.Read(c.Core, func(s *state.State) []string {
		return naming(s)[old.Name]
	})
	if len(naming) == 0 || confirmed || removed == 0 || 2*removed < old.Names() {
		return nil
	}
	p := api.NewProblem("list_shrinks", fmt.Sprintf("The list %s has %d entries, and this file would remove %d of them. Nothing was changed, because corrections use the list (%s).", old.Name, old.Names(), removed, someNames(naming)))
	p.Field, p.Hint = "confirm", "Check that you chose the right file, and then load it again with --yes (API: confirm=true)."
	return p
}

// loadFirst puts the part of a load in force that needs no approval, while the rest waits
// for approvals. done says what was put in force; "" if nothing was.
func (c *Service) loadFirst(cl *core.Call, old *state.ListRecord, set, was *named.Set, has pseudonyms, b entry.ListBody) (rest entry.ListBody, done string, err error) {
	name := old.Name
	var grows bool
	var split bool
	c.View(func(s *state.State) {
		waits := func(change string) bool {
			rs := ListLoosens(s, name, change)
			return len(rs) > 0 && core.Ask(s, Loosening(s, rs)...).Approvals > 0
		}
		grows = len(ListLoosens(s, name, "added")) > 0
		shrinks := len(ListLoosens(s, name, "removed")) > 0
		split = b.Added > 0 && b.Removed > 0 && (!grows && waits("removed") || grows && !shrinks && waits("added"))
	})
	if split {
		first := entry.ListBody{Action: "added", Changed: b.Added, Names: old.Names() + b.Added, Reason: b.Reason, Compared: true}
		if grows {
			first.Action, first.Changed, first.Names = "removed", b.Removed, old.Names()-b.Removed
		}
		next, err := set.Both(was, grows)
		if err == nil {
			if has.known {
				has = c.Store.pseudonymsAfter(old, next, has.all)
			}
			if _, err = c.changeList(cl, name, next, has, first); err != nil {
				return b, "", err
			}
			done = words.Plural(first.Changed, "entry") + map[bool]string{true: " was ", false: " were "}[first.Changed == 1] + first.Action
			if grows {
				b.Removed = 0
			} else {
				b.Added = 0
			}
		} else if !errors.Is(err, named.ErrEmpty) {
			return b, "", api.BadField("body", describeInputError(err))
		}
	}
	return b, done, nil
}

func someNames(ids []string) string {
	out := strings.Join(ids[:min(len(ids), 3)], ", ")
	if n := len(ids) - 3; n > 0 {
		out += fmt.Sprintf(" (and %d more)", n)
	}
	return out
}

// someLines says how many rows there are, and where: "2 lines of the file (4, 9)".
func someLines(r named.Rows) string {
	numbers := slicesx.Map(r.Lines, strconv.Itoa)
	if r.Count > len(numbers) {
		numbers = append(numbers, "…")
	}
	if r.Count == 1 {
		return "line " + numbers[0] + " of the file"
	}
	return fmt.Sprintf("%d lines of the file (%s)", r.Count, strings.Join(numbers, ", "))
}

// rowWarnings describes rows and columns that may not have been read as they were meant.
func rowWarnings(r *named.Report) (out []api.Warning) {
	if r.Tabular > 0 {
		out = append(out, api.Warning{Code: "list_table", Field: "body", Detail: fmt.Sprintf("Line %d looks like a table row, but was loaded as one list entry. Choose a column with --column (API: column), or use format=auto to reject such files.", r.Tabular)})
	}
	if r.Heading != "" && r.Entries == 1 {
		out = append(out, api.Warning{Code: "list_header", Field: "body", Detail: fmt.Sprintf("The list's only entry, %q, looks like a column header, so the file may contain no callers. Export the file again with its rows, and load that.", api.Short(r.Heading))})
	} else if r.Heading != "" {
		out = append(out, api.Warning{Code: "list_header", Field: "column", Detail: fmt.Sprintf("The file's first row, %q, was loaded as a list entry. If it is a header, delete the row, or add --column %s (API: column=%[2]s).", api.Short(r.Heading), strconv.Quote(api.Short(r.Heading)))})
	}
	if r.Unclear != "" {
		out = append(out, api.Warning{Code: "list_header", Field: "column", Detail: words.Capital(r.Unclear) + ". Choose the right column with --column (API: column)."})
	}
	if r.Repeated > 0 {
		out = append(out, api.Warning{Code: "list_header", Field: "column", Detail: fmt.Sprintf("The list may have been loaded from the wrong column, because %q has the same value in most rows (%d). Choose another with --column (API: column).", api.Short(r.Column), r.Repeated)})
	}
	if r.WithoutOrg.Count > 0 {
		out = append(out, api.Warning{Code: "other_orgs", Field: "body", Detail: fmt.Sprintf("The column %q is empty on %s, so those entries match that user name in every organization.", api.Short(r.OrgColumn), someLines(r.WithoutOrg))})
	}
	if r.Comments > 0 {
		out = append(out, api.Warning{Code: "list_comments", Field: "body", Detail: fmt.Sprintf("Lines that start with # were skipped as comments (%d in total). To load them as list entries, add --lines (API: format=lines).", r.Comments)})
	}
	if r.Joined.Count > 0 {
		out = append(out, api.Warning{Code: "list_table", Field: "body", Detail: fmt.Sprintf("List entries may be missing, because a quoted value continues through %s. If those are separate rows, remove the quotation marks, and load the file again.", someLines(r.Joined))})
	}
	if r.Quoted.Count > 0 {
		out = append(out, api.Warning{Code: "list_table", Field: "body", Detail: fmt.Sprintf("The list entries on %s were loaded with their quotation marks, so they do not match the plain ID. For a CSV file, use --column 1 instead of --lines (API: column=1).", someLines(r.Quoted))})
	}
	if r.Several.Count > 0 {
		out = append(out, api.Warning{Code: "spreadsheet_row", Field: "body", Detail: fmt.Sprintf("Cells such as %q on %s seem to contain several IDs. Each cell was loaded as one list entry, which matches none of the separate IDs. If that is wrong, put each ID in its own row, and load the file again.", api.Short(r.SeveralFirst), someLines(r.Several))})
	}
	if r.Grouped.Count > 0 {
		out = append(out, api.Warning{Code: "spreadsheet_row", Field: "body", Detail: fmt.Sprintf("The numbers on %s seem to have thousands separators. They were loaded with their commas, so they do not match the plain ID. Save the column without separators, with one ID per row, and load the file again.", someLines(r.Grouped))})
	}
	if r.Totals.Count > 0 {
		out = append(out, api.Warning{Code: "spreadsheet_row", Field: "body", Detail: fmt.Sprintf("The list entries on %s look like totals or a repeated header. If they are not callers, delete them, and load the file again.", someLines(r.Totals))})
	}
	if r.Empty.Count > 0 {
		out = append(out, api.Warning{Code: "spreadsheet_row", Field: "body", Detail: fmt.Sprintf("The column %q is empty on %s, so no list entry was loaded from there.", api.Short(r.Column), someLines(r.Empty))})
	}
	return out
}

// loadWarnings describes what may be a mistake in an accepted text.
func (c *Service) loadWarnings(old *state.ListRecord, o named.Options, r *named.Report) (out []api.Warning) {
	out = append(rowWarnings(r), markupWarnings(r)...)
	if r.StayOff.Count > 0 {
		out = append(out, api.Warning{Code: "list_back", Field: "body", Detail: fmt.Sprintf("The entries on %s were skipped, because an operator removed them from the list permanently. Add them manually if they belong on the list.", someLines(r.StayOff))})
	}
	if old != nil && o.Like == nil && slices.Contains(slices.Collect(maps.Values(old.ClearedHashes())), true) {
		out = append(out, api.Warning{Code: "list_back", Field: "body", Detail: "Entries that were removed permanently may be back on the list, because its previous content cannot be read. Check for them, and remove them again."})
	}
	if r.BackCount == 0 || old == nil {
		return out
	}
	said := "They are back on the list. To leave such entries out, add --keep-removed (API: keep_removed=true)."
	if o.Keep {
		said = "They were left out, and this load removes any of them that are on the list now."
	}
	var names []string
	for _, e := range r.Back[:min(len(r.Back), 5)] {
		text := e
		if hashes, err := o.Like.Hashes(e); err == nil {
			for _, h := range hashes {
				if by, ok := old.Cleared[h]; ok {
					c.View(func(s *state.State) {
						text = fmt.Sprintf("%s (on %s by %s)", e, by.At.Format(time.DateOnly), OperatorName(s, by.By))
					})
				}
			}
		}
		names = append(names, text)
	}
	if n := r.BackCount - len(names); n > 0 {
		names = append(names, fmt.Sprintf("%d more", n))
	}
	return append(out, api.Warning{Code: "list_back", Field: "body", Detail: fmt.Sprintf("The file contains entries that an operator removed from the list earlier: %s. %s", strings.Join(names, ", "), said)})
}

// unwaited returns a context whose command does not wait for gateways. Callers that hold
// the turn wait after releasing it.
func unwaited(ctx context.Context) context.Context {
	return context.WithValue(ctx, core.WaitKey{}, nil)
}

// changeList stores a set and writes to the ledger that it is now the list. created reports
// whether there was no list of this name. The caller has the turn. entries are those that change,
// if they are known and few.
func (c *Service) changeList(cl *core.Call, name string, set *named.Set, has pseudonyms, b entry.ListBody, entries ...string) (created bool, err error) {
	old := core.Read(c.Core, func(s *state.State) *state.ListRecord {
		return s.Lists[name]
	})
	b.HasPairs = set.HasPairs()
	if b.HasPairs {
		err = core.Read(c.Core, func(*state.State) error {
			return c.registry.RequireProtocol(correction.PairProtocol, "A list of users with their organizations")
		})
		if err != nil {
			return false, err
		}
	}
	if b.List, err = c.Store.Put(set); err != nil {
		c.Log.Error("cannot write a caller list to disk, so the list was not changed", "list", name, "error", err)
		return false, api.NewProblem("unavailable", "The list was not changed, because the control plane cannot write it to disk. Check the control plane's log for the cause.")
	}
	c.Store.remember(b.List.Digest, has)
	b.List.Name, b.List.Pseudonyms = name, has.possible()
	if b.List.Pseudonyms && old != nil && b.Action != "loaded" {
		b.PseudonymKey = old.Body.PseudonymKey
	}
	if b.List.Pseudonyms && b.PseudonymKey == "" {
		b.PseudonymKey = c.registry.PseudonymKey()
	}
	id := ""
	_, err = c.Execute(unwaited(cl.R.Context()), cl.Op.ID, func(s *state.State, at time.Time) (drafts []core.Draft, err error) {
		now := s.Lists[name]
		created = now == nil
		if now != old { // only possible if another process writes to the ledger
			return nil, api.NewProblem("unavailable", "Your change was not applied, because the list has changed in the meantime. Check the list, and try again.")
		}
		if rs := ListLoosens(s, name, listChange(&b)); len(rs) > 0 {
			what := ListWhat{Was: old.Digest, Put: b}
			what.Names = slicesx.Map(rs, func(r *state.Record) string { return r.ID })
			w := core.Wanted{Questions: Loosening(s, rs), Do: "list", Subject: "list " + name, Says: listSays(&b, old) + "; used by " + someNames(what.Names), What: what, Reason: b.Reason,
				Independent: what.independentOf}
			drafts, id, err = c.DraftAct(s, cl.Op, w, at)
			return drafts, err
		}
		return []core.Draft{{Kind: entry.TypeListPut, Body: b}}, CheckOrderSize(s, state.EncodedSize(b.List))
	})
	if err == nil && id != "" {
		if set.Dimension() == "users" {
			entries = slicesx.Map(entries, func(entry string) string {
				org, user := correction.SplitPair(entry)
				return correction.JoinPair(org, cl.Pseudonymizer.User(user))
			})
		}
		if len(entries) > 0 {
			c.keepNames(id, changedNames{List: name, Removed: b.Action == "removed", Entries: entries})
		}
		err = &core.PendingError{ID: id}
	}
	var p *api.Problem
	if err == nil || errors.As(err, &p) { // otherwise the ledger may have it, and a later change cleans up
		c.ClearStore()
	}
	return created, err
}

// listSays describes a change of a list for its approvers. The ledger keeps the text, so it names
// no entries, and not how many there will be: other commands can change that meanwhile.
func listSays(b *entry.ListBody, old *state.ListRecord) string {
	added, removed := changeOf(b)
	switch {
	case b.Action == "added":
		return fmt.Sprintf("add %s to the list %s", words.Plural(added, "entry"), b.List.Name)
	case b.Action == "removed":
		return fmt.Sprintf("remove %s from the list %s", words.Plural(removed, "entry"), b.List.Name)
	case !b.Compared:
		return fmt.Sprintf("replace the unreadable list %s, which had %d entries, with %d entries", b.List.Name, old.Names(), b.Names)
	}
	return fmt.Sprintf("load the list %s from a file: +%d −%d", b.List.Name, added, removed)
}

// changeOf returns how many entries a version adds and removes.
func changeOf(b *entry.ListBody) (added, removed int64) {
	switch b.Action {
	case "added":
		return b.Changed, 0
	case "removed":
		return 0, b.Changed
	}
	return b.Added, b.Removed
}
