package casework

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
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
var routine = []string{entry.TypeMeasured, entry.TypeJoined, entry.TypeDescribed}

// wants reports whether an entry is selected. The caller holds mu.
func (q *logQuery) wants(s *state.State, e *ledger.Entry) bool {
	isWanted := func(actor string) bool {
		return actor == q.actor || strings.EqualFold(state.AccountName(s, actor), q.actor)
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
	text := strings.ToLower(v.Text + "\n" + v.Name + "\n" + v.Type)
	return !slices.ContainsFunc(q.words, func(w string) bool { return !strings.Contains(text, w) })
}

// getLog lists who did what, as far as the reader may see it.
func (c *Service) getLog(cl *core.Call) error {
	q := cl.Query()
	limit, end := q.Number("limit", 100), q.Seq("after")
	want := logQuery{actor: q.Get("actor"), kind: q.Get("type"), words: strings.Fields(strings.ToLower(q.Get("q")))}
	if q.Has("since") {
		var err error
		if want.since, err = time.Parse(time.RFC3339, q.Get("since")); err != nil {
			return core.BadQuery("since", strconv.Quote(api.Short(q.Get("since")))+" is not a valid time. Use RFC 3339, such as 2026-11-20T12:00:00Z.")
		}
	}
	size := c.Cfg.Log.Size()
	if end != nil {
		size = min(size, *end)
	}
	page := api.Log{Entries: []api.LogEntry{}}
	for looked := 0; size > 0; {
		if len(page.Entries) == limit || looked >= logReads {
			page.Next = strconv.FormatUint(size, 10)
			break
		}
		from := size - min(size, logBatch)
		var batch []ledger.Entry
		if err := c.Cfg.Log.Read(cl.R.Context(), from, size, func(e ledger.Entry) error {
			batch = append(batch, e)
			return nil
		}); err != nil {
			return err
		}
		looked += len(batch)
		c.View(func(s *state.State) {
			for _, e := range slices.Backward(batch) {
				if len(page.Entries) == limit {
					break
				}
				if size = e.Seq; e.At.Before(want.since) {
					size = 0 // the ledger is ordered by time
					break
				}
				if !want.wants(s, &e) {
					continue
				}
				entry, body := VisibleTo(s, cl.Op, e)
				if !entry {
					continue
				}
				v := api.LogEntry{Seq: e.Seq, At: e.At.UTC(), Type: e.Type, Actor: e.Actor}
				if op := s.Operators[e.Actor]; op != nil {
					v.Name = s.NameOf(op.ID)
				}
				if body {
					v.Text, v.Incidents = core.EntryLine(s, e), incidentsOf(s, cl.Op, e)
				}
				if want.finds(&v) {
					page.Entries = append(page.Entries, v)
				}
			}
		})
	}
	return cl.Reply(http.StatusOK, page)
}

// incidentsOf returns the incidents that an entry belongs to and that the reader may see. The caller
// holds mu.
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
