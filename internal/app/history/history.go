// Package history tells what an exported ledger records, without a control plane.
//
// It returns nothing of a file that the public key does not verify. Entries are described by the
// same code as in the control plane's log, so operators have their names.
package history

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/ledger"
)

// History is the content of a verified export.
type History struct {
	Last time.Time // of the last entry
	// Extract is set for the export of an incident. No state can be computed from a part of a
	// ledger, so its entries have their type and body as text, and operators only their ids.
	Extract bool

	state *state.State
	lines []line
}

// line is an entry, and what it is about.
type line struct {
	loosens bool // it removes entries from a list, or lifts a correction or excepts callers from it
	api.LogEntry
	about state.Subject
	ids   []string // of everything that it is about; a list as in mention.List
}

// Read verifies an export of a ledger or of an incident, and reads it. The error is a *ledger.Fault
// if the file is not what was signed. o has the checkpoint and the witnesses that a whole ledger must
// agree with; they do not apply to the export of an incident.
func Read(ctx context.Context, file io.ReadSeeker, v note.Verifier, o ledger.VerifyOptions) (*History, error) {
	in := bufio.NewReader(file)
	if ledger.IsExtract(in) {
		return readExtract(ctx, in, v)
	}
	if _, err := ledger.VerifyExport(ctx, in, v, o); err != nil { // so that no forged entry is folded
		return nil, err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, fmt.Errorf("cannot rewind the audit log export to read it again; use a regular file: %w", err)
	}
	h := &History{state: state.New()}
	o.Each = h.add
	if _, err := ledger.VerifyExport(ctx, file, v, o); err != nil {
		return nil, err
	}
	h.addReferences()
	h.explainContainments()
	for i := range h.lines {
		l := &h.lines[i]
		l.Text = h.state.Book().MarkExercise(l.Text, l.about.Signal, l.about.Case, l.Incidents)
	}
	return h, nil
}

// addReferences completes the lines at the end, since later entries say what earlier ones were about.
func (h *History) addReferences() {
	s, names := h.state, map[string]string{}
	for id := range s.Operators { // a later account may have the same name
		names[id] = s.LabelOf(id)
	}
	for i := range h.lines {
		l := &h.lines[i]
		l.Name = names[l.Actor]
		refs := s.References(l.Seq, l.about)
		l.ids, l.Incidents = distinct(l.ids, refs.IDs), distinct(l.Incidents, refs.Incidents)
	}
}

func readExtract(ctx context.Context, in io.Reader, v note.Verifier) (*History, error) {
	var text bytes.Buffer
	if _, err := ledger.VerifyExtract(ctx, io.TeeReader(in, &text), v); err != nil {
		return nil, err
	}
	h := &History{Extract: true, state: state.New()}
	for row := range bytes.Lines(text.Bytes()) {
		if e, err := ledger.Decode(bytes.TrimSuffix(row, []byte("\n"))); err == nil { // the other lines are proofs
			h.lines = append(h.lines, line{Seq: e.Seq, At: e.At.UTC(), Type: e.Type, Actor: e.Actor, Text: e.Type + " " + string(e.Body)})
		}
	}
	return h, nil
}

// add folds the next entry.
func (h *History) add(e ledger.Entry) error {
	h.Last = e.At
	s := h.state
	if _, err := s.Fold(e); err != nil {
		return fmt.Errorf("the export passed verification, but this release of Andon cannot read entry %d (%s); try a newer release: %w", e.Seq, e.Type, err)
	}
	about, err := state.About(e)
	if err != nil {
		return err
	}
	told := s.Tell(e)
	l := line{about: about, Seq: e.Seq, At: e.At.UTC(), Type: e.Type, Actor: e.Actor, Text: told.Line() + basis(s, e)}
	l.Incidents = s.References(e.Seq, about).Incidents // they stay if a correction moves to another incident later
	if e.Type == entry.TypeListPut {
		if b, err := api.Read[entry.ListBody](e.Body); err == nil {
			l.loosens = b.Action == "removed" || b.Removed > 0
		}
	}
	l.loosens = l.loosens || e.Type == entry.TypeLifted || e.Type == entry.TypeExcepted
	if about.Credential == "" {
		l.ids = told.Refs
	}
	l.addDetails(s, e)
	h.lines = append(h.lines, l)
	return nil
}

// basis returns the grounds that the entry of a decision records; "" for other entries.
func basis(s *state.State, e ledger.Entry) (text string) {
	if e.Type != incident.TypeDecisionOpened && e.Type != incident.TypeDecisionMade {
		return ""
	}
	var b incident.DecisionMadeBody // an opening has only some of its members
	_ = json.Unmarshal(e.Body, &b)  // the state has read it
	var rejected []string
	if d := s.Decision.All.Get(b.ID); d != nil && e.Type == incident.TypeDecisionMade {
		for i, o := range d.Options {
			if i+1 != b.Option {
				rejected = append(rejected, fmt.Sprintf("option %d, %s", i+1, o.Title))
			}
		}
	}
	add := func(label string, values ...string) {
		for _, v := range values {
			if v != "" {
				text += "; " + label + ": " + v
			}
		}
	}
	add("why not narrower", b.NotNarrower)
	add("why not broader", b.NotBroader)
	add("not chosen", rejected...)
	add("lift when", b.Criteria...)
	add("known", b.Known)
	add("missing", b.Missing)
	return text
}

// distinct returns the ids in some lists, each once.
func distinct(lists ...[]string) []string {
	all := slices.DeleteFunc(slices.Concat(lists...), func(id string) bool { return id == "" })
	return slicesx.SortUnique(all)
}

// All returns all entries, the oldest first.
func (h *History) All() []api.LogEntry { return h.entries(func(*line) bool { return true }) }

func (h *History) entries(want func(*line) bool) []api.LogEntry {
	out := []api.LogEntry{}
	for i := range h.lines {
		if want(&h.lines[i]) {
			out = append(out, h.lines[i].LogEntry)
		}
	}
	return out
}
