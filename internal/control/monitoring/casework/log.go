package casework

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/recovery/measure"
	"andon/internal/ops"
	"andon/ledger"
)

const (
	logBatch = 500    // entries per read from the ledger
	logReads = 20_000 // entries checked for one page; a page with few hits is followed by another
)

// logQuery selects log entries.
type logQuery struct {
	actor, kind string
	since       time.Time
	words       []string // in lower case
}

// routine are types of entries that gateways cause all the time. They are only shown if
// requested.
var routine = []string{entry.TypeMeasured, measure.TypeVerified, assessment.TypeChanged, entry.TypeJoined, entry.TypeDescribed}

func (c *Service) logRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetLog, c.getLog),
	}
}

// wants reports whether an entry is selected.
func (q *logQuery) wants(s *state.State, e *ledger.Entry) bool {
	isWanted := func(actor string) bool {
		return actor == q.actor || strings.EqualFold(state.AccountName(s, actor), q.actor) || strings.EqualFold(s.NameOf(actor), q.actor)
	}
	switch {
	case q.actor != "" && !isWanted(e.Actor) && !isWanted(s.Requester(*e)):
		return false
	case q.kind == "":
		return !slices.Contains(routine, e.Type)
	}
	return e.Type == q.kind || strings.HasPrefix(e.Type, q.kind+".")
}

// finds reports whether an entry, as its reader sees it, contains all words.
func (q *logQuery) finds(v *api.LogEntry) bool {
	text := strings.ToLower(v.Text + "\n" + v.Name + "\n" + api.NameInSentences(v.Actor, v.Name) + "\n" + v.Type)
	return !slices.ContainsFunc(q.words, func(w string) bool { return !strings.Contains(text, w) })
}

// getLog lists who did what, as far as the reader may see it.
func (c *Service) getLog(cl *core.Call) (api.Log, error) {
	q := cl.Query()
	want := logQuery{actor: q.Get("actor"), kind: q.Get("type"), words: strings.Fields(strings.ToLower(q.Get("q")))}
	if q.Has("since") {
		since, err := time.Parse(time.RFC3339, q.Get("since"))
		if err != nil {
			return api.Log{}, core.BadQuery("since", strconv.Quote(api.Short(q.Get("since")))+" is not a valid time. Use RFC 3339, such as 2026-11-20T12:00:00Z.")
		}
		want.since = since
	}
	limit := q.Number("limit", 100)
	below := c.Cfg.Log.Size() // The entries before this one are still to be read.
	if after := q.Seq("after"); after != nil {
		below = min(below, *after)
	}
	page := api.Log{Entries: []api.LogEntry{}}
	for read := 0; below > 0; {
		if len(page.Entries) == limit || read >= logReads {
			page.Next = strconv.FormatUint(below, 10)
			break
		}
		var batch []ledger.Entry
		err := c.Cfg.Log.Read(cl.R.Context(), below-min(below, logBatch), below, func(e ledger.Entry) error {
			batch = append(batch, e)
			return nil
		})
		if err != nil {
			return api.Log{}, err
		}
		read += len(batch)
		c.View(func(s *state.State) {
			for _, e := range slices.Backward(batch) {
				if len(page.Entries) == limit {
					return
				}
				if e.At.Before(want.since) {
					below = 0 // The ledger is ordered by time.
					return
				}
				below = e.Seq
				if !want.wants(s, &e) {
					continue
				}
				v, isVisible := viewLogEntry(s, cl.Op, e)
				if isVisible && want.finds(&v) {
					page.Entries = append(page.Entries, v)
				}
			}
		})
	}
	return page, nil
}

// viewLogEntry returns as much of an entry as the operator may see.
func viewLogEntry(s *state.State, op *state.Operator, e ledger.Entry) (v api.LogEntry, isVisible bool) {
	seesEntry, seesBody := VisibleTo(s, op, e)
	if !seesEntry {
		return api.LogEntry{}, false
	}
	v = api.LogEntry{Seq: e.Seq, At: e.At.UTC(), Type: e.Type, Actor: e.Actor}
	if actor := s.Operators[e.Actor]; actor != nil {
		v.Name = s.LabelOf(actor.ID)
	}
	if seesBody {
		v.Text = core.EntryLine(s, e)
		v.Incidents = incidentsOf(s, op, e)
	}
	return v, true
}

// incidentsOf returns the incidents that an entry belongs to and that the reader may see.
func incidentsOf(s *state.State, op *state.Operator, e ledger.Entry) (ids []string) {
	about, err := state.About(e)
	if err != nil {
		return nil
	}
	for _, id := range s.References(e.Seq, about).Incidents {
		if _, err := correct.Seen(s, op, id); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}
